/**
 * Storage for call records and daily totals. PostgreSQL has tables for them, and the other backends
 * use documents. Only the calls actor uses it, and never concurrently.
 */
import { parseNumberedId } from '../../../runtime/numbered-id.js';

export const DIMENSIONS = ['user', 'team', 'agent', 'model', 'provider'] as const;
export type Dimension = (typeof DIMENSIONS)[number];
export type Grouping = Dimension | 'day';

export const MEASURES = [
  'calls',
  'inputTokens',
  'cachedTokens',
  'outputTokens',
  'microusd',
  'estimatedMicrousd',
  'fallbackMicrousd',
] as const;
export type Measures = Record<(typeof MEASURES)[number], number>;

export const CALL_FILTERS = [
  'requestId',
  'user',
  'team',
  'agent',
  'session',
  'model',
  'outcome',
] as const;
export type CallFilter = { readonly [Name in (typeof CALL_FILTERS)[number]]?: string | undefined };
/** As a filter, this outcome matches every one but `ok`. */
export const FAILED = 'failed';

/** A call record. Fields that are not declared here are stored unchanged. */
export interface StoredCall extends CallFilter {
  readonly atMs: number;
  readonly requestId: string;
  readonly outcome: string;
  readonly microusd?: number | undefined;
  readonly estimated?: boolean | undefined;
  readonly command?: string | undefined;
}

/** `day` is `YYYY-MM-DD`, and an absent dimension is ''. `key` is a digest of the dimensions. */
export type DailyTotal = Record<Grouping | 'key', string> & Measures;

export interface NewCalls {
  /** A batch with an ID is added at most once. */
  readonly batchId: string | undefined;
  readonly records: readonly StoredCall[];
  /** Amounts to add to the stored totals. No two have the same day and key. */
  readonly totals: readonly DailyTotal[];
}

export interface SpendQuery {
  /** Both days are included. */
  readonly from: string;
  readonly to: string;
  readonly by: readonly Grouping[];
  readonly filter: { readonly [Name in Dimension]?: string | undefined };
  /** Every other value of this dimension is grouped as null. */
  readonly only?: { readonly dimension: Grouping; readonly values: readonly string[] };
  /** The result may be incomplete once it has more than this many groups. */
  readonly limit: number;
}

/** `group` has one value for each of `by`. */
export type SpendRow = Measures & { readonly group: readonly (string | null)[] };

export type CallPosition = Pick<StoredCall, 'atMs' | 'requestId'>;

export interface CallQuery {
  readonly filter: CallFilter;
  readonly sinceMs: number;
  readonly before?: CallPosition | undefined;
  readonly limit: number;
}

/** Clients choose session IDs, so a session is identified together with its user and agent. */
export interface SessionRow {
  readonly session: string;
  readonly user?: string | undefined;
  readonly agent?: string | undefined;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  readonly calls: number;
  readonly failed: number;
  readonly microusd: number;
  readonly estimatedMicrousd?: number;
}

export interface Retention {
  readonly sinceMs: number;
  readonly recordsMax: number;
  readonly firstDay: string;
}

/** Methods reject with a `CodedError`. */
export interface CallStore {
  /** Atomic. Returns false if the batch was added before. */
  add(batch: NewCalls): Promise<boolean>;
  /** Removes `command` from a bounded batch of the matching records. Returns how many. */
  eraseCommands(filter: CallFilter): Promise<number>;
  /** In any order. */
  spend(query: SpendQuery): Promise<SpendRow[]>;
  /** Newest first. */
  calls(query: CallQuery): Promise<StoredCall[]>;
  /** The sessions of the newest `SESSION_CALLS_MAX` matching calls, most recently active first. */
  sessions(query: Omit<CallQuery, 'before'>): Promise<SessionRow[]>;
  /**
   * Deletes a bounded batch of rows that exceed the retention limits. Returns true if more may be
   * left.
   */
  prune(retention: Retention): Promise<boolean>;
}

/** Bounds the search for recent sessions. */
export const SESSION_CALLS_MAX = 5_000;
export const DAY_MS = 86_400_000;
export const TOTALS_DAYS = 400;
/** How long a batch ID is kept for deduplication: a day longer than gateways retry a batch. */
export const BATCH_KEPT_MS = 8 * DAY_MS;
const SERIES_HEX_DIGITS = 256;

/**
 * The series and bit under which a batch is marked as added (`numbered-id.ts`). Any other kind of
 * ID gets a series of its own.
 */
export function batchBit(batchId: string): { readonly series: string; readonly bit: bigint } {
  const { series = `=${batchId}`, number = 0 } = parseNumberedId(batchId) ?? {};
  return { series, bit: 1n << BigInt(number) };
}

export function bitsText(bits: bigint): string {
  return bits.toString(16).padStart(SERIES_HEX_DIGITS, '0');
}

export function noMeasures(): Measures {
  return Object.fromEntries(MEASURES.map((name) => [name, 0])) as Measures;
}

/** Unrolled instead of looping over `MEASURES`, because reports run it for every row. */
export function addMeasures(sum: Measures, more: Measures): void {
  sum.calls += more.calls;
  sum.inputTokens += more.inputTokens;
  sum.cachedTokens += more.cachedTokens;
  sum.outputTokens += more.outputTokens;
  sum.microusd += more.microusd;
  sum.estimatedMicrousd += more.estimatedMicrousd;
  sum.fallbackMicrousd += more.fallbackMicrousd;
}
