/**
 * Tells the server of each session from which a secret is hidden. In observe mode and in jobs, the
 * hook guards only those, so the server must know before the model sees a placeholder.
 */
import type { Caller } from '#client/admissions/admission-types.js';
import { type BodyOf, operation } from '#client/api/operations.js';
import type { CallResult, ServerCalls } from '#client/transport/server-calls.js';
import { UNNAMED_SESSION } from '#coding-agents/hooks/secret-placeholder.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { Clock } from '#runtime/time/clock.js';
import { HOUR_MS } from '#runtime/time/units.js';
import { hookOwnerOf, sessionKey } from '../models/coding-agents/hook-watch.js';
import { ReportQueue } from '../report-queue.js';

type Report = BodyOf<'POST /api/v1/hooks/hiding-sessions'>;

const SESSIONS_MAX = 10_000;
/** The timeout of a report, for which the call waits. */
const REPORT_MS_MAX = 2_000;
const RETRY_MS = 500;
const RENEWED_AFTER_MS = HOUR_MS;
/** The server keeps a report for a day, so until this age a renewal need not delay the call. */
const RELIED_ON_MS = 12 * HOUR_MS;

export class HidingSessions {
  /** By session, when the server last noted it. */
  private readonly notedAtMs = new RecentMap<string, number>(SESSIONS_MAX);
  private readonly queued = new Set<string>();
  private readonly queue: ReportQueue<Report, unknown>;

  constructor(
    private readonly calls: ServerCalls,
    private readonly isUp: () => boolean,
    private readonly clock: Clock,
  ) {
    this.queue = new ReportQueue(
      {
        batchMax: 1,
        retryMs: RETRY_MS,
        send: ([report], signal) => this.send(report, signal),
        settled: ([report]) => this.queued.delete(keyOf(report)),
      },
      clock,
    );
  }

  /** Resolves with whether the server knows the session. Never rejects. */
  async note(caller: Caller, session: string | undefined): Promise<boolean> {
    const report = reportOf(caller, session);
    if (report === undefined) return true;
    const ageMs = this.clock.monotonicMs() - (this.notedAtMs.get(keyOf(report)) ?? -Infinity);
    if (ageMs >= RELIED_ON_MS) return this.isUp() && (await this.send(report)).isOk === true;
    if (ageMs >= RENEWED_AFTER_MS) this.noteLater(caller, session);
    return true;
  }

  /** Repeats the report until a server responds. If too many wait, its next call reports it. */
  noteLater(caller: Caller, session: string | undefined): void {
    const report = reportOf(caller, session);
    if (report === undefined || this.queued.has(keyOf(report))) return;
    if (this.queued.size >= SESSIONS_MAX) return;
    this.queued.add(keyOf(report));
    this.queue.add([report]);
  }

  /** Gives the waiting reports one more attempt. */
  close(withinMs: number): Promise<void> {
    return this.queue.close(withinMs);
  }

  private async send(body: Report, signal?: AbortSignal): Promise<CallResult> {
    const sentAtMs = this.clock.monotonicMs();
    const result = await this.calls.call(
      operation('POST /api/v1/hooks/hiding-sessions', { body }),
      {
        withinMs: REPORT_MS_MAX,
        isValidBody: ({ noted }) => noted === true,
        needsRoute: true,
        ...(signal && { signal }),
      },
    );
    if (result.isOk) this.notedAtMs.set(keyOf(body), sentAtMs);
    return result;
  }
}

/** Returns undefined for a caller that has no sessions on the server. */
function reportOf(caller: Caller, session = UNNAMED_SESSION): Report | undefined {
  const owner = hookOwnerOf(caller);
  return owner && { session, ...owner };
}

function keyOf(report: Report): string {
  return sessionKey(report, report.session);
}
