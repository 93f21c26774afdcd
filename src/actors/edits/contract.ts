import type { Infer } from 'superstruct';
import type { Info } from '#http/schema/info.js';
import type { SettingsByFile } from '#policy/files/settings-file.js';
import { actor, read, task, write } from '#runtime/actors/contract.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { budgetChange, policyChange, policyEdit, roleChange, teamChange } from './schemas.js';

export type PolicyChange = Infer<typeof policyChange>;
export type TeamChange = Infer<typeof teamChange>;
export type RoleChange = Infer<typeof roleChange>;
export type BudgetChange = Infer<typeof budgetChange>;
export type PolicyEdit = Info<typeof policyEdit>;

/** A change, bound to the versions on which it was checked. */
export interface CheckedChange {
  readonly change: PolicyChange;
  readonly file: string;
  readonly summary: string;
  /** Digests of the file's text. */
  readonly before: string;
  readonly after: string;
  /** The digest of the whole directory before the change. */
  readonly policy: string;
}

/** What the policy's files alone say about a change. */
export interface EditPlan {
  readonly checked: CheckedChange;
  readonly text: string;
  readonly diff: string;
  /** Any of these blocks the change. */
  readonly errors: readonly string[];
  readonly notes: readonly string[];
  /** `after` is undefined if the policy would be invalid. */
  readonly settings: {
    readonly before: SettingsByFile;
    readonly after: SettingsByFile | undefined;
  };
}

export interface EditMethod {
  readonly method: PolicyEdit['method'];
  readonly whyManual?: string;
}

export interface RequestEdit extends ByAdmin {
  readonly id: string;
  readonly checked: CheckedChange;
  readonly method: Exclude<PolicyEdit['method'], 'manual'>;
  readonly reason: string;
}

export interface EndEdit {
  readonly id: string;
  /** Why it was abandoned. Undefined: it was applied. */
  readonly failure?: string | undefined;
}

/** Checking or loading the largest policy takes several seconds. */
export const EDIT_DEADLINE_MS = 60_000;
const slow = { timeoutMs: EDIT_DEADLINE_MS };

export const edits = actor(
  'edits',
  { threadIndex: 3 },
  {
    /** Code: `policy_edit_rejected`, if the file cannot take the change at all. */
    plan: read<PolicyChange, EditPlan & EditMethod>(slow),
    /** Pending edits, and those that ended within a week, newest first. */
    list: read<void, readonly PolicyEdit[]>(),
    exists: read<string, boolean>(),
    /** Records the request, and queues its pull request. */
    request: write<RequestEdit, void>({ replaysItself: true }),
    /** Idempotent. Writes a requested edit's file, and waits until that is in effect. */
    complete: task<string, PolicyEdit & { readonly inEffect: boolean }>(slow),
    /** Internal. Does nothing unless the edit is pending. */
    end: write<EndEdit, void>(),
  },
);
