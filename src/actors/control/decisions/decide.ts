import { canonicalJson } from '../../../audit-format/canonical-json.js';
import { httpProblems } from '../../../http/problems/problems.js';
import type { Policy, PolicyOutcome, PolicyVerdict } from '../../../policy/policy.js';
import { requireExactIntegers } from '../../../policy/request/request.js';
import { problemError } from '../../../runtime/problem.js';
import { type DocumentKey, documentName } from '../../../storage/store.js';
import { eventTime } from '../../../writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '../../../writes/audit-recorder.js';
import type { Writes } from '../../../writes/stream.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import { requireLiveGateway } from '../gateways/state.js';
import { ApprovalsDraft, type FoundApproval, keyOf, uidOf } from './approvals.js';
import { allowedRoundKey, type CallRound, CallRounds } from './call-rounds.js';
import type {
  Decide,
  Decided,
  decisions,
  ListDenied,
  MissingInputs,
  NormalizedDecide,
} from './contract.js';
import { denied, Evaluation, type Held } from './evaluation.js';
import { isMasked, maskedRecord, type RecordedData, recordedData } from './exact-request.js';
import { ConfirmationsDraft, confirmationKeys } from './hooks/confirmations.js';
import { type Evaluated, evaluateHook, hookSettingsOf, recordedHook } from './hooks/evaluation.js';
import { checkHook, noteHook, presenceKeys } from './hooks/presence.js';
import { messageFor } from './hooks/readings.js';
import { type HookRecord, hidesPart, hookRecord } from './hooks/record.js';
import { auditLogFile } from './hooks/settings.js';
import { MandatesDraft, type MandateUse } from './mandates/draft.js';
import { mandateKey } from './mandates/state.js';
import { agentOf, ownersOfChain, usersOfAgent, usersOfDevices } from './owners.js';
import { recordPolicy } from './policy-history.js';
import { principalPosture } from './posture.js';
import { decisionProblems } from './problems.js';
import { SEEN_NAMES, storeSeenNames } from './seen-names.js';
import { type DecisionsState, type PolicyHolder, requestersOf } from './state.js';

/**
 * Above this fill ratio of the file backend, a request with oversized arguments cannot open an
 * approval.
 */
const LARGE_FILL_MAX = 0.5;

interface Outcome extends PolicyVerdict {
  /** The ref of the existing approval that it redeems, waits for or is denied by. */
  readonly approval?: string;
  readonly redeems?: FoundApproval;
  readonly use?: MandateUse;
  /** The earlier round of the same tool call that this decision continues. */
  readonly follows?: { readonly key: DocumentKey; readonly round: CallRound };
}

export interface DecidingProcess {
  readonly holder: PolicyHolder;
  readonly recorder: EvidenceRecorder;
  /** Whether audit events are chained after their commit instead of in it. */
  readonly isDeferred: boolean;
  readonly replica: string;
}

export class DecisionsDraft {
  /** The policy change that takes effect when the batch commits. */
  noted: PolicyOutcome | undefined;
  readonly approvals: ApprovalsDraft;
  readonly confirmations: ConfirmationsDraft;
  readonly mandates: MandatesDraft;
  readonly rounds: CallRounds;
  private readonly evaluation: Evaluation | undefined;

  constructor(
    private readonly state: DecisionsState,
    readonly unit: OpenUnitOfWork,
    private readonly process: DecidingProcess,
  ) {
    const policy = process.holder.active;
    this.approvals = new ApprovalsDraft(state, unit, process.recorder);
    this.confirmations = new ConfirmationsDraft(state, unit, process.recorder);
    this.evaluation = policy && new Evaluation(state, policy, unit.nowMs);
    this.rounds = new CallRounds(unit, process.recorder);
    this.mandates = new MandatesDraft({ state, policy, nowMs: unit.nowMs }, unit);
  }

  decide(asked: Decide): Decided | { readonly missing: MissingInputs } {
    const { caller, gatewayToken } = asked;
    if (gatewayToken !== undefined) {
      requireLiveGateway(this.state, caller.id, gatewayToken, this.unit.nowMs);
    }
    const evaluated = this.evaluate(this.normalize(asked));
    if ('missing' in evaluated) return evaluated;
    const { input, verdict } = evaluated;
    const locks = 'policy' in verdict ? this.missingLocks(input) : [];
    if (locks.length > 0) return { missing: { locks } };
    const outcome = 'policy' in verdict ? this.resolved(verdict) : verdict;
    if (input.awaitsHold && 'policy' in verdict && outcome.decision === 'allow') {
      return { missing: { hold: true } };
    }
    // Only an allow grants access, so only an allow is rechecked before it is replayed.
    const isStillValid = (before: Decided): boolean =>
      before.decision !== 'allow' ||
      ('policy' in verdict ? this.isRepeated(verdict, before) : verdict.decision === 'allow');
    return this.unit.once(input.idempotency, () => this.record(input, outcome), isStillValid);
  }

  listDenied({ resources, ...asked }: ListDenied): number[] | { readonly missing: MissingInputs } {
    const input = this.normalize(asked);
    const missing = this.evaluation?.missingFacts(input);
    if (missing !== undefined) return { missing };
    const isDenied = ({ aliases, ...resource }: ListDenied['resources'][number]): boolean => {
      const request = { ...input.request, resource, aliases };
      return this.evaluation?.alwaysDenies({ ...input, request }) ?? true;
    };
    return resources.flatMap((resource, index) => (isDenied(resource) ? index : []));
  }

  /** Null unless the policy decides local actions. */
  get hookSettings(): Policy['hooks'] | null {
    return hookSettingsOf(this.process.holder.active);
  }

  private evaluate(input: NormalizedDecide): Evaluated | { readonly missing: MissingInputs } {
    const { evaluation, confirmations } = this;
    const policy = this.process.holder.active;
    this.requireOwn(input);
    if (input.hook) noteHook(this.unit, input.hook);
    if (!evaluation || !policy) return { input, verdict: denied('no_policy') };
    const missing = evaluation.missingFacts(input);
    if (missing !== undefined) return { missing };
    if (!input.hook) return { input, verdict: evaluation.verdict(input) };
    const isMandated = (held: Held): boolean => this.byMandate(held, false).decision === 'allow';
    return evaluateHook(input, input.hook, { policy, evaluation, confirmations, isMandated });
  }

  private normalize(asked: Decide): NormalizedDecide {
    const { request: sent, arguments: all } = asked;
    const request = this.process.holder.active?.normalize(sent, agentOf(asked), all) ?? sent;
    return { ...asked, request, sent, ...(all && { argumentsText: canonicalJson(all) }) };
  }

  /** The documents that a tool call's approval needs and that are not locked yet. */
  private missingLocks(input: NormalizedDecide): DocumentKey[] {
    if (input.arguments === undefined) return [];
    // Two integers that round to the same number would share an approval.
    requireExactIntegers(input.arguments);
    const locked = new Set(input.locks?.map(documentName));
    const replayed = this.unit.values.answered<Decided>(input.idempotency)?.approval;
    const others = [this.followUpKey(input) ?? [], replayed ? keyOf(input, replayed) : []];
    return [...this.approvals.documentsOfCall(input), ...others.flat()].filter(
      (key) => !locked.has(documentName(key)),
    );
  }

  private followUpKey(input: NormalizedDecide): DocumentKey | undefined {
    if (!input.round || input.arguments === undefined) return undefined;
    return this.rounds.followUpKey(this.approvals.hmacOf(input), input.round);
  }

  private requireOwn(input: NormalizedDecide): void {
    const { request, caller, credential } = input;
    // A rejected credential is denied, and a valid one proves whom the agent acts for.
    if (credential && 'rejected' in credential) return;
    if (caller.type === 'device' && agentOf(input)?.user === caller.user) return;
    const policy = this.process.holder.active;
    if (caller.type !== 'device' || policy?.isOwn(request.principal, caller) !== false) return;
    throw problemError(decisionProblems.principal_not_own);
  }

  private record(input: NormalizedDecide, outcome: Outcome): Decided {
    const { request, caller } = input;
    const policy = this.process.holder.active;
    const { decision, reasons, redeems, use, follows } = outcome;
    const opens = decision === 'needs_approval' && outcome.approval === undefined;
    const expiresAtMs = opens && policy ? this.unit.nowMs + policy.approvalTtlMs : undefined;
    // Record a hook's command, path or URL, but not other tools' arguments, which can contain file
    // contents.
    const isShown = opens || use !== undefined || (!!input.hook && request.action !== 'tool:call');
    const data = recordedData(input, isShown, this.process.recorder);
    if (opens && data.arguments !== (input.arguments ?? null) && this.unit.fill > LARGE_FILL_MAX) {
      throw problemError(
        httpProblems.overloaded,
        'Too many large requests are waiting for approval.',
      );
    }
    const hook = this.hookRecord(input, outcome, data);
    const shown = hook ?? maskedRecord(input, data, this.process.recorder);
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
        hook: recordedHook(input, decision),
      },
    });
    if (opens && policy) {
      const { recorder } = this.process;
      const isHidden = hook
        ? hidesPart(input, hook, recorder)
        : isMasked(input, data, shown, recorder);
      this.openApproval(ref, input, policy, isHidden);
    }
    if (redeems !== undefined) this.approvals.redeem(input, redeems, ref);
    if (use !== undefined && follows === undefined) this.mandates.consume(use);
    if (policy && input.round !== undefined && (redeems || use || follows)) {
      this.allowRound(ref, input, outcome, policy);
    }
    const approval = input.arguments && (opens ? ref : outcome.approval);
    const isExplained = decision !== 'allow' || input.hookOutcome?.confirm;
    const message = isExplained ? messageFor(policy, reasons) : undefined;
    const isConfirmable = this.confirmations.note(input, { ref, decision, message });
    return {
      decision,
      reasons,
      ref,
      pending: this.process.isDeferred,
      ...(approval && { approval }),
      ...(use && { mandate: use.mandate.id }),
      ...(message && { message }),
      ...(input.hookOutcome && { hook: input.hookOutcome }),
      ...(isConfirmable && { isConfirmable }),
      ...(hook && { activity: hook.activity }),
      ...(follows && { isFollowUp: true }),
    };
  }

  private hookRecord(
    input: NormalizedDecide,
    { decision, approval, use }: Outcome,
    data: RecordedData,
  ): HookRecord | undefined {
    if (input.hook === undefined) return undefined;
    const { holder, recorder } = this.process;
    const isAllowed = decision === 'allow' && approval === undefined && use === undefined;
    const omitsText =
      isAllowed && holder.active?.settings(auditLogFile).allowedCommands === 'programs';
    return hookRecord(input, data, { recorder, atMs: this.unit.nowMs, omitsText });
  }

  private allowRound(ref: string, input: NormalizedDecide, outcome: Outcome, policy: Policy): void {
    const first = {
      call: this.approvals.hmacOf(input),
      approval: outcome.approval,
      mandate: outcome.use?.mandate.id,
      startedAtMs: this.unit.nowMs,
      expiresAtMs: this.unit.nowMs + policy.approvalTtlMs,
      count: 0,
    };
    this.rounds.allow(ref, outcome.follows?.round ?? first, outcome.follows?.key);
  }

  private resolved(held: Held): Outcome {
    const { input } = held;
    const followUp = this.byEarlierRound(held);
    if (followUp !== undefined) return followUp;
    if (input.approval !== undefined) return this.byApproval(held, input.approval);
    const ofCall = input.arguments && this.byCall(held);
    if (ofCall && ofCall.decision !== 'needs_approval') return ofCall;
    const ofMandate = this.byMandate(held, false);
    return ofMandate.decision === 'allow' ? ofMandate : { ...ofCall, ...ofMandate };
  }

  /** Whether the approval or mandate that the call's earlier result consumed still applies. */
  private isRepeated(held: Held, before: Decided): boolean {
    if (before.mandate !== undefined) return this.byMandate(held, true).decision === 'allow';
    const { input } = held;
    const ref = before.approval ?? input.approval;
    const approval = ref === undefined ? undefined : this.approvals.live(input, ref);
    return approval !== undefined && (before.isFollowUp ?? approval.redeemedBy === before.ref);
  }

  private byEarlierRound(held: Held): Outcome | undefined {
    const { input, reasons, parties } = held;
    const key = this.followUpKey(input);
    const round = key && this.rounds.find(key);
    if (!round || this.state.pastKills.hasAnySince(round.startedAtMs, parties)) return undefined;
    const follows = { key, round };
    if (round.approval) return { decision: 'allow', reasons, approval: round.approval, follows };
    const outcome = round.mandate === input.mandate ? this.byMandate(held, true) : undefined;
    return outcome?.decision === 'allow' ? { ...outcome, follows } : undefined;
  }

  private byApproval({ input, reasons, parties }: Held, ref: string): Outcome {
    const approval = this.approvals.live(input, ref);
    const unusable = this.approvals.unusable(approval, input, parties);
    if (unusable !== undefined) return { decision: 'deny', reasons: [unusable], approval: ref };
    return {
      decision: 'allow',
      reasons,
      approval: ref,
      ...(approval && { redeems: { ref, approval } }),
    };
  }

  /** Uses the approval of an identical tool call. Undefined if the call needs a new one. */
  private byCall(held: Held): Outcome | undefined {
    const found = this.approvals.ofCall(held.input);
    if (found === undefined || found.approval.isCanceled) return undefined;
    const { ref } = found;
    const { status, atMs = 0, expiresAtMs } = found.approval;
    const { nowMs } = this.unit;
    if (status === 'denied' || status === 'withdrawn') {
      if (nowMs >= atMs + held.policy.approvalTtlMs) return undefined;
      return { decision: 'deny', reasons: [`approval_${status}`], approval: ref };
    }
    if (status === 'pending' && nowMs < expiresAtMs) {
      return { decision: 'needs_approval', reasons: held.reasons, approval: ref };
    }
    const outcome = this.byApproval(held, ref);
    return outcome.decision === 'allow' ? outcome : undefined;
  }

  private byMandate({ input, policy, reasons, parties }: Held, isRetry: boolean): Outcome {
    const { mandate: id, request, caller } = input;
    if (id === undefined) return { decision: 'needs_approval', reasons };
    const requesters = (): readonly string[] => {
      const { users, devices } = ownersOfChain(policy, input);
      const others = [...usersOfDevices(input, devices), ...usersOfAgent(agentOf(input))];
      return requestersOf(caller, [...users, ...others]);
    };
    const use = this.mandates.check({
      id,
      request,
      user: agentOf(input)?.user,
      parties,
      requesters,
      isRetry,
    });
    if (typeof use !== 'string') return { decision: 'allow', reasons, use };
    return { decision: 'needs_approval', reasons: [...reasons, use] };
  }

  private openApproval(
    ref: string,
    input: NormalizedDecide,
    policy: Policy,
    isHidden: boolean,
  ): void {
    const { users, devices } = ownersOfChain(policy, input);
    const askers = requestersOf(input.caller, [...users, ...usersOfAgent(agentOf(input))]);
    const facts = { askers, devices, isMasked: isHidden };
    this.approvals.open(ref, input, facts, policy.approvalTtlMs);
  }

  notePolicy(): true {
    const outcome = this.process.holder.unaudited;
    if (outcome === undefined || this.noted !== undefined) return true;
    const { holder, replica } = this.process;
    recordPolicy(this.unit, outcome, replica, holder.active?.digest ?? null);
    this.noted = outcome;
    return true;
  }
}

export const decideRequests: Writes<typeof decisions, DecisionsDraft> = {
  decide: (draft, input) => draft.decide(input),
  approve: (draft, input) => draft.approvals.settle(input, 'approved'),
  deny: (draft, input) => draft.approvals.settle(input, 'denied'),
  withdraw: (draft, input) => draft.approvals.withdraw(input),
  cancel: (draft, input) => draft.approvals.cancel(input),
  confirm: {
    rows: confirmationKeys,
    decide: (draft, input) => draft.confirmations.confirm(input),
  },
  listDenied: (draft, input) => draft.listDenied(input),
  reveal: (draft, input) => draft.approvals.reveal(input),
  continueCall: {
    rows: ({ ref }) => [allowedRoundKey(ref)],
    decide: (draft, input) => draft.rounds.awaitFollowUp(input),
  },
  noteNames: {
    rows: () => [SEEN_NAMES],
    decide: (draft, names) => storeSeenNames(draft.unit, names),
  },
  notePolicy: (draft) => draft.notePolicy(),
  noteHook: { rows: presenceKeys, decide: (draft, input) => noteHook(draft.unit, input) },
  checkHook: {
    rows: presenceKeys,
    decide: (draft, input) => draft.hookSettings !== null && checkHook(draft.unit, input),
  },
  noteErasure: (draft, { by, decision, user, session, reason }) =>
    draft.unit.evidence.record({
      kind: 'commands.erased',
      by,
      data: { decision, user, session, reason },
    }),
  registerMandate: {
    rows: ({ terms }) => [mandateKey(terms.id)],
    decide: (draft, input) => draft.mandates.register(input),
  },
  revokeMandate: {
    rows: ({ id }) => [mandateKey(id)],
    decide: (draft, input) => draft.mandates.revoke(input),
  },
};
