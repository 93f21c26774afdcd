/**
 * The copy in memory of the newest call records and of all daily totals, on which
 * `call-documents.ts` runs its queries. The file also has the matching, ordering and session sums
 * that the queries on blocks share.
 *
 * A "chunk" is the stored document that a batch of records came from, and a "block" is a file of
 * older records. A record’s "weight" is its size, where a typical record weighs 1.
 */
import {
  addMeasures,
  CALL_FILTERS,
  type CallFilter,
  type CallPosition,
  type CallQuery,
  type DailyTotal,
  DIMENSIONS,
  FAILED,
  noMeasures,
  promptKeyOf,
  type Reach,
  type Retention,
  type SessionRow,
  type SpendQuery,
  type SpendRow,
  type StoredCall,
  totalField,
  weightOf,
} from './call-store.js';

/** Rows between pauses: about a millisecond of work. */
const ROWS_PER_TURN = 2_000;

/** The records of one document, which is deleted when none of them is left. */
interface Chunk {
  readonly id: string;
  left: number;
}

export class CallIndex {
  /** The IDs of the chunks whose records were all dropped. The caller deletes their documents. */
  readonly emptyChunks: string[] = [];
  /** The daily totals, by day and then by key. */
  private readonly days = new Map<string, Map<string, DailyTotal>>();
  private entries: { call: StoredCall; readonly chunk: Chunk }[] = [];
  /** The `promptKeyOf` of the records. */
  readonly prompts = new Set<string>();
  private isSorted = true;

  get recordCount(): number {
    return this.entries.length;
  }

  get weight(): number {
    return this.entries.reduce((sum, { call }) => sum + weightOf(call), 0);
  }

  get totalCount(): number {
    let count = 0;
    for (const { size } of this.days.values()) count += size;
    return count;
  }

  total({ day, key }: DailyTotal): DailyTotal | undefined {
    return this.days.get(day)?.get(key);
  }

  setTotal(total: DailyTotal): void {
    const { day, key } = total;
    this.days.set(day, (this.days.get(day) ?? new Map()).set(key, total));
  }

  addRecords(id: string, records: readonly StoredCall[]): void {
    const chunk = { id, left: records.length };
    for (const call of records) {
      const last = this.entries.at(-1);
      if (last !== undefined && compare(last.call, call) > 0) this.isSorted = false;
      this.entries.push({ call, chunk });
      this.notePrompt(call);
    }
  }

  /** The IDs of up to `limit` documents that have a matching record with a command. */
  chunksWithCommands(filter: CallFilter, limit: number): string[] {
    const matches = matcherOf(filter);
    const found = this.entries.filter(({ call }) => call.command !== undefined && matches(call));
    return [...new Set(found.map(({ chunk }) => chunk.id))].slice(0, limit);
  }

  eraseCommands(filter: CallFilter, chunkIds: ReadonlySet<string>): void {
    for (const entry of this.entries) {
      if (chunkIds.has(entry.chunk.id)) entry.call = withoutCommand(entry.call, filter);
    }
  }

  /** Forgets the totals and records that are too old, and the oldest records over the limit. */
  drop({ sinceMs, recordsMax, firstDay }: Retention): void {
    for (const day of this.days.keys()) if (day < firstDay) this.days.delete(day);
    const entries = this.sorted();
    const first = entries.findIndex(({ call }) => call.atMs >= sinceMs);
    const count = Math.max(first < 0 ? entries.length : first, entries.length - recordsMax);
    for (const { call, chunk } of entries.splice(0, count)) {
      this.prompts.delete(promptKeyOf(call) ?? '');
      chunk.left -= 1;
      if (chunk.left === 0) this.emptyChunks.push(chunk.id);
    }
  }

  /** Sums the totals. `pause` yields to other actors. The index must not change until it ends. */
  async spend(query: SpendQuery, pause: () => Promise<void>): Promise<SpendRow[]> {
    const { from, to, by, filter, only, limit } = query;
    const filtered = DIMENSIONS.filter((name) => filter[name] !== undefined);
    const groups = new Map<string, SpendRow>();
    let seen = 0;
    for (const [day, totals] of this.days) {
      if (day < from || day > to) continue;
      for (const total of totals.values()) {
        seen += 1;
        if (seen % ROWS_PER_TURN === 0) await pause();
        if (filtered.some((name) => total[totalField(name)] !== filter[name])) continue;
        const group = by.map((name) => {
          const value = total[totalField(name)];
          return name === only?.dimension && !only.values.includes(value) ? null : value;
        });
        if (only?.omitsOthers && group.includes(null)) continue;
        const key = JSON.stringify(group);
        const row = groups.get(key) ?? { ...noMeasures(), group };
        groups.set(key, row);
        addMeasures(row, total);
      }
      if (groups.size > limit) break;
    }
    return [...groups.values()];
  }

  calls({ filter, sinceMs, before, limit }: CallQuery): StoredCall[] {
    const entries = this.sorted();
    const matches = matcherOf(filter);
    const found: StoredCall[] = [];
    for (let at = entries.length - 1; at >= 0 && found.length < limit; at -= 1) {
      const call = entries[at]?.call as StoredCall;
      if (call.atMs < sinceMs) break;
      if (matches(call) && (before === undefined || compare(call, before) < 0)) found.push(call);
    }
    return found;
  }

  sumSessions(rows: readonly SessionSums[], sinceMs: number): void {
    const byKey = new Map(rows.map((row) => [sessionKeyOf(row), row]));
    const ids = new Set<string | undefined>(rows.map(({ session }) => session));
    for (const { call } of this.entries) {
      const row = ids.has(call.session) && call.atMs >= sinceMs && byKey.get(sessionKeyOf(call));
      if (row) addToSession(row, call);
    }
  }

  /** Returns the times of the oldest successful and the oldest failed call. */
  reach(): Reach {
    const oldest = (isOk: boolean) =>
      this.sorted().find(({ call }) => (call.outcome === 'ok') === isOk)?.call.atMs;
    return { okSinceMs: oldest(true), failedSinceMs: oldest(false) };
  }

  /** The oldest documents that together reach this weight, and their records. */
  oldestChunks(weight: number): { ids: Set<string>; calls: StoredCall[] } {
    const weights = new Map<string, number>();
    for (const { call, chunk } of this.entries) {
      weights.set(chunk.id, (weights.get(chunk.id) ?? 0) + weightOf(call));
    }
    const ids = new Set<string>();
    let taken = 0;
    for (const id of [...weights.keys()].sort()) {
      if (taken >= weight) break;
      ids.add(id);
      taken += weights.get(id) ?? 0;
    }
    const calls = this.entries.filter(({ chunk }) => ids.has(chunk.id)).map(({ call }) => call);
    return { ids, calls };
  }

  /** Forgets the records of documents that have been deleted. */
  removeChunks(ids: ReadonlySet<string>): void {
    this.entries = this.entries.filter(({ chunk }) => !ids.has(chunk.id));
    this.prompts.clear();
    for (const { call } of this.entries) this.notePrompt(call);
  }

  private notePrompt(call: StoredCall): void {
    const prompt = promptKeyOf(call);
    if (prompt !== undefined) this.prompts.add(prompt);
  }

  /**
   * Returns the entries, oldest first. They arrive almost in order, so sorting is nearly linear.
   */
  private sorted(): CallIndex['entries'] {
    if (!this.isSorted) this.entries.sort((one, other) => compare(one.call, other.call));
    this.isSorted = true;
    return this.entries;
  }
}

export type SessionSums = { -readonly [Name in keyof SessionRow]: SessionRow[Name] };

function sessionKeyOf({ session, user, agent }: CallFilter): string {
  return `${session}\n${user}\n${agent}`;
}

/** The first `limit` sessions of these calls, without their sums. */
export function sessionsOf(calls: readonly StoredCall[], limit: number): SessionSums[] {
  const rows = new Map<string, SessionSums>();
  for (const call of calls) {
    const { session, user, agent, atMs } = call;
    if (session === undefined || rows.size === limit || rows.has(sessionKeyOf(call))) continue;
    const sums = { firstAtMs: atMs, lastAtMs: atMs, calls: 0, failed: 0, microusd: 0 };
    rows.set(sessionKeyOf(call), { session, user, agent, ...sums });
  }
  return [...rows.values()];
}

export function addToSession(row: SessionSums, call: Omit<StoredCall, 'requestId'>): void {
  const { atMs, outcome, microusd = 0, estimated } = call;
  row.firstAtMs = Math.min(row.firstAtMs, atMs);
  row.lastAtMs = Math.max(row.lastAtMs, atMs);
  row.calls += 1;
  row.failed += Number(outcome !== 'ok');
  row.microusd += microusd;
  if (estimated) row.estimatedMicrousd = (row.estimatedMicrousd ?? 0) + microusd;
}

/**
 * Removes the command from a matching call. Returns the same object if there is nothing to erase.
 */
export function withoutCommand(call: StoredCall, filter: CallFilter): StoredCall {
  const { command, ...others } = call;
  return command !== undefined && matcherOf(filter)(call) ? others : call;
}

export function compare(one: CallPosition, other: CallPosition): number {
  if (one.atMs !== other.atMs) return one.atMs - other.atMs;
  return Number(one.requestId > other.requestId) - Number(one.requestId < other.requestId);
}

export function matcherOf(filter: CallFilter): (call: StoredCall) => boolean {
  const names = CALL_FILTERS.filter((name) => filter[name] !== undefined);
  const { rule } = filter;
  return (call) =>
    (rule === undefined || call.rules?.includes(rule) === true) &&
    names.every((name) =>
      name === 'outcome' && filter.outcome === FAILED
        ? call.outcome !== 'ok'
        : call[name] === filter[name],
    );
}
