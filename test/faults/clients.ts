import { pause } from '../fixtures/programs/halo-server.js';
import { Dice } from '../simulation/dice.js';
import type { Oracle, World } from './oracle.js';

/** Enough to keep requests in flight on every replica without slowing down the rounds. */
const CLIENTS_PER_ORACLE = 4;
const PAUSE_MAX_MS = 20;
/** Separates the client seeds of consecutive run seeds. */
const CLIENT_SEED_STEP = 101;

/** Clients that send requests in a loop until they are stopped. */
export class Clients {
  private running: Promise<void>[] = [];
  private isRunning = true;

  constructor(
    private readonly world: World,
    private readonly oracles: readonly Oracle[],
    private readonly seed: number,
    /** Each client's longest pause between two calls. */
    private readonly pauseMaxMs = PAUSE_MAX_MS,
  ) {}

  start(): void {
    const acting = this.oracles.filter(({ act }) => act !== undefined);
    this.running = acting.flatMap((oracle, kind) =>
      Array.from({ length: CLIENTS_PER_ORACLE }, (_, index) =>
        this.run(
          oracle,
          new Dice(this.seed * CLIENT_SEED_STEP + kind * CLIENTS_PER_ORACLE + index),
        ),
      ),
    );
  }

  /** Resolves when every client has its last response. Idempotent. */
  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.running);
  }

  private async run(oracle: Oracle, dice: Dice): Promise<void> {
    while (this.isRunning && !this.world.hasEnded) {
      try {
        await oracle.act?.(this.world, dice);
      } catch (error) {
        this.world.fail(`the ${oracle.name} oracle failed: ${(error as Error).stack}`);
        return;
      }
      await pause(dice.between(0, this.pauseMaxMs));
    }
  }
}
