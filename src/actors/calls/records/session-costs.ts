/**
 * Sums the cost of each session, to find the costliest ones with the file backend. Sessions are
 * told apart by checksum, so a block file supplies only its columns, and no record is unpacked
 * until the ranking is known.
 */
import { checksumOf } from './block-file.js';
import type { StoredCall } from './call-store.js';

/** Reads any one call of a session. Undefined if its block is damaged. */
type Sample = () => Promise<StoredCall | undefined>;

export class SessionCosts {
  /** How many calls have been added, including those without a session. */
  calls = 0;
  private readonly sessions = new Map<string, { microusd: number; readonly sample: Sample }>();

  /** `checksums` are those of the session, the user and the agent. */
  add(checksums: readonly (number | undefined)[], microusd: number, sample: Sample): void {
    this.calls += 1;
    if (checksums[0] === checksumOf(undefined)) return;
    const key = checksums.join();
    const known = this.sessions.get(key);
    if (known === undefined) this.sessions.set(key, { microusd, sample });
    else known.microusd += microusd;
  }

  addCall(call: StoredCall): void {
    const { session, user, agent, microusd = 0 } = call;
    this.add([session, user, agent].map(checksumOf), microusd, async () => call);
  }

  /** One call of each of the costliest sessions. */
  async costliest(limit: number): Promise<StoredCall[]> {
    const ranked = [...this.sessions.values()].sort((one, other) => other.microusd - one.microusd);
    const calls = await Promise.all(ranked.slice(0, limit).map(({ sample }) => sample()));
    return calls.filter((call) => call !== undefined);
  }
}
