/**
 * Records each finished model call, tool call or tunnel of a known caller for the activity log: who
 * called what, the outcome, and the cause of a rejection. If configured, it exports a span too.
 */

import type { IncomingMessage } from 'node:http';
import type { Identified } from '#client/admissions/admission-types.js';
import { type CallRecord, REASON_LENGTH_MAX, recordText } from '#client/calls/call-record.js';
import { rulesOf } from '#client/calls/call-rules.js';
import { type CallOutcome, isByRule } from '#client/calls/outcomes.js';
import type { Admissions, KillList } from '#client/gateway.js';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import type { Clock } from '#runtime/time/clock.js';
import { keyOf, type Presented } from '../admission/credentials.js';
import type { Pass } from '../admission/pass.js';
import type { ErrorCode, Rejection } from '../errors.js';
import { clientSession } from '../http/client-session.js';

/** The most cached identities: about 10 MB. */
const CALLERS_MAX = 10_000;
/** Errors whose messages can quote the request body, so the record omits their reason. */
const QUOTING: ReadonlySet<ErrorCode> = new Set(['request_invalid', 'header_mismatch']);

/** The call details that are common to all routes. */
export interface CallContext {
  readonly request: IncomingMessage;
  readonly requestId: string;
  /** On the monotonic clock. */
  readonly startMs: number;
  readonly pass: Pass | undefined;
  /** Returns the credential, to identify a caller that was rejected before it got a pass. */
  readonly presented: () => Presented;
  readonly rejection: Rejection | undefined;
  /** For a model call: the gateway's route, and the API that it belongs to. */
  readonly endpoint?: { readonly name: string; readonly dialect: string };
}

/** The route-specific fields of a record. */
export type CallFacts = Omit<CallRecord, 'requestId' | 'at'> & { readonly outcome: CallOutcome };

export interface SpanSink {
  /** Never throws or waits. */
  add(record: CallRecord, context: CallContext): void;
}

export interface RecorderOptions {
  readonly client: Pick<Admissions, 'record'>;
  readonly kills: Pick<KillList, 'find'>;
  readonly spans: SpanSink | undefined;
  readonly clock: Clock;
}

export class CallRecorder {
  /** Each credential's last identity, because the server does not identify a killed caller. */
  private readonly callers = new BoundedCache<string, Identified>(CALLERS_MAX);

  constructor(private readonly options: RecorderOptions) {}

  /**
   * Queues the call's record; call it once. `settle` charges the call's cost to its budgets. It
   * runs exactly once, and the charge is saved in the same write as the record.
   */
  record(context: CallContext, facts: CallFacts, settle?: () => void): void {
    const record = this.draft(context, facts);
    if (record === undefined) {
      settle?.();
      return;
    }
    this.options.client.record(record, settle);
    this.options.spans?.add(record, context);
  }

  /** Returns the record without sending it, or undefined if the call gets none. */
  draft(context: CallContext, facts: CallFacts): CallRecord | undefined {
    const { clock } = this.options;
    const { rejection } = context;
    const identified = this.identify(context);
    const caller = identified?.caller ?? rejection?.facts.caller;
    // Skip unknown callers, or anyone could fill the activity log with invalid credentials.
    if (caller === undefined && rejection?.code !== 'killed') return undefined;
    return {
      requestId: context.requestId,
      at: new Date(clock.wallMs()).toISOString(),
      user: caller?.user,
      team: caller?.teams[0],
      agent: caller?.agent,
      device: caller?.device,
      key: caller?.key,
      run: caller?.run,
      session: clientSession(context.request),
      durationMs: Math.round(clock.monotonicMs() - context.startMs),
      ...facts,
      model: recordText(facts.model),
      tier: recordText(facts.tier),
      tool: recordText(facts.tool),
      host: recordText(facts.host),
      ...(rejection && this.causeOf(rejection, identified)),
    };
  }

  /**
   * Returns the caller: from the admitted call's `pass`, or else from the credential's last call.
   */
  private identify({ pass, presented, rejection }: CallContext): Identified | undefined {
    if (pass === undefined) {
      return rejection?.code === 'credential_missing'
        ? undefined
        : this.callers.get(keyOf(presented()));
    }
    this.callers.set(pass.key, pass.identified);
    return pass.identified;
  }

  private causeOf(
    { code, message, facts }: Rejection,
    identified?: Identified,
  ): Partial<CallRecord> {
    const { kills } = this.options;
    const watched = code === 'killed' ? identified?.watch : undefined;
    const kill = facts.kill ?? watched?.map(({ kind, id }) => kills.find(kind, id)).find(Boolean);
    const [full] = facts.refusedBy ?? [];
    return {
      reason: QUOTING.has(code) ? undefined : recordText(message, REASON_LENGTH_MAX),
      kill: kill && recordText(`${kill.kind}:${kill.id}`),
      rules: isByRule(code) ? rulesOf(facts.decision?.reasons ?? []) : undefined,
      budget: full?.budget,
      subject: full?.subject,
      ...(facts.decision && { decision: facts.decision.ref }),
    };
  }
}
