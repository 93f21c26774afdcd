/**
 * The second step of a decision (see `decide.ts`): finds out whether a request that needs approval
 * has one. It changes nothing, and tries these in order:
 *
 * 1. an earlier round of the same tool call, which was allowed (`call-rounds.ts`);
 * 2. the approval that the request names, which then decides;
 * 3. the approval of an identical tool call;
 * 4. the mandate that the request names.
 *
 * A request is a tool call if it has `arguments`. A tool call can take several "rounds". For
 * example, an approved `deploy` tool asks "Which region?", and the client repeats the call with the
 * user's input. That second round is a "follow-up", and the first round's approval covers it.
 *
 * A mandate is an approval signed in advance. A "ref" is the ID of an audit record. Every recorded
 * decision has one, and an approval is stored under the ref of the decision that opened it.
 */

import type { Policy } from '#policy/policy.js';
import { requireExactIntegers } from '#policy/request/request.js';
import { denied, type Verdict } from '#policy/verdict.js';
import { type DocumentKey, documentName } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { type ApprovalsDraft, type FoundApproval, keyOf } from './approvals.js';
import type { CallRound, CallRounds } from './call-rounds.js';
import type { Decided, NormalizedDecide } from './contract.js';
import type { Evaluated } from './evaluation.js';
import type { MandatesDraft, MandateUse } from './mandates/draft.js';
import { mandateKey } from './mandates/state.js';
import { agentOf, ownersOfChain, usersOfAgent, usersOfDevices } from './owners.js';
import { type Approval, type DecisionsState, requestersOf, settlementText } from './state.js';

/** A request that the policies permit only with approval. */
export interface Held extends Evaluated {
  readonly policy: Policy;
}

/** The final verdict, and the approval or mandate use that `Recording` must consume for it. */
export interface Outcome {
  readonly verdict: Verdict;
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
    const { approval, mandate } = this.unit.values.answered<Decided>(input.idempotency) ?? {};
    const others = [
      this.followUpKey(input) ?? [],
      approval ? keyOf(input, approval) : [],
      mandate ? mandateKey(mandate) : [],
    ];
    return [...this.approvals.documentsOfCall(input), ...others.flat()].filter(
      (key) => !locked.has(documentName(key)),
    );
  }

  private followUpKey(input: NormalizedDecide): DocumentKey | undefined {
    if (!input.round || input.arguments === undefined) return undefined;
    return this.rounds.followUpKey(this.approvals.hmacOf(input), input.round);
  }

  /**
   * Returns the final verdict, by the order above. The documents of `missingLocks` must be locked.
   */
  outcomeOf(unapproved: Held): Outcome {
    const { input } = unapproved;
    const followUp = this.byEarlierRound(unapproved);
    if (followUp !== undefined) return followUp;
    if (input.approval !== undefined) return this.byApproval(unapproved, input.approval);
    const callOutcome = input.arguments && this.byCall(unapproved);
    if (callOutcome && callOutcome.verdict.result !== 'needs_approval') return callOutcome;
    const mandateOutcome = this.byMandate(unapproved, false);
    // If no mandate allows the call, keep the ref of its pending approval, if any, so that no
    // second one is opened. The verdict comes from `mandateOutcome`, because it carries the reason
    // why a named mandate does not apply.
    return isAllowed(mandateOutcome) ? mandateOutcome : { ...callOutcome, ...mandateOutcome };
  }

  /**
   * For a retry with the same idempotency key: whether the approval or mandate that allowed the
   * first attempt (`before`) still applies, so that its result can be returned again.
   */
  isRepeated(unapproved: Held, before: Decided): boolean {
    const { input } = unapproved;
    const { mandate } = before;
    if (mandate !== undefined) {
      // A hook names no mandate, and the search for one skips those that are used up.
      return isAllowed(this.byMandate({ ...unapproved, input: { ...input, mandate } }, true));
    }
    const ref = before.approval ?? input.approval;
    const approval = ref === undefined ? undefined : this.approvals.live(input, ref);
    // The first attempt must be the decision that redeemed (used up) the approval. A follow-up is
    // exempt: it redeems nothing, because the call's first round already did.
    return approval !== undefined && (before.isFollowUp ?? approval.redeemedBy === before.ref);
  }

  private byEarlierRound(unapproved: Held): Outcome | undefined {
    const { input, verdict, parties } = unapproved;
    const key = this.followUpKey(input);
    const round = key && this.rounds.find(key);
    if (!round || this.state.pastKills.hasAnySince(round.startedAtMs, parties)) return undefined;
    const follows = { key, round };
    if (round.approval) return { verdict: allowed(verdict), approval: round.approval, follows };
    const outcome = round.mandate === input.mandate ? this.byMandate(unapproved, true) : undefined;
    return outcome && isAllowed(outcome) ? { ...outcome, follows } : undefined;
  }

  private byApproval({ input, verdict, parties }: Held, ref: string): Outcome {
    const approval = this.approvals.live(input, ref);
    const unusable = this.approvals.unusable(approval, input, parties);
    if (unusable !== undefined) return deniedByApproval(ref, unusable, approval);
    return {
      verdict: allowed(verdict),
      approval: ref,
      ...(approval && { redeems: { ref, approval } }),
    };
  }

  /** Uses the approval of an identical tool call. Undefined if the call needs a new one. */
  private byCall(unapproved: Held): Outcome | undefined {
    const found = this.approvals.ofCall(unapproved.input);
    if (found === undefined || found.approval.isCanceled) return undefined;
    const { ref } = found;
    const { status, atMs = 0, expiresAtMs } = found.approval;
    const { nowMs } = this.unit;
    if (status === 'denied' || status === 'withdrawn') {
      if (nowMs >= atMs + unapproved.policy.approvalTtlMs) return undefined;
      return deniedByApproval(ref, status, found.approval);
    }
    if (status === 'pending' && nowMs < expiresAtMs) {
      return { verdict: unapproved.verdict, approval: ref };
    }
    const outcome = this.byApproval(unapproved, ref);
    return isAllowed(outcome) ? outcome : undefined;
  }

  byMandate({ input, policy, verdict, parties }: Held, isRetry: boolean): Outcome {
    const { mandate: id, request, caller } = input;
    if (id === undefined) return { verdict };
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
    if (typeof use !== 'string') return { verdict: allowed(verdict), use };
    return { verdict: { mandateFault: use, ...verdict } };
  }
}

export function isAllowed({ verdict }: Outcome): boolean {
  return verdict.result === 'allow';
}

function allowed(verdict: Verdict): Verdict {
  return { ...verdict, result: 'allow' };
}

function deniedByApproval(ref: string, fault: string, approval: Approval | undefined): Outcome {
  // Show who settled the approval only if its status is the fault. With any other fault, it can
  // belong to another caller.
  const message = approval?.status === fault ? settlementText(approval) : undefined;
  return { verdict: { message, ...denied({ code: 'approval', fault }) }, approval: ref };
}
