/**
 * Reads the model calls in Claude Code's OTLP log events, which report the usage of a subscription
 * seat to the server. `ReportedCall` is the allowlist: nothing else of an export leaves this file,
 * not even in an error.
 */
import { isRecord } from '#runtime/json.js';

/** The server's OTLP endpoint. */
export const OTLP_PATH = '/api/v1/otlp';
/**
 * The header with the origin of the client's own base URL. Its value is `keyed` instead if that URL
 * may be a gateway under any name.
 */
export const BASE_URL_HEADER = 'x-model-base-url';

/** The most calls in one export, which is the client's largest batch. */
const CALLS_MAX = 512;
/**
 * The largest amount of one call: $100, or a hundred context windows. A year's sums then stay
 * exact.
 */
const AMOUNT_MAX = 1e8;
const ID = /^\w[\w-]{0,63}$/;
const MODEL = /^\w[\w.:@/[\]-]{0,99}$/;

export interface ReportedCall {
  /** Identifies the call, and is the same in every retry of the export. */
  readonly id: string;
  readonly atMs: number;
  readonly session: string;
  readonly model: string;
  /** Whether the call went to another address than the vendor's. Undefined if not reported. */
  readonly hasBaseUrl: boolean | undefined;
  /** As in spend reports, this includes the tokens that were read from or written to the cache. */
  readonly inputTokens: number;
  readonly cachedTokens: number;
  readonly cacheWriteTokens: number;
  readonly cacheWrite1hTokens: number;
  readonly outputTokens: number;
  readonly listMicrousd: number;
}

type Message = Readonly<Record<string, unknown>>;
type Attributes = ReadonlyMap<unknown, unknown>;

/**
 * Returns the valid calls, and the number of rejected ones. Undefined unless the body has the shape
 * of an `ExportLogsServiceRequest`.
 */
export function readExport(
  body: Message,
): { readonly calls: ReportedCall[]; readonly rejected: number } | undefined {
  const records = childrenOf(
    childrenOf(childrenOf([body], 'resourceLogs'), 'scopeLogs'),
    'logRecords',
  );
  if (records === undefined) return undefined;
  const calls: ReportedCall[] = [];
  let rejected = 0;
  for (const record of records.filter((one) => one['attributes'] !== undefined)) {
    const pairs = childrenOf([record], 'attributes') ?? [];
    const attributes = new Map(pairs.map(({ key, value }) => [key, scalarOf(value)]));
    // A cloud bills its calls, so they use no seat.
    const isCloud = (attributes.get('anthropic.provider') ?? 'firstParty') !== 'firstParty';
    if (attributes.get('event.name') !== 'api_request' || isCloud) continue;
    const call = calls.length < CALLS_MAX ? callOf(record, attributes) : undefined;
    if (call === undefined) rejected += 1;
    else calls.push(call);
  }
  return { calls, rejected };
}

/** Returns the items of each parent's list `key`, or undefined if any list is malformed. */
function childrenOf(parents: readonly Message[] | undefined, key: string): Message[] | undefined {
  const lists = parents?.map((parent) => parent[key] ?? []);
  if (lists === undefined || !lists.every(Array.isArray)) return undefined;
  const children: unknown[] = lists.flat();
  return children.every(isRecord) ? children : undefined;
}

function scalarOf(value: unknown): unknown {
  if (!isRecord(value)) return undefined;
  return value['stringValue'] ?? value['intValue'] ?? value['doubleValue'] ?? value['boolValue'];
}

/** OTLP writes 64-bit integers as numbers or as text. */
function numberOf(value: unknown): number {
  return typeof value === 'string' || typeof value === 'number' ? Number(value) : Number.NaN;
}

function callOf(record: Message, attributes: Attributes): ReportedCall | undefined {
  const text = (key: string, form: RegExp): string | undefined => {
    const value = attributes.get(key);
    return typeof value === 'string' && form.test(value) ? value : undefined;
  };
  const amount = (key: string): number => numberOf(attributes.get(key) ?? 0);
  const uncached = amount('input_tokens');
  const written = amount('cache_creation_tokens');
  const cachedTokens = amount('cache_read_tokens');
  const cacheWrite1hTokens = amount('cache_creation_1h_tokens');
  const amounts = {
    inputTokens: uncached + cachedTokens + written,
    cachedTokens,
    cacheWriteTokens: written - cacheWrite1hTokens,
    cacheWrite1hTokens,
    outputTokens: amount('output_tokens'),
    listMicrousd: attributes.has('cost_usd_micros')
      ? amount('cost_usd_micros')
      : Math.round(amount('cost_usd') * 1e6),
  };
  const isAmount = (one: number): boolean => Number.isInteger(one) && one >= 0 && one <= AMOUNT_MAX;
  const atMs = Math.round(numberOf(record['timeUnixNano']) / 1e6);
  const model = text('canonical_model', MODEL) ?? text('model', MODEL);
  const isValid =
    Number.isSafeInteger(atMs) && [uncached, ...Object.values(amounts)].every(isAmount);
  if (!isValid || model === undefined) return undefined;
  const session = text('session.id', ID) ?? '';
  // A resumed session restarts its sequence numbers, so the ID also needs the time.
  const request = text('request_id', ID) ?? `${amount('event.sequence')} ${atMs}`;
  const custom = attributes.get('anthropic.custom_base_url');
  const hasBaseUrl = custom === undefined ? undefined : custom !== false && custom !== 'false';
  return { id: `${session} ${request}`, atMs, session, model, hasBaseUrl, ...amounts };
}
