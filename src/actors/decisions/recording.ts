/**
 * The last step of a decision (see `decide.ts`): writes its audit record, with secrets masked, and
 * applies its effects. A decision can open an approval or a confirmation request, and use up an
 * approval, a confirmation or one use of a mandate.
 *
 * A confirmation is a user’s own consent to a coding agent’s call, and a mandate is an approval
 * signed in advance. A "round" is one request of a tool call that takes several (`call-rounds.ts`).
 */

import { httpProblems } from '#http/problems/problems.js';
import type { Policy } from '#policy/policy.js';
import { reported } from '#policy/verdict.js';
import { problemError } from '#runtime/problem.js';
import type { EvidenceEvent } from '#storage/evidence-store.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { type ApprovalsDraft, uidOf } from './approvals.js';
import type { CallRounds } from './call-rounds.js';
import type { Decided, NormalizedDecide } from './contract.js';
import type { Evaluated, Evaluation } from './evaluation.js';
import { isMasked, maskedRecord, type RecordedData, recordedData } from './exact-request.js';
import { exceptableRule, usesException } from './exceptions.js';
import type { ConfirmationsDraft } from './hooks/confirmations.js';
import { recordedHook } from './hooks/evaluation.js';
import { type JobWait, waitTimes } from './hooks/job-wait.js';
import { type HookRecord, hidesPart, hookRecord, withKeyedDigests } from './hooks/record.js';
import { auditLogFile } from './hooks/settings.js';
import type { MandatesDraft } from './mandates/draft.js';
import { agentOf, ownersOfChain, usersOfAgent } from './owners.js';
import { principalPosture } from './posture.js';
import type { Outcome } from './resolution.js';
import { type PolicyHolder, requestersOf, settlementText } from './state.js';

/**
 * An approval keeps its whole request in storage. Once the file backend is half full (`unit.fill`),
 * a request whose arguments are too large for the audit record cannot open one.
 */
const LARGE_FILL_MAX = 0.5;

/** What all batches of this process share: the active policy and the audit log’s recorder. */
export interface DecidingProcess {
  readonly holder: PolicyHolder;
  readonly recorder: EvidenceRecorder;
  /** Whether audit events are chained after their commit instead of in it. */
  readonly isDeferred: boolean;
  readonly replica: string;
}

/** The batch’s uncommitted changes to each kind of document. */
interface Drafts {
  readonly approvals: ApprovalsDraft;
  readonly confirmations: ConfirmationsDraft;
  readonly mandates: MandatesDraft;
  readonly rounds: CallRounds;
}

/** Records the decisions of one write batch. `unit` collects what the batch commits. */
export class Recording {
  constructor(
    private readonly unit: OpenUnitOfWork,
    private readonly process: DecidingProcess,
    private readonly evaluation: Evaluation | undefined,
    private readonly drafts: Drafts,
  ) {}

  /**
   * Records one decision, and returns the response for its caller. The response’s `ref` is the ID
   * of the audit record.
   */
  record(evaluated: Evaluated, outcome: Outcome): Decided {
    const { input } = evaluated;
    const { request, caller } = input;
    const policy = this.process.holder.active;
    const { verdict, redeems, use, follows } = outcome;
    const { decision, reasons } = reported(verdict);
    const opensApproval = decision === 'needs_approval' && outcome.approval === undefined;
    const expiresAtMs =
      opensApproval && policy ? this.unit.nowMs + policy.approvalTtlMs : undefined;
    // Step 1: select and mask what to record. Arguments can contain file contents, so they are
    // recorded only if an approver needs them, a mandate is used, or they are a hook’s command,
    // path or URL.
    const recordsArguments =
      opensApproval || use !== undefined || (!!input.hook && request.action !== 'tool:call');
    const recorded = withKeyedDigests(input, this.process.recorder, this.unit.nowMs);
    const data = recordedData(recorded, recordsArguments, this.process.recorder);
    const omitsArguments = data.arguments !== (recorded.arguments ?? null);
    if (opensApproval && omitsArguments && this.unit.fill > LARGE_FILL_MAX) {
      throw problemError(
        httpProblems.overloaded,
        'Too many large requests are waiting for approval.',
      );
    }
    const hook = this.hookRecord(recorded, outcome, data);
    const shown = hook ?? maskedRecord(input, data, this.process.recorder);
    // Step 2: write the audit record.
    const ref = this.unit.evidence.record({
      kind: 'decision.made',
      by: { type: caller.type, id: caller.id },
      data: {
        principal: uidOf(request.principal),
        caller: this.evaluation?.callerOf(input) ?? null,
        action: request.action,
        resource: {
          type: request.resource.type,
          id: hook?.resourceId ?? request.resource.id,
          attrs: request.resource.attrs ?? {},
        },
        context: shown.context,
        decision,
        reasons: [...reasons],
        policy: policy?.digest ?? null,
        approval: outcome.approval ?? (decision === 'deny' ? input.approval : undefined) ?? null,
        expiresAt: eventTime(expiresAtMs),
        arguments: shown.arguments,
        mandate: use ? { id: use.mandate.id, signer: use.mandate.signer } : null,
        posture: (policy && principalPosture(policy, input)) ?? null,
        hook: recordedHook(input, decision, hook?.targets, this.unit.nowMs, this.process.recorder),
      },
    });
    // Step 3: apply the effects. `redeems` is the approval that allows this request, `use` the
    // mandate that does, and `follows` the earlier round of the same call, which was counted.
    if (opensApproval && policy) {
      const { recorder } = this.process;
      const isHidden = hook
        ? hidesPart(recorded, hook, recorder)
        : isMasked(input, data, shown, recorder);
      this.openApproval(
        this.unit.evidence.events.at(-1) as EvidenceEvent,
        evaluated,
        policy,
        isHidden,
      );
    }
    if (decision === 'needs_approval' && outcome.approval !== undefined) {
      this.drafts.approvals.waitAgain(input, outcome.approval);
    }
    if (redeems !== undefined) this.drafts.approvals.redeem(input, redeems, ref);
    if (use !== undefined && follows === undefined) this.drafts.mandates.consume(use);
    if (policy && input.round !== undefined && (redeems || use || follows)) {
      this.allowRound(ref, input, outcome, policy);
    }
    // Step 4: build the response. `exceptable` is a rule that the user may request an exception to.
    const approval = input.arguments && (opensApproval ? ref : outcome.approval);
    const isExplained = decision !== 'allow' || input.hookOutcome?.confirm;
    const settlement = input.hook && redeems && settlementText(redeems.approval);
    const message = isExplained ? verdict.message : settlement;
    const canRequest = isExplained && policy && this.evaluation?.hasGrantee(input);
    const exceptable = canRequest ? exceptableRule(policy, verdict) : undefined;
    const isConfirmable = this.drafts.confirmations.note(input, { ref, decision, message });
    return {
      decision,
      reasons,
      ref,
      pending: this.process.isDeferred,
      ...(approval && { approval }),
      ...(use && { mandate: use.mandate.id }),
      ...(message && { message }),
      ...(exceptable && { exceptable }),
      ...(input.hookOutcome && { hook: input.hookOutcome }),
      ...(isConfirmable && { isConfirmable }),
      ...(hook && { activity: hook.activity }),
      ...(follows && { isFollowUp: true }),
    };
  }

  /** Builds the masked record of a hook call. Undefined for any other request. */
  private hookRecord(
    input: NormalizedDecide,
    { verdict, approval, use }: Outcome,
    data: RecordedData,
  ): HookRecord | undefined {
    if (input.hook === undefined) return undefined;
    const { holder, recorder } = this.process;
    const isUnconditional =
      verdict.result === 'allow' &&
      approval === undefined &&
      use === undefined &&
      !usesException(verdict);
    const { allowedCommands, keepTargets = false } = holder.active?.settings(auditLogFile) ?? {};
    const omitsText = isUnconditional && allowedCommands === 'programs';
    return hookRecord(input, data, { recorder, atMs: this.unit.nowMs, omitsText, keepTargets });
  }

  /** Stores this round, so that the call’s next round needs no new approval or mandate use. */
  private allowRound(ref: string, input: NormalizedDecide, outcome: Outcome, policy: Policy): void {
    const first = {
      call: this.drafts.approvals.hmacOf(input),
      approval: outcome.approval,
      mandate: outcome.use?.mandate.id,
      startedAtMs: this.unit.nowMs,
      expiresAtMs: this.unit.nowMs + policy.approvalTtlMs,
      count: 0,
    };
    this.drafts.rounds.allow(ref, outcome.follows?.round ?? first, outcome.follows?.key);
  }

  private openApproval(
    decision: EvidenceEvent,
    { input, parties: all }: Evaluated,
    policy: Policy,
    isHidden: boolean,
  ): void {
    const { users, devices } = ownersOfChain(policy, input);
    const askers = requestersOf(input.caller, [...users, ...usersOfAgent(agentOf(input))]);
    const wait = this.jobWaitOf(input);
    // Any gateway may use the approval of a tool call, so the kill of one does not end it.
    const parties = all.filter(({ type }) => type !== 'gateway' || !input.arguments).map(uidOf);
    const facts = { askers, devices, parties, isMasked: isHidden, ...(wait && { wait }) };
    this.drafts.approvals.open(decision, input, facts, policy.approvalTtlMs);
  }

  /** For a call from a CI job, returns how long its hook waits and whose kill ends the wait. */
  private jobWaitOf(input: NormalizedDecide): JobWait | undefined {
    const { hook } = input;
    if (hook === undefined || !('workload' in hook)) return undefined;
    const { nowMs } = this.unit;
    const teams = this.evaluation?.callerOf(input)?.teams ?? [];
    const parties = [
      { type: 'workload', id: hook.workload },
      { type: 'agent', id: hook.agent },
      ...teams.map((id) => ({ type: 'team', id })),
    ];
    return { openedAtMs: nowMs, parties, ...waitTimes(hook.waitMs, nowMs) };
  }
}
