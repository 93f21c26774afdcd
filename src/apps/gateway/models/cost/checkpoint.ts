/**
 * Keeps a running call's cost on disk, so that the next process can charge it after a crash.
 *
 * The journal of running calls stores a snapshot of each: its activity record, and the usage that
 * would settle its holds (the amounts reserved on its budgets). A snapshot includes some output in
 * advance, and is rewritten when the call outgrows it.
 */

import type { CallRecord } from '#client/calls/call-record.js';
import type { CallOutcome } from '#client/calls/outcomes.js';
import type { RunningCall, RunningCalls, RunningSource } from '#client/usage/running-calls.js';
import { inputTokens } from '#pricing/usage.js';
import type { Grant } from '../../admission/admission.js';
import type { Relay } from '../response/relay.js';
import { type Charge, meteredOutput, type Progress } from './charge.js';
import type { Meter } from './meter.js';
import { settlementsOf } from './spending.js';

/** The outcome in the record of a call that was running when its gateway crashed. */
export const CRASHED: CallOutcome = 'gateway_crashed';
/** A checkpoint includes this much future output, so that it need not follow every event. */
const AHEAD = { tokensMin: 32, share: 0.05 };

export interface CheckpointOptions {
  readonly journal: RunningCalls;
  readonly grant: Grant;
  readonly meter: Meter;
  readonly relay: Pick<Relay, 'request' | 'progress' | 'cost'>;
  /** The call's record if it ended now with this charge. */
  readonly recordOf: (charge: Charge) => CallRecord;
}

/** The checkpoint of one attempt of a call, in the journal of running calls. */
export class Checkpoint implements RunningSource {
  /** What the last snapshot covers. */
  private saved = { outputTokens: 0, reportedInput: 0, holds: 0, isSent: false };

  constructor(private readonly options: CheckpointOptions) {
    options.journal.add(this);
  }

  /**
   * Saves a new snapshot if the call has outgrown the last. Call it before the client receives
   * more.
   */
  update(): void {
    const { journal, relay, meter } = this.options;
    if (!journal.isSaved(this)) return;
    const progress = relay.progress();
    const { saved } = this;
    const isCovered =
      saved.isSent &&
      meteredOutput(relay.request, progress) <= saved.outputTokens &&
      reportedInput(progress) === saved.reportedInput &&
      meter.further.length === saved.holds;
    if (!isCovered) journal.update(this);
  }

  end(): void {
    this.options.journal.end(this);
  }

  snapshot(): RunningCall {
    const { relay, meter, grant, recordOf } = this.options;
    const progress = relay.progress();
    const output = meteredOutput(relay.request, progress);
    const ahead = Math.ceil(Math.max(AHEAD.tokensMin, output * AHEAD.share));
    const charge = relay.cost(ahead);
    this.saved = {
      outputTokens: output + ahead,
      reportedInput: reportedInput(progress),
      holds: meter.further.length,
      isSent: progress.elapsedMs > 0,
    };
    const call = recordOf({ ...charge, isEstimated: true });
    const { at } = call;
    const usage = settlementsOf(grant, charge, meter.further).flatMap(({ hold, usage }) =>
      usage.map((use) => ({ at, ...use, ...(hold !== undefined && { hold }) })),
    );
    return { call, usage };
  }
}

function reportedInput({ usage }: Progress): number {
  return usage === undefined ? 0 : inputTokens(usage);
}
