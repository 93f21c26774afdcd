/** Logic for decisions, applied to a batch's draft. */

import type { Party } from '../../../audit-format/event.js';
import type { Owners, Policy, PolicyOutcome, PolicyVerdict } from '../../../policy/policy.js';
import type { Granted } from '../../../policy/request/grants.js';
import { isDeviceType, isUserType } from '../../../policy/request/user-name.js';
import { refused } from '../../../runtime/problem.js';
import { actTime, SERVER } from '../../../writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '../../../writes/audit-recorder.js';
import type { Writes } from '../../../writes/stream.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import { requireLiveGateway } from '../gateways/state.js';
import { ApprovalsDraft, type Asked, type FoundApproval, uidOf } from './approvals.js';
import type { Decide, Decided, decisions } from './contract.js';
import { agentOf, ownersOfChain, usersOfAgent, usersOfDevices } from './decision-flow.js';
import { deprovisionedParty, killedParty } from './kill-history.js';
import { MandatesDraft, type MandateUse } from './mandates/draft.js';
import { mandateKey } from './mandates/state.js';
import { archivePolicy } from './policy-history.js';
import { principalPosture } from './posture.js';
import { decisionProblems } from './problems.js';
import { type DecisionsState, type PolicyHolder, partiesOf, requestersOf } from './state.js';

/** Faults of a policy that its evidence names; a policy with more is not read one by one. */
const ISSUES_RECORDED_MAX = 20;
const MESSAGE_RECORDED_MAX = 1_000;

/** What a decision comes to before it is recorded. */
interface Outcome extends PolicyVerdict {
  /** The ref of the existing approval that it redeems, waits for or is denied by. */
  readonly approval?: string;
  /** What it consumes. */
  readonly redeems?: FoundApproval;
  readonly use?: MandateUse;
}

/** A request that the policies permit only with approval. */
interface Held {
  readonly input: Asked;
  readonly policy: Policy;
  readonly reasons: readonly string[];
  readonly parties: readonly Party[];
}

/** What one process decides with, beside the state. */
export interface DecidingProcess {
  readonly holder: PolicyHolder;
  readonly recorder: EvidenceRecorder;
  /** Whether evidence waits for its place in the chain. */
  readonly isDeferred: boolean;
  /** The replica's id. */
  readonly replica: string;
}

/** The approvals as the batch has them so far, and what it records of the policy. */
export class DecisionsDraft {
  /** To be in force once it is committed. */
  noted: PolicyOutcome | undefined;
  readonly approvals: ApprovalsDraft;
  readonly mandates: MandatesDraft;

  constructor(
    private readonly state: DecisionsState,
    private readonly unit: OpenUnitOfWork,
    private readonly process: DecidingProcess,
  ) {
    const policy = process.holder.inForce;
    this.approvals = new ApprovalsDraft(state, unit, process.recorder);
    this.mandates = new MandatesDraft({ state, policy, nowMs: unit.nowMs }, unit);
  }

  decide(asked: Decide): Decided {
    const sent = asked.request;
    const request = this.process.holder.inForce?.asRead(sent, agentOf(asked), asked.arguments);
    const input = { ...asked, request: request ?? sent, sent };
    const { caller, gatewayToken } = input;
    if (gatewayToken !== undefined) {
      requireLiveGateway(this.state, caller.id, gatewayToken, this.unit.nowMs);
    }
    this.requireOwn(input);
    const holds = (before: Decided): boolean => this.stillHolds(before, input);
    return this.unit.once(input.idempotency, () => this.decideOne(input), holds);
  }

  private requireOwn(input: Asked): void {
    const { request, caller, credential } = input;
    // A rejected credential is denied, and a valid one proves whom the agent acts for.
    if (credential && 'rejected' in credential) return;
    if (caller.type === 'device' && agentOf(input)?.user === caller.user) return;
    const policy = this.process.holder.inForce;
    if (caller.type !== 'device' || policy?.isOwn(request.principal, caller) !== false) return;
    throw refused(decisionProblems.principal_not_own);
  }

  private decideOne(input: Asked): Decided {
    const { request, caller } = input;
    const policy = this.process.holder.inForce;
    const outcome = this.outcome(input);
    const { decision, reasons, redeems, use } = outcome;
    const opens = decision === 'needs_approval' && outcome.approval === undefined;
    const expiresAtMs = opens && policy ? this.unit.nowMs + policy.approvalTtlMs : undefined;
    const ref = this.unit.evidence.record({
      kind: 'decision.made',
      by: { type: caller.type, id: caller.id },
      data: {
        principal: uidOf(request.principal),
        action: request.action,
        resource: { ...uidOf(request.resource), attrs: request.resource.attrs ?? {} },
        context: request.context ?? {},
        decision,
        reasons: [...reasons],
        policy: policy?.digest ?? null,
        approval: outcome.approval ?? (decision === 'deny' ? input.approval : undefined) ?? null,
        expiresAt: actTime(expiresAtMs),
        // Only where a user vouches for the call: arguments can be large.
        arguments: opens || use ? (input.arguments ?? null) : null,
        mandate: use ? { id: use.mandate.id, signer: use.mandate.signer } : null,
        posture: (policy && principalPosture(policy, input)) ?? null,
      },
    });
    if (opens && policy) this.openApproval(ref, input, policy);
    if (redeems !== undefined) this.approvals.redeem(input, redeems, ref);
    if (use !== undefined) this.mandates.consume(use);
    const approval = input.arguments && (opens ? ref : outcome.approval);
    return {
      decision,
      reasons,
      ref,
      pending: this.process.isDeferred,
      ...(approval && { approval }),
      ...(use && { mandate: use.mandate.id }),
    };
  }

  /** Only an allow grants access, so only an allow is rechecked before it is replayed. */
  private stillHolds(before: Decided, input: Asked): boolean {
    return before.decision !== 'allow' || this.outcome(input, before).decision === 'allow';
  }

  /** With `repeats`, the earlier result of the same call, an allow consumes nothing new. */
  private outcome(input: Asked, repeats?: Decided): Outcome {
    const { request, caller, credential } = input;
    const policy = this.process.holder.inForce;
    if (policy === undefined) return { decision: 'deny', reasons: ['no_policy'] };
    if (credential && 'rejected' in credential) {
      return { decision: 'deny', reasons: [`credential:${credential.rejected}`] };
    }
    const agent = agentOf(input);
    const parties = [request.principal, request.resource, ...partiesOf(caller)];
    parties.push(...this.partiesBehind(input, policy));
    const killed = killedParty(this.state.kills, parties, this.unit.nowMs);
    if (killed !== undefined) return { decision: 'deny', reasons: [`killed:${killed}`] };
    const out = deprovisionedParty(this.state.directory, parties);
    if (out !== undefined) return { decision: 'deny', reasons: [`deprovisioned:${out}`] };
    const { type, id } = caller;
    const { nowMs } = this.unit;
    const grantsOf = (owners: Owners): readonly Granted[] =>
      this.grantsOf(input, agent ? { users: usersOfAgent(agent), devices: [] } : owners);
    const verdict = policy.decide(
      request,
      { type, id },
      nowMs,
      grantsOf,
      principalPosture(policy, input),
    );
    if (verdict.decision !== 'needs_approval') return verdict;
    const held = { input, policy, reasons: verdict.reasons, parties };
    if (repeats !== undefined) return this.repeated(held, repeats);
    if (input.approval !== undefined) return this.byApproval(held, input.approval);
    const ofCall = input.arguments && this.byCall(held);
    if (ofCall && ofCall.decision !== 'needs_approval') return ofCall;
    const ofMandate = this.byMandate(held, false);
    return ofMandate.decision === 'allow' ? ofMandate : { ...ofCall, ...ofMandate };
  }

  private repeated(held: Held, before: Decided): Outcome {
    if (before.mandate !== undefined) return this.byMandate(held, true);
    const { input, reasons } = held;
    const ref = before.approval ?? input.approval;
    const holds = ref !== undefined && this.approvals.live(input, ref)?.redeemedBy === before.ref;
    return { decision: holds ? 'allow' : 'needs_approval', reasons };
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

  /** By the approval of an identical tool call. Undefined if the call needs a new one. */
  private byCall(held: Held): Outcome | undefined {
    const found = this.approvals.ofCall(held.input);
    if (found === undefined) return undefined;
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
    const use = this.mandates.check({ id, request, parties, requesters, isRetry });
    if (typeof use !== 'string') return { decision: 'allow', reasons, use };
    return { decision: 'needs_approval', reasons: [...reasons, use] };
  }

  /** Throws `DEVICE_USER_NEEDED` where it is not known whose a device is. */
  private grantsOf(input: Asked, { users, devices }: Owners): readonly Granted[] {
    if (this.state.grants.isEmpty) return [];
    return this.state.grantsOf([...users, ...usersOfDevices(input, devices)], this.unit.nowMs);
  }

  /** The user and agents of the credential, and all their owners. Throws as `grantsOf`. */
  private partiesBehind(input: Asked, policy: Policy): readonly Party[] {
    const { kills, directory, pastKills } = this.state;
    const { principal } = input.request;
    const mayBlock = kills.entries.size > 0 || !directory.isOpen || !pastKills.isEmpty;
    if (!mayBlock || isUserType(principal.type) || isDeviceType(principal.type)) return [];
    const { users, devices } = ownersOfChain(policy, input);
    const agent = agentOf(input);
    const allUsers = [...users, ...usersOfDevices(input, devices), ...usersOfAgent(agent)];
    return [
      ...allUsers.map((id) => ({ type: 'user', id })),
      ...devices.map((id) => ({ type: 'device', id })),
      ...(agent?.actors ?? []).map((id) => ({ type: 'agent', id })),
    ];
  }

  private openApproval(ref: string, input: Asked, policy: Policy): void {
    const { users, devices } = ownersOfChain(policy, input);
    const askers = requestersOf(input.caller, [...users, ...usersOfAgent(agentOf(input))]);
    this.approvals.open(ref, input, { askers, devices }, policy.approvalTtlMs);
  }

  notePolicy(): true {
    const outcome = this.process.holder.unnoted;
    if (outcome === undefined || this.noted !== undefined) return true;
    const { digest, policy, issues } = outcome;
    if (policy === undefined) {
      this.unit.evidence.record({
        kind: 'policy.refused',
        by: SERVER,
        data: {
          digest,
          replica: this.process.replica,
          inForce: this.process.holder.inForce?.digest ?? null,
          issues: issues.slice(0, ISSUES_RECORDED_MAX).map(({ message, ...issue }) => {
            return { ...issue, message: message.slice(0, MESSAGE_RECORDED_MAX) };
          }),
        },
      });
    } else {
      const data = { digest, replica: this.process.replica, policies: policy.policies };
      this.unit.evidence.record({ kind: 'policy.accepted', by: SERVER, data });
      archivePolicy(this.unit, digest, policy.packed);
    }
    this.noted = outcome;
    return true;
  }
}

/** The decision for each write of the contract. */
export const decideRequests: Writes<typeof decisions, DecisionsDraft> = {
  decide: (draft, input) => draft.decide(input),
  approve: (draft, input) => draft.approvals.settle(input, 'approved'),
  deny: (draft, input) => draft.approvals.settle(input, 'denied'),
  withdraw: (draft, input) => draft.approvals.withdraw(input),
  notePolicy: (draft) => draft.notePolicy(),
  registerMandate: {
    rows: ({ terms }) => [mandateKey(terms.id)],
    decide: (draft, input) => draft.mandates.register(input),
  },
  revokeMandate: {
    rows: ({ id }) => [mandateKey(id)],
    decide: (draft, input) => draft.mandates.revoke(input),
  },
};
