/**
 * The part of the decisions actor's contract for hooks. A coding agent runs its hook before each
 * tool call, on a device or in a CI job, and the hook asks whether the call may run.
 */

import type { JsonObject } from '#audit/format/canonical-json.js';
import type { Party } from '#audit/format/event.js';
import type { LocalResult } from '#coding-agents/hooks/requests.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { Run } from '#identity/job.js';
import type { HookSettings } from '#policy/files/halos-file.js';
import type { CanonicalRequest } from '#policy/request/request.js';
import { read, write } from '#runtime/actors/contract.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { ApprovalCaller } from '../callers.js';

/** One conversation of a client on a device. */
export interface DeviceSession {
  readonly device: string;
  readonly user: string;
  readonly agent: string;
  readonly session: string;
}

/** One conversation of a client in a job. `agent` is the workload's, not the client's name. */
export interface JobSession {
  readonly workload: string;
  readonly agent: string;
  readonly session: string;
}

export type HookSession = DeviceSession | JobSession;

/** An action that could lose a hidden secret. */
export interface SecretRisk {
  readonly kind: 'rewrite' | 'deletion' | 'openShell';
  readonly request: CanonicalRequest;
  /** The request to show the file to the model. Set if only the file's name suggests a secret. */
  readonly read?: CanonicalRequest;
}

/** A tool call that a hook reports, as one request per action. The strictest result applies. */
interface ToolCall {
  /** Of the call's ID and its whole request, which the attempts of one call share. */
  readonly digest?: string | undefined;
  readonly tool: string;
  /** The program that ran another agent's hook, such as `cursor`. */
  readonly sender?: string | undefined;
  readonly directory: string;
  readonly repository?: string | undefined;
  readonly requests: readonly CanonicalRequest[];
  /** The call goes on to a gateway, so only the rules about SQL apply to its one request. */
  readonly goesToGateway?: true;
  /** IDs of the mandates that may cover it. Supplied on a retry, after `MissingInputs` asked. */
  readonly mandates?: readonly string[];
  readonly risks?: readonly SecretRisk[];
  /** Whether a secret was hidden from the session. Supplied on a retry too. */
  readonly hasHiddenSecret?: boolean;
}

export interface DeviceCall extends DeviceSession, ToolCall {
  readonly agent: CodingAgent;
  /** Whether the agent's `personal` entry covers the user. */
  readonly isPersonal: boolean;
  /** Whether the client can ask its user. */
  readonly canConfirm: boolean;
}

export interface JobCall extends JobSession, ToolCall {
  readonly run: Run | undefined;
  /** The commit that the job reports as checked out. An approval is bound to it. */
  readonly checkout?: string | undefined;
  /** How much longer the hook would wait for an approver. */
  readonly waitMs?: number | undefined;
}

export type HookCall = DeviceCall | JobCall;

export interface HookOutcome {
  /** The action that determined the result. */
  readonly action: string;
  readonly resource: Party;
  /** The paying team. */
  readonly team: string | undefined;
  /** The client must ask its user before it runs an allowed call. */
  readonly confirm: boolean;
  /** The client cannot ask, so the user may confirm the denied call in the console. */
  readonly isUnconfirmed?: true;
  /** The ref of the denial at which the user confirmed the call. */
  readonly confirmation?: string;
  /** In observe mode: the result that would have applied. */
  readonly observed: LocalResult | null;
  readonly onOutage: HookSettings['onOutage'];
  /** The kill that denied the call. */
  readonly kill?: { readonly kind: string; readonly id: string };
}

/** What the activity log keeps of a hook call, already masked. */
export interface HookActivity {
  /** Its programs and hosts. With `command`, also the targets that its audit record keeps. */
  readonly names: readonly string[];
  /** Only if the audit record has its hash instead. */
  readonly command?: string;
}

export interface VerifyCommand {
  readonly ref: string;
  readonly command: string;
}

/** The calls whose commands are erased from the activity log. Null matches every call. */
export interface Erasure {
  readonly by: Party;
  readonly decision: string | null;
  readonly user: string | null;
  readonly session: string | null;
  readonly reason: string;
}

/** The session has had several successful tool calls within the last `withinMs`. */
export type ToolResults = HookSession & { readonly withinMs: number };

export type MissingHook = HookSession & { readonly atMs: number };

export interface FindMandates {
  readonly agent: Party;
  /** Undefined for a job, to which no user's mandate applies. */
  readonly user: string | undefined;
  readonly resource: Party;
}

/** A denied call, as its user sees it before confirming it. */
export interface CallToConfirm {
  readonly agent: CodingAgent;
  readonly device: string;
  readonly tool: string;
  readonly directory: string;
  readonly repository: string | undefined;
  readonly message: string | undefined;
  readonly arguments: JsonObject;
}

export interface Confirmation extends CallToConfirm {
  /** The call's HMAC. */
  readonly call: string;
  readonly status: 'pending' | 'confirmed' | 'used';
  readonly expiresAtMs: number;
}

export interface OwnRef {
  readonly ref: string;
  readonly user: string;
}

export interface Confirm extends ByAdmin {
  readonly ref: string;
  /** As `confirmation` returned it, so that its document can be locked. */
  readonly call: string;
}

export interface Cancel {
  readonly ref: string;
  readonly caller: ApprovalCaller;
}

export const hookCalls = {
  /** Fails with `confirmation_unknown`, also for another user's call. */
  confirmation: read<OwnRef, Confirmation>(),
  /** Returns the audit record's ref, or null if the call was already confirmed. */
  confirm: write<Confirm, string | null>(),
  /** Who may approve a call of this user. */
  approvers: read<string, readonly string[]>(),
  /** Withdraws the caller's own approval. Returns false if it had already ended. */
  cancel: write<Cancel, boolean>(),
  /** Renews the lease of a job's pending request: see `job-wait.ts`. */
  keepWaiting: write<{ readonly ref: string }, true>(),
  /** Those of the sessions that were flagged for running tools without the hook. */
  flaggedSessions: read<readonly JobSession[], readonly string[]>(),
  /** The policy's settings for hooks, or null if it does not declare `shell:run`. */
  hookSettings: read<void, HookSettings | null>(),
  missingHooks: read<void, readonly MissingHook[]>(),
  /** Whether the agent on this device is flagged for running tools without its hook. */
  lacksHook: read<Pick<DeviceSession, 'device' | 'agent'>, boolean>(),
  /** Notes that a gateway has hidden a secret from the session. */
  noteHiding: write<HookSession, true>(),
  hasHiddenSecret: read<HookSession, boolean>(),
  /** IDs of the active mandates for that agent, user and resource. */
  findMandates: read<FindMandates, readonly string[]>(),
  /** Whether the record's hash is that of the text. Null if it has no such hash. */
  verifyCommand: read<VerifyCommand, boolean | null>(),
  /** Audits an erasure before it is carried out. Returns the record's ref. */
  noteErasure: write<Erasure, string>(),
  /** Notes a hook call that needs no decision. */
  noteHook: write<HookSession, true>(),
  /** Flags the device or workload, and returns true, if no hook call came within `withinMs`. */
  checkHook: read<ToolResults, boolean>(),
  /** Continues a `checkHook` that found no hook call. */
  flagUnlessHooked: write<ToolResults, boolean>(),
};
