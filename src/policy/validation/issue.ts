/** A policy validation issue and its location, for a policy repository's CI and the status page. */

import type { ConfigIssue } from '#runtime/yaml/issue.js';

export const POLICY_ISSUE_CODES = [
  /** A file is missing, empty, unreadable, too large, not UTF-8, or has a name that is not read. */
  'file_invalid',
  /** Not Cedar, or not a Cedar schema. */
  'syntax',
  /** Nested too deeply for the policy engine. */
  'too_deep',
  'schema_violation',
  'entity_type_unknown',
  /** A user name is not canonical, so it matches no request. */
  'user_misspelt',
  /** A permit that constrains neither its principal nor its resource. */
  'permit_unconditional',
  /** An error, because its author relies on a protection that does not exist. */
  'forbid_never_applies',
  'permit_never_applies',
  'approval_on_forbid',
  /** `@approval` with a value other than "required". */
  'approval_unknown',
  /** A typo in `@approval`, which would allow requests without approval. */
  'approval_misspelt',
  /** A typo in `@confirm`, or `@confirm` on a forbid. */
  'confirm_ignored',
  /** A duplicate or malformed `@id`. */
  'id_invalid',
  /** Policy templates are not supported. */
  'template',
  /** `context.caller` must be declared as `{type: String, id: String}`. */
  'caller_shape',
  /** `context.now` must be a `datetime`, and `context.hour` a `Long`. */
  'time_shape',
  'halos_invalid',
  /** A YAML file other than `halos.yaml` is invalid. */
  'settings_invalid',
  /** Entity tags are not supported. */
  'tags_unknown',
  /** A policy compares with an entity that no file declares and no request can supply. */
  'entity_unnamed',
  /** A name or value is spelled in a way that can match no request. */
  'never_matches',
  /** A name matches nothing that Halos knows. Only `halo policy check` reports it. */
  'name_unmatched',
  /** A change removes a team or a budget that a restriction still names. */
  'name_vanished',
  /** `context.agent` resembles its built-in type, but differs from it. */
  'agent_shape',
  /** The schema cannot express teams, or an agent that is in its user. */
  'membership_undeclared',
  /** A forbid names users or teams, but not the agents that act for them. */
  'forbid_misses_agents',
  /** A permit cannot lift a forbid, an approval or a confirmation. */
  'permit_overrides_nothing',
  /** A condition tests for a type or field that the rule's actions never have. */
  'never_true',
  'annotation_unknown',
  /** `requests.yaml` allows an exception to something that is not a restricting rule's `@id`. */
  'exception_unmatched',
  /** A file's name suggests a trial, but its rules are enforced. */
  'trial_enforced',
  /** There is no permit: everything is denied. */
  'nothing_permitted',
] as const;
export type PolicyIssueCode = (typeof POLICY_ISSUE_CODES)[number];

/** Any error rejects the whole policy. */
export type PolicyIssue = ConfigIssue<PolicyIssueCode>;

/** The most mistakes, and the most other warnings, of one check. A foreign policy has thousands. */
const WARNINGS_MAX = 20;

export function firstWarnings(all: readonly PolicyIssue[]): PolicyIssue[] {
  const mistakes = all.filter(({ isMistake }) => isMistake);
  const others = all.filter(({ isMistake }) => !isMistake);
  return [...mistakes.slice(0, WARNINGS_MAX), ...others.slice(0, WARNINGS_MAX)];
}

export function fileIssue(file: string, message: string, line = 1): PolicyIssue {
  return { severity: 'error', code: 'file_invalid', file, line, column: 1, message };
}

export interface PolicyFile {
  readonly name: string;
  readonly text: string;
  /** Why the file is unusable, which rejects the whole policy. */
  readonly fault?: { readonly line: number; readonly message: string };
}

/** Converts a UTF-8 byte offset to a 1-based line and column, counted in characters. */
export function lineAndColumnOf(
  text: string,
  byteOffset: number,
): { line: number; column: number } {
  const before = Buffer.from(text).subarray(0, byteOffset).toString('utf8');
  const lineStart = before.lastIndexOf('\n') + 1;
  const line = before.split('\n').length;
  return { line, column: [...before.slice(lineStart)].length + 1 };
}
