/**
 * `halo audit tail`: prints the newest matching records, searching the archives if the live log has
 * too few, and then optionally polls for new ones.
 */
import { ApiError } from '#command-line/api/api.js';
import type { Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { ProgressLine } from '#command-line/program/progress-line.js';
import { CodedError } from '#runtime/failure.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { oncePerCall } from '#summaries/attempts.js';
import { summaryText } from '#summaries/summary-text.js';
import { joinOmissions, type OmissionBody, omissionText } from '../reading/omissions.js';
import { CALL_FILTERS, type RecordFilter } from './filter-options.js';
import { chooseRecordText, type LoadSentences, type RecordText } from './record-text.js';
import type { AuditSource, Fields, Page, PageQuery } from './source.js';

export interface TailRequest {
  readonly lines: number;
  readonly filter: RecordFilter;
  /** How long to follow new records. If absent, does not follow. */
  readonly followMs?: number;
}

/** The polling interval. Chaining itself takes up to two seconds. */
const FOLLOW_PERIOD_MS = 1_000;

/**
 * Runs the command. It rejects if the source does, but retries transient errors while following.
 */
export async function tailAudit(
  source: AuditSource,
  { lines, filter, followMs }: TailRequest,
  output: Output,
  clock: Clock,
  loadSentences: LoadSentences,
): Promise<undefined> {
  const recordText = await chooseRecordText(
    output.isJson,
    loadSentences,
    filter.user ?? filter.target,
  );
  const bar = output.isTerminal ? new ProgressLine(output, 'Searching the archives: ') : undefined;
  const newest = await readNewest(source, { lines, filter }, bar).finally(() => bar?.clear());
  const isAboutCalls = CALL_FILTERS.some((name) => filter[name] !== undefined);
  await showAll([...newest.items].reverse(), output, recordText, {
    summaries: isAboutCalls ? newest.summaries : [],
    requests: newest.requests,
  });
  if (newest.warning !== undefined) output.err(`halo: warning: ${printable(newest.warning)}\n`);
  for (const omission of newest.omitted ?? []) {
    output.err(`halo: warning: not searched: ${printable(omissionText(omission))}\n`);
  }
  if (followMs === undefined) return undefined;
  const endMs = clock.monotonicMs() + followMs;
  using _alive = keepProcessAlive();
  for (let after = nextAfter(newest, -1); clock.monotonicMs() < endMs;) {
    await delay(clock, Math.min(FOLLOW_PERIOD_MS, Math.max(0, endMs - clock.monotonicMs())));
    after = await showNew(source, { after, filter }, output, recordText);
  }
  return undefined;
}

/** Pages backward until it has enough records, since rare matches may be far back. */
async function readNewest(
  source: AuditSource,
  { lines, filter }: TailRequest,
  bar: ProgressLine | undefined,
): Promise<Page> {
  const live = await source.page({ tail: lines, filter });
  if (live.items.length >= lines) return { ...live, omitted: [] };
  // The archives are searched only if the live log has omitted something.
  const archives = live.omitted === undefined ? undefined : true;
  const newest = archives ? await source.page({ tail: lines, filter, archives }) : live;
  const items: Fields[] = [];
  const omitted: OmissionBody[] = [];
  const summaries: NonNullable<Page['summaries']>[number][] = [];
  const requests: NonNullable<Page['requests']>[number][] = [];
  for (let page = newest; ;) {
    items.push(...page.items);
    summaries.push(...(page.summaries ?? []));
    requests.push(...(page.requests ?? []));
    omitted.push(...(page.omitted ?? []));
    if (page.next === undefined || items.length >= lines) {
      return {
        ...page,
        items,
        summaries,
        requests,
        omitted: joinOmissions(omitted),
        headSeq: newest.headSeq,
      };
    }
    if (archives) bar?.show({ records: items.length, done: page.searched ?? 0 });
    page = await source.page({ tail: lines - items.length, before: page.next, filter, archives });
  }
}

/** Prints new records and returns the next `after`, which a transient error preserves. */
async function showNew(
  source: AuditSource,
  query: PageQuery & { readonly after: number },
  output: Output,
  recordText: RecordText,
): Promise<number> {
  let { after } = query;
  try {
    for (;;) {
      const page = await source.page({ ...query, after });
      await showAll(page.items, output, recordText);
      after = page.next ?? nextAfter(page, after);
      if (page.next === undefined) return after;
    }
  } catch (error) {
    if (!(error instanceof Error && isTransient(error))) throw error;
    output.err(`halo: ${printable(error.message)}; retrying\n`);
    return after;
  }
}

function isTransient(error: Error): boolean {
  if (error instanceof CodedError) return error.code === 'store_unavailable';
  if (!(error instanceof ApiError)) return false;
  return error.problem.retryable === true || error.problem.status === undefined;
}

/**
 * Returns the sequence number after which to continue. A page's items may include records that were
 * chained after its head was read.
 */
function nextAfter({ items, headSeq }: Page, before: number): number {
  const seqs = items.map(({ seq }) => (typeof seq === 'number' ? seq : -1));
  return Math.max(before, headSeq, ...seqs);
}

async function showAll(
  records: readonly Fields[],
  output: Output,
  recordText: RecordText,
  { summaries = [], requests = [] }: Pick<Page, 'summaries' | 'requests'> = {},
): Promise<void> {
  // Programs read the JSON, and get every record.
  for (const record of output.isJson ? records : oncePerCall(records)) {
    const summary = summaries.find(({ ref }) => ref === record['ref']);
    const own = requests.filter(({ change }) => change === record['ref']);
    await output.write(recordText(record, summary && summaryText(summary), own));
  }
}
