/** What all faults share: their interface, and the proof that one took effect. */
import { eventually, pause } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import type { Replica, Site } from './site.js';

/** The round's other fault can keep traffic away, and a replica can take 15 s to recover. */
const EFFECT_WITHIN_MS = 30_000;

/** The parameters of one injected fault. */
export interface Injection {
  readonly site: Site;
  /** The target, for faults that hit a replica. */
  readonly replica: Replica;
  readonly holdMs: number;
  /** For the fault's other random choices. */
  readonly dice: Dice;
}

export interface Fault {
  /** Relative probability of being chosen. */
  readonly weight: number;
  /** The kind of target. Two faults in one round never share a target. */
  readonly hits: 'replica' | 'database';
  /** How soon after its end service must be back. Default: `BACK_WITHIN_MS`. */
  readonly backWithinMs?: number;
  /** Injects the fault, and resolves when it has ended. Rejects if it never took effect. */
  inject(injection: Injection): Promise<void>;
}

type Effect = () => boolean | Promise<boolean>;

/** Waits for the evidence of a fault. Without it, the round would pass without testing anything. */
export async function requireEffect(effect: Effect): Promise<void> {
  await eventually(effect, EFFECT_WITHIN_MS, 'the effect of the fault');
}

interface Phases {
  readonly start: () => unknown;
  readonly effect: Effect;
  readonly end: () => unknown;
}

/** Keeps a fault active for `holdMs` from when it takes effect. */
export async function held(holdMs: number, { start, effect, end }: Phases): Promise<void> {
  await start();
  try {
    await requireEffect(effect);
    await pause(holdMs);
  } finally {
    await end();
  }
}
