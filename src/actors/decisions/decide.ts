/**
 * Makes the decisions of one write batch. Each request goes through three steps:
 *
 * 1. `evaluation.ts` applies kills and the policy, which gives a verdict.
 * 2. If the verdict needs an approval, `resolution.ts` looks for an approval or a mandate.
 * 3. `recording.ts` writes the audit record, and opens or uses up the approval or mandate.
 *
 * The first two steps can find that an input or a lock is missing. Nothing is recorded then, and
 * `decision-flow.ts` sends the request again.
 */

import type { Policy, PolicyOutcome } from '#policy/policy.js';
import { denied } from '#policy/verdict.js';
import { problemError } from '#runtime/problem.js';
import type { Writes } from '#storage/writes/actor-parts.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { requireLiveGateway } from '../gateways/views/state.js';
import { ApprovalsDraft } from './approvals.js';
import { allowedRoundKey, CallRounds } from './call-rounds.js';
import type {
  Decide,
  Decided,
  decisions,
  ListDenied,
  MissingInputs,
  NormalizedDecide,
} from './contract.js';
import { type Evaluated, Evaluation, normalizeCall } from './evaluation.js';
import { ConfirmationsDraft, confirmationKeys } from './hooks/confirmations.js';
import { evaluateHook, hookSettingsOf } from './hooks/evaluation.js';
import { flagKeys, flagUnlessHooked, noteHook, presenceKeys } from './hooks/presence.js';
import { MandatesDraft } from './mandates/draft.js';
import { mandateKey } from './mandates/state.js';
import { agentOf } from './owners.js';
import { recordPolicy } from './policy-history.js';
import { decisionProblems } from './problems.js';
import { type DecidingProcess, Recording } from './recording.js';
import { type Held, isAllowed, Resolution } from './resolution.js';
import { SEEN_NAMES, storeSeenNames } from './seen-names.js';
import type { DecisionsState } from './state.js';
import type { DecidedCall } from './trials.js';

export class DecisionsDraft {
  /** The policy change that takes effect when the batch commits. */
  noted: PolicyOutcome | undefined;
  /** The calls that a trial gets when the batch commits. */
  readonly forTrial: DecidedCall[] = [];
  readonly approvals: ApprovalsDraft;
  readonly confirmations: ConfirmationsDraft;
  readonly mandates: MandatesDraft;
  readonly rounds: CallRounds;
  private readonly evaluation: Evaluation | undefined;
  private readonly resolution: Resolution;
  private readonly recording: Recording;

  constructor(
    readonly state: DecisionsState,
    readonly unit: OpenUnitOfWork,
    private readonly process: DecidingProcess,
  ) {
    const policy = process.holder.active;
    this.approvals = new ApprovalsDraft(state, unit, process.recorder);
    this.confirmations = new ConfirmationsDraft(state, unit, process.recorder);
    this.evaluation = policy && new Evaluation(state, policy, unit.nowMs);
    this.rounds = new CallRounds(unit, process.recorder);
    this.mandates = new MandatesDraft({ state, policy, nowMs: unit.nowMs }, unit);
    this.resolution = new Resolution(state, unit, this.approvals, this.mandates, this.rounds);
    this.recording = new Recording(unit, process, this.evaluation, this);
  }

  decide(asked: Decide): Decided | { readonly missing: MissingInputs } {
    const evaluated = this.evaluate(this.normalize(asked));
    if ('missing' in evaluated) return evaluated;
    const { input, verdict } = evaluated;
    const held = this.held(evaluated);
    const locks = held ? this.resolution.missingLocks(input) : [];
    if (locks.length > 0) return { missing: { locks } };
    const outcome = held ? this.resolution.outcomeOf(held) : { verdict };
    if (input.awaitsHold && held && isAllowed(outcome)) {
      return { missing: { hold: true } };
    }
    // Only an allow grants access, so only an allow is rechecked before it is replayed.
    const isStillValid = (before: Decided): boolean =>
      before.decision !== 'allow' ||
      // The earlier attempt has used up the confirmation, and nothing else stops the call.
      (before.hook?.confirmation !== undefined && input.hookOutcome?.isUnconfirmed === true) ||
      (held ? this.resolution.isRepeated(held, before) : verdict.result === 'allow');
    let isReplay = true;
    const record = (): Decided => {
      isReplay = false;
      return this.recording.record(input, outcome);
    };
    const decided = this.unit.once(input.idempotency, record, isStillValid);
    return isReplay && input.hook ? { isReplay, ...decided } : decided;
  }

  /**
   * Records an allow by the policy alone. Any other verdict records nothing, and gives undefined.
   */
  allowByPolicy(asked: Decide): Decided | { readonly missing: MissingInputs } | undefined {
    const evaluated = this.evaluate(this.normalize(asked));
    if ('missing' in evaluated) return evaluated;
    const { input, verdict } = evaluated;
    return verdict.result === 'allow' ? this.recording.record(input, { verdict }) : undefined;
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

  /** The policy's settings for hooks, or null unless it decides local actions. */
  get hookSettings(): Policy['hooks'] | null {
    return hookSettingsOf(this.process.holder.active);
  }

  private evaluate(input: NormalizedDecide): Evaluated | { readonly missing: MissingInputs } {
    const { evaluation, confirmations } = this;
    if (input.gatewayToken !== undefined) {
      requireLiveGateway(this.state, input.caller.id, input.gatewayToken, this.unit.nowMs);
    }
    this.requireOwn(input);
    if (input.hook) noteHook(this.unit, input.hook);
    if (!evaluation) return { input, verdict: denied({ code: 'no_policy' }), parties: [] };
    const missing = evaluation.missingFacts(input);
    if (missing !== undefined) return { missing };
    if (!input.hook) return evaluation.evaluate(input);
    const isMandated = (held: Evaluated): boolean =>
      isAllowed(this.resolution.byMandate({ policy: evaluation.policy, ...held }, false));
    return evaluateHook(input, input.hook, { evaluation, confirmations, isMandated });
  }

  private held(evaluated: Evaluated): Held | undefined {
    if (evaluated.verdict.result !== 'needs_approval') return undefined;
    return this.evaluation && { policy: this.evaluation.policy, ...evaluated };
  }

  private normalize(asked: Decide): NormalizedDecide {
    return normalizeCall(asked, this.process.holder.active);
  }

  /** Throws if a device requests a decision for a principal that is not its own. */
  private requireOwn(input: NormalizedDecide): void {
    const { request, caller, credential } = input;
    // A rejected credential is denied, and a valid one proves whom the agent acts for.
    if (credential && 'rejected' in credential) return;
    if (caller.type === 'device' && agentOf(input)?.user === caller.user) return;
    const policy = this.process.holder.active;
    if (caller.type !== 'device' || policy?.isOwn(request.principal, caller) !== false) return;
    throw problemError(decisionProblems.principal_not_own);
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
  keepWaiting: (draft, { ref }) => draft.approvals.keepWaiting(ref),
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
  flagUnlessHooked: {
    rows: flagKeys,
    decide: (draft, input) => draft.hookSettings !== null && flagUnlessHooked(draft.unit, input),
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
