/** The decisions actor's calls, as plain data that crosses threads. */

import type { JsonObject } from '../../../audit-format/canonical-json.js';
import type { Party } from '../../../audit-format/event.js';
import type { Caller } from '../../../client/admission-types.js';
import type { TemporaryRoles } from '../../../credentials/roles.js';
import type { CanonicalRequest, PolicyRequest } from '../../../policy/request/request.js';
import type { PolicyFile, PolicyIssue } from '../../../policy/validation/issue.js';
import { actor, read, write } from '../../../runtime/actors/contract.js';
import type { DocumentKey } from '../../../storage/store.js';
import type { ByAdmin, Idempotency } from '../../../writes/idempotency.js';
import type { Requester } from '../../identity/devices/requester.js';
import type { Posture } from '../../identity/fleet/contract.js';
import type { AgentCredential } from './credential.js';
import { mandateCalls } from './mandates/contract.js';

/** Who asks for a decision, as the server knows it. */
export type DecisionCaller = Requester;

/** May this principal do this? */
export interface Decide {
  readonly request: CanonicalRequest;
  readonly caller: DecisionCaller;
  /** What the request's agent token proved, if it had one. */
  readonly credential?: AgentCredential;
  /**
   * Digest of a gateway's token, to be judged with the decision, under the same catch-up: it saves
   * asking first. Absent: whoever asks was judged already.
   */
  readonly gatewayToken?: string;
  /**
   * Users of devices, as far as they were needed: see `decision-flow.ts`; null: it has none here.
   */
  readonly usersOf?: Readonly<Record<string, string | null>>;
  /** The posture that an earlier attempt turned out to need: see `posture.ts`. */
  readonly posture?: { readonly subject: string; readonly value: Posture };
  /** The ref of an approved decision to be redeemed. */
  readonly approval?: string;
  /** The ID of a mandate to redeem; never together with `approval`. */
  readonly mandate?: string;
  /** All arguments of a tool call, as `checkedArguments` returned them. */
  readonly arguments?: JsonObject;
  /** Of a call that may take several rounds: see `call-rounds.ts`. */
  readonly round?: string;
  /** The caller must hold its budgets before an approval or a mandate is used up. */
  readonly awaitsHold?: boolean;
  /** Documents that an earlier attempt turned out to need: see `decision-flow.ts`. */
  readonly locks?: readonly DocumentKey[];
  readonly idempotency?: Idempotency;
}

/** A call with its request as the active policy reads it; `sent` is the original. */
export type Asked = Omit<Decide, 'request'> & {
  readonly request: PolicyRequest;
  readonly sent: PolicyRequest;
  /** `arguments` as canonical JSON. */
  readonly argumentsText?: string;
};

/** What a request must be sent again with. Nothing was decided or recorded. */
export interface MissingInputs {
  /** IDs of devices whose users are needed. */
  readonly devices?: readonly string[];
  /** Whose posture is needed. */
  readonly posture?: string | undefined;
  readonly locks?: readonly DocumentKey[];
  /** See `Decide.awaitsHold`. */
  readonly hold?: true;
}

/** Asks about the request with each of these resources in place of its own. */
export interface ListDenied extends Decide {
  readonly resources: readonly Party[];
}

/** The tool asked for more input in the round that this decision allowed. */
export interface ContinueCall {
  readonly ref: string;
  /** The `round` that the follow-up will have. */
  readonly round: string;
}

/** The parts of a request that the audit log may mask or omit. */
export interface ExactRequest {
  readonly arguments?: JsonObject;
  readonly context: JsonObject;
  readonly resourceAttributes: JsonObject;
}

export type DecisionOutcome = 'allow' | 'deny' | 'needs_approval';

/** A decision; its evidence is durable. */
export interface Decided {
  readonly decision: DecisionOutcome;
  readonly reasons: readonly string[];
  /** Of its evidence; of an approval too, where one is needed. */
  readonly ref: string;
  /** Whether the evidence still waits for its place in the chain. */
  readonly pending: boolean;
  /** For a tool call: the ref of the approval that it waits for, redeemed or is denied by. */
  readonly approval?: string;
  /** The mandate that allowed it. */
  readonly mandate?: string;
  /** It is a later round of a call that was allowed before. */
  readonly isFollowUp?: true;
}

/** A person's word on a decision that needs approval: see `approval-flow.ts`. */
export interface Settle extends ByAdmin {
  readonly ref: string;
  readonly reason: string;
  readonly temporary?: TemporaryRoles;
}

/** Yes or no. */
export interface AnswerApproval extends Settle {
  /** Users of the devices that `devicesOf` names: what was asked for is theirs too. */
  readonly users: readonly string[];
}

/** Where an approval stands. */
export interface ApprovalView {
  readonly status: 'pending' | 'approved' | 'denied' | 'withdrawn' | 'redeemed' | 'expired';
  /** Who settled it, and when on the store's clock (ms since the Unix epoch). */
  readonly by?: string;
  readonly atMs?: number;
  readonly expiresAtMs: number;
}

/** What settling came to: done now, or done before by somebody. */
export interface Settled {
  readonly isDone: boolean;
  /** Of the evidence of what was said; absent where it is not done now. */
  readonly ref?: string;
  readonly approval: ApprovalView;
}

/** Asks for a decision that was made; `caller` absent: an administrator, who may see all. */
export interface GetDecision {
  readonly ref: string;
  readonly caller?: { readonly type: string; readonly id: string };
}

/** A decision as it was made. */
export interface DecisionView {
  readonly decision: DecisionOutcome;
  readonly approval?: ApprovalView;
}

/** One page of the approvals that wait for a person. */
export interface ListWaiting {
  readonly limit: number;
  /** Ref after which the page begins; '' for the first one. */
  readonly after: string;
}

/** An approval that waits, with what its evidence says of the decision. */
export interface WaitingApproval {
  readonly ref: string;
  readonly asked: RequestedDecision;
  readonly masked: boolean;
  readonly expiresAtMs: number;
}

/** What was asked, by whom and when, masked as it is in evidence. */
export interface RequestedDecision {
  readonly by: Party;
  readonly at: string;
  readonly principal: Party;
  readonly action: string;
  readonly resource: Party;
  readonly resourceAttributes: Readonly<Record<string, unknown>>;
  readonly context: Readonly<Record<string, unknown>>;
  readonly arguments?: Readonly<Record<string, unknown>>;
  readonly reasons: readonly string[];
  readonly caller?: Caller;
}

/** A page in the order of the refs. It may hold fewer than was asked for, and still have a next. */
export interface WaitingPage {
  readonly items: readonly WaitingApproval[];
  /** Where to go on; absent on the last page. */
  readonly next?: string;
}

/** What the status page says of the policy. */
export interface PolicyFacts {
  /** Of the policy in force; null: there is none. */
  readonly digest: string | null;
  readonly policies: number;
  /** Whether `--policy-dir` was given: without a policy in force the replica is then unready. */
  readonly configured: boolean;
  /** Outcomes of reading the directory since the start. */
  readonly accepted: number;
  readonly refused: number;
  /** Why the newest content of the directory is not in force; empty while it is. */
  readonly issues: readonly PolicyIssue[];
}

/** The calls of the decisions actor. */
export const decisions = actor(
  'decisions',
  { place: 1 },
  {
    /** Null for a ref that is no decision, or somebody else's. */
    get: read<GetDecision, DecisionView | null>(),
    /**
     * Ids of the devices that an approval is of, whose users may not settle it. `approval_unknown`
     * says why there is no such approval.
     */
    devicesOf: read<string, readonly string[]>(),
    waiting: read<ListWaiting, WaitingPage>(),
    /** The files by their digest; null for a policy never accepted here, or forgotten. */
    policy: read<string, readonly PolicyFile[] | null>(),
    decide: write<Decide, Decided | { readonly missing: MissingInputs }>({ replaysItself: true }),
    /** Returns the indexes of the resources that are always denied. Records nothing. */
    listDenied: write<ListDenied, readonly number[] | { readonly missing: MissingInputs }>(),
    /** Returns whether the follow-up needs no new approval. */
    continueCall: write<ContinueCall, boolean>(),
    /** Takes no `Idempotency-Key`, which would store the response. */
    reveal: write<{ readonly ref: string; readonly by: Party }, ExactRequest>(),
    approve: write<AnswerApproval, Settled>(),
    deny: write<AnswerApproval, Settled>(),
    /** Takes back an approval that was given and not redeemed, or the question for one. */
    withdraw: write<Settle, Settled>(),
    /** The actor's own: what became of the policy directory is recorded, and then in force. */
    notePolicy: write<void, true>(),
    ...mandateCalls,
  },
);
