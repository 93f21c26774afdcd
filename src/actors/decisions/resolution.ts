import type { PolicyVerdict } from '#policy/policy.js';
import { requireExactIntegers } from '#policy/request/request.js';
import { type DocumentKey, documentName } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { type ApprovalsDraft, type FoundApproval, keyOf } from './approvals.js';
import type { CallRound, CallRounds } from './call-rounds.js';
import type { Decided, NormalizedDecide } from './contract.js';
import type { Held } from './evaluation.js';
import type { MandatesDraft, MandateUse } from './mandates/draft.js';
import { agentOf, ownersOfChain, usersOfAgent, usersOfDevices } from './owners.js';
import { type DecisionsState, requestersOf } from './state.js';

export interface Outcome extends PolicyVerdict {
  /** The ref of the existing approval that it redeems, waits for or is denied by. */
  readonly approval?: string;
  readonly redeems?: FoundApproval;
  readonly use?: MandateUse;
  /** The earlier round of the same tool call that this decision continues. */
  readonly follows?: { readonly key: DocumentKey; readonly round: CallRound };
}

export class Resolution {
  constructor(
    private readonly state: DecisionsState,
    private readonly unit: OpenUnitOfWork,
    private readonly approvals: ApprovalsDraft,
    private readonly mandates: MandatesDraft,
    private readonly rounds: CallRounds,
  ) {}

  /** The documents that a tool call's approval needs and that are not locked yet. */
  missingLocks(input: NormalizedDecide): DocumentKey[] {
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

  outcomeOf(held: Held): Outcome {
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
  isRepeated(held: Held, before: Decided): boolean {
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

  byMandate({ input, policy, reasons, parties }: Held, isRetry: boolean): Outcome {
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
}
