/** The oracle interface and its environment. An oracle generates the load that it validates. */
import { fromAnotherAddress } from '../fixtures/http/another-address.js';
import {
  ADMIN_TOKEN,
  type CallOptions,
  type HaloResponse,
  pause,
} from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import type { Replica, Site } from './site.js';

/**
 * Checks one group of guarantees. It makes calls during faults, validates each response against
 * what it knew when the call began, and rechecks everything after each round.
 */
export interface Oracle {
  readonly name: string;
  /** Runs before the first round, with no faults active. */
  begin?(world: World): Promise<void>;
  /** One client action. Many clients call it repeatedly and concurrently. */
  act?(world: World, dice: Dice): Promise<void>;
  /** Checks the expected state after recovery, while the clients keep running. */
  settled(world: World, dice: Dice): Promise<void>;
  /** After the last round. */
  end?(world: World): Promise<void>;
}

/** The guarantee that a violation concerns. `halo chaos` prints a verdict for each. */
export type OracleGuarantee =
  'acknowledged writes persist' | 'revocations are enforced' | 'every request gets a response';

export interface Violation {
  readonly guarantee: OracleGuarantee;
  readonly what: string;
  /** Whether it is only a missed time limit, which a machine stall could have caused. */
  readonly isLate: boolean;
}

/** The only valid statuses under any fault, except for OAuth's 400. */
const STATUSES = new Set([200, 201, 401, 403, 429, 503]);
/** Writes have the longest deadline, 6 s, and a commit attempt may run past it. */
const ANSWER_MAX_MS = 12_000;
/** Only the first failures are kept, since they are the most informative. */
const FAILURES_MAX = 20;
/** After a fault ends, 503 responses must stop within this time. */
const RETRY_WITHIN_MS = 15_000;

/** The oracles' access to the site, and the record of violations. */
export class World {
  readonly violations: Violation[] = [];
  /** Response counts by status. 0 counts lost connections. */
  readonly answers = new Map<number, number>();
  /** How often each oracle case occurred. A case that never occurred was not tested. */
  readonly cases: Record<string, number> = {};
  /** The current round, which is part of the names of resources created in it. */
  round = 0;
  /** When the round's faults ended, by `performance.now()`, and how soon service must be back. */
  recovery = { sinceMs: 0, withinMs: 0 };
  /** Once set, calls throw, which stops any oracles and clients that are still running. */
  hasEnded = false;

  constructor(readonly site: Site) {}

  get calls(): number {
    return [...this.answers.values()].reduce((sum, count) => sum + count, 0);
  }

  get failures(): readonly string[] {
    return this.violations.map(({ what }) => what);
  }

  any(dice: Dice): Replica {
    return dice.pick(this.site.replicas);
  }

  count(name: string): void {
    this.cases[name] = (this.cases[name] ?? 0) + 1;
  }

  fail(
    what: string,
    guarantee: OracleGuarantee = 'acknowledged writes persist',
    isLate = false,
  ): void {
    // During a failover, replicas may read the old primary. State is rechecked afterward.
    if (this.site.isFailingOver || this.violations.length >= FAILURES_MAX) return;
    this.violations.push({ guarantee, what: `round ${this.round}: ${what}`, isLate });
  }

  /** Records a fatal failure, even during a failover. */
  abort(what: string): void {
    const guarantee = 'every request gets a response';
    this.violations.push({ guarantee, what: `round ${this.round}: ${what}`, isLate: false });
  }

  /** Records a missing or late response. */
  private late(what: string): void {
    this.fail(what, 'every request gets a response', true);
  }

  /** Returns undefined if the connection was lost: a failure unless the replica is excused. */
  async call(
    replica: Replica,
    method: string,
    path: string,
    options: CallOptions = {},
  ): Promise<HaloResponse | undefined> {
    if (this.hasEnded) throw new Error('The run is over.');
    const { excused, server } = replica;
    const wasExcused = replica.isExcused;
    const mayFail = (): boolean => wasExcused || replica.isExcused || replica.excused !== excused;
    const startedMs = performance.now();
    const what = `${replica.name} ${method} ${path}`;
    try {
      const headers = { ...fromAnotherAddress(), ...options.headers };
      const answer = await server.call(method, path, { ...options, headers });
      const { status } = answer;
      this.answers.set(status, (this.answers.get(status) ?? 0) + 1);
      // OAuth reports a replayed or revoked token with 400.
      if (!STATUSES.has(status) && answer.json?.code !== 'exchange_rejected') {
        // Clients request only acknowledged resources, so a 404 means a lost write.
        const guarantee = status === 404 ? undefined : 'every request gets a response';
        this.fail(`${what} returned ${status} ${answer.text}`, guarantee);
      }
      const tookMs = Math.round(performance.now() - startedMs);
      if (tookMs > ANSWER_MAX_MS && !mayFail()) {
        this.late(`${what} took ${tookMs} ms`);
      }
      return answer;
    } catch (error) {
      this.answers.set(0, (this.answers.get(0) ?? 0) + 1);
      if (!mayFail()) this.late(`${what} got no response: ${causeOf(error)}`);
      return undefined;
    }
  }

  /** Calls with the admin token. */
  admin(
    replica: Replica,
    method: string,
    path: string,
    body?: unknown,
  ): Promise<HaloResponse | undefined> {
    return this.call(replica, method, path, {
      token: ADMIN_TOKEN,
      ...(body === undefined ? {} : { body }),
    });
  }

  /** Retries until the response is not a 503. Use only while no fault is active. */
  async retryUntilAvailable(
    what: string,
    call: () => Promise<HaloResponse | undefined>,
  ): Promise<HaloResponse | undefined> {
    const endMs = Date.now() + RETRY_WITHIN_MS;
    for (;;) {
      const answer = await call();
      if (answer !== undefined && answer.status !== 503) return answer;
      if (Date.now() > endMs) {
        const still = `still ${answer?.text ?? 'no response'} after the fault ended`;
        this.late(`${what}: ${still}`);
        return undefined;
      }
      await pause(50);
    }
  }
}

function causeOf(error: unknown): string {
  const { cause } = error as { cause?: { code?: string; message?: string } };
  return `${String(error)} ${cause?.code ?? cause?.message ?? ''}`;
}
