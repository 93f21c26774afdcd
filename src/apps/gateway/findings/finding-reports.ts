/**
 * Queues findings, which report a secret in a model call, and sends them to the server one by one.
 * A report has the secret's digest, which would let its reader confirm a guess, so reports wait
 * only in memory and are never logged. After a restart, clients resend their history, which causes
 * the reports again.
 */
import { operation } from '#client/api/operations.js';
import { type FindingReport, OPEN_FINDINGS_MAX } from '#client/secret-findings.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { Clock } from '#runtime/time/clock.js';
import { ownerOf } from '#secrets/fingerprints.js';
import { ReportQueue } from '../report-queue.js';

const WAITING_MAX = 2_000;
/**
 * A limit for each caller, so that one user's findings cannot displace others' during an outage.
 */
const WAITING_PER_CALLER_MAX = 2 * OPEN_FINDINGS_MAX;
const KNOWN_KEPT = 10_000;
const REPORT_MS_MAX = 10_000;
const RETRY_MS = 5_000;

export class FindingReports {
  private sent = 0;
  private dropped = 0;
  /** The findings that are waiting or sent, to skip repetitions. The server ignores those too. */
  private known = new RecentMap<string, boolean>(KNOWN_KEPT);
  private readonly queue: ReportQueue<FindingReport, { readonly isFull?: boolean | undefined }>;

  constructor(calls: ServerCalls, clock: Clock) {
    const send = (body: FindingReport, signal: AbortSignal) =>
      calls.call(operation('POST /api/v1/secret-findings', { body }), {
        withinMs: REPORT_MS_MAX,
        isValidBody: ({ isNew }) => typeof isNew === 'boolean',
        needsRoute: true,
        signal,
      });
    this.queue = new ReportQueue(
      {
        batchMax: 1,
        retryMs: RETRY_MS,
        send: async ([report], signal) => {
          const result = await send(report, signal);
          // A finding matters more than its place, which a server of an older release rejects.
          const isInvalid = result.isOk === false && result.body.code === 'validation_failed';
          return isInvalid && report.place ? send({ ...report, place: undefined }, signal) : result;
        },
        settled: ([report], result) =>
          this.noteOutcome(report, result.isOk && result.body.isFull !== true),
      },
      clock,
    );
  }

  get counts(): Readonly<Record<'sent' | 'retried' | 'dropped', number>> {
    return { sent: this.sent, retried: this.queue.retries, dropped: this.dropped };
  }

  add(report: FindingReport): void {
    const { waiting } = this.queue;
    const key = keyOf(report);
    if (this.known.get(key)) return;
    // A `hidden` secret was replaced before it reached the provider. Those are counted separately,
    // so that they never displace one that has leaked.
    const sameKind = waiting.filter(({ hidden }) => hidden === report.hidden);
    const fromCaller = sameKind.filter(
      ({ user, agent }) => user === report.user && (user !== undefined || agent === report.agent),
    );
    if (sameKind.length >= WAITING_MAX || fromCaller.length >= WAITING_PER_CALLER_MAX) {
      this.dropped += 1;
      return;
    }
    this.known.set(key, true);
    this.queue.add([report]);
  }

  /** Lets each secret be reported once more. */
  forgetSent(): void {
    this.known = new RecentMap(KNOWN_KEPT);
  }

  /** Gives the waiting reports one more attempt. */
  close(withinMs: number): Promise<void> {
    return this.queue.close(withinMs);
  }

  private noteOutcome(report: FindingReport, isStored: boolean): void {
    if (isStored) {
      this.sent += 1;
      return;
    }
    this.dropped += 1;
    // The finding is reported again when its secret next appears, in case it fits by then.
    this.known.set(keyOf(report), false);
  }
}

function keyOf(report: FindingReport): string {
  const recipient = report.hidden ? '' : report.provider;
  return `${ownerOf(report)} ${recipient} ${report.digest}`;
}
