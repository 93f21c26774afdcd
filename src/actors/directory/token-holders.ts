/**
 * Rejects the admin tokens that are named after deprovisioned or killed users. Each request reads
 * the user directory, so both apply immediately on every replica. While that read fails, the last
 * known state applies, because operators need their tokens most during an outage.
 *
 * A token’s "holder" is the user that it is named after.
 */
import type { AdminToken } from '#http/callers/authorization.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import type { Route, RouteCaller } from '#http/routes/route.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { directory } from './contract.js';
import type { UserBlock } from './user-block.js';

/** Keeps the last known state recent, also for a token that is not in use. */
const REFRESH_MS = 2_000;
/** How long a request waits for the directory while storage is failing. */
const OUTAGE_WAIT_MS = 100;
/** The status route needs no storage, and is how an operator diagnoses a replica that has none. */
const STATUS_PATH = '/v1/status';
const ADD_TOKEN =
  'To add one, remove this token from the server’s --admin-token-file, and ' +
  'run there: echo "NAME:halo_admin_$(openssl rand -hex 24)" >> FILE';

/** Caches which holders of admin tokens are blocked. Each HTTP thread has one. */
export class TokenHolders {
  /** The cause for each blocked holder. Undefined until the directory has responded once. */
  private blocked: Map<string, UserBlock['cause']> | undefined;
  private isFailing = false;
  private refreshAtMs = 0;

  constructor(
    private readonly ask: Ask,
    private readonly clock: Clock,
  ) {}

  /** Looks up all holders again, at most every `REFRESH_MS`. Call it often. */
  refresh(tokens: readonly AdminToken[]): void {
    const holders = tokens.flatMap(({ holder }) => holder ?? []);
    if (holders.length === 0 || this.clock.monotonicMs() < this.refreshAtMs) return;
    if (this.blocked !== undefined) this.refreshAtMs = this.clock.monotonicMs() + REFRESH_MS;
    this.lookUp(holders).catch(() => undefined);
  }

  /** Rejects if the caller is a blocked holder. Returns undefined if there is nothing to check. */
  confirm(caller: RouteCaller, { path }: Pick<Route, 'path'>): Promise<void> | undefined {
    if (caller.kind !== 'admin' || caller.holder === undefined) return undefined;
    const { holder } = caller;
    return this.blockOf(holder, path === STATUS_PATH).then((cause) => {
      if (cause !== undefined) throw rejection(holder, cause);
    });
  }

  /**
   * Returns why the holder is blocked, if so. It starts a lookup and waits for it, but only briefly
   * during an outage or for the status route, and then uses the cache. If nothing is cached yet, a
   * failed lookup rejects, except for the status route.
   */
  async blockOf(holder: string, isForStatus = false): Promise<UserBlock['cause'] | undefined> {
    const lookup = this.lookUp([holder]);
    if (this.blocked === undefined && !isForStatus) await lookup;
    const settled = lookup.catch(() => undefined);
    const isBrief = this.isFailing || isForStatus;
    await (isBrief ? Promise.race([settled, delay(this.clock, OUTAGE_WAIT_MS)]) : settled);
    return this.blocked?.get(holder);
  }

  private async lookUp(users: readonly string[]): Promise<void> {
    try {
      const { departed, killed, isStale } = await this.ask(directory).blocked({
        users,
        allowsStale: true,
      });
      this.isFailing = isStale;
      this.blocked ??= new Map();
      for (const user of users) this.blocked.delete(user);
      for (const user of killed) this.blocked.set(user, 'killed');
      for (const user of departed) this.blocked.set(user, 'deprovisioned');
    } catch (error) {
      this.isFailing = true;
      throw error;
    }
  }
}

function rejection(holder: string, cause: UserBlock['cause']): HttpProblem {
  if (cause === 'deprovisioned') {
    const detail = `Use another token. ${ADD_TOKEN}`;
    return new HttpProblem(httpProblems.token_holder_deprovisioned, { detail });
  }
  const detail =
    `Another administrator can lift the kill of the user ${holder} with \`halo lift user\`, ` +
    `and so can a token with another name. ${ADD_TOKEN}`;
  return new HttpProblem(httpProblems.token_holder_killed, { detail });
}
