/** A policy validation issue and its location, for a policy repository's CI and the status page. */

/** Names of what can be wrong. */
export const POLICY_ISSUE_CODES = [
  /** A file is missing, empty, unreadable, too large, not UTF-8, or has a name that is not read. */
  'file_invalid',
  /** Not Cedar, or not a Cedar schema. */
  'syntax',
  /** More within each other than the policy engine can follow. */
  'too_deep',
  /** The policy does not fit the schema. */
  'schema_violation',
  /** It names an entity type that the schema does not know. */
  'entity_type_unknown',
  /** It compares with a user whose name is not canonical: no request ever has it. */
  'user_misspelt',
  /** A permit that constrains neither its principal nor its resource. */
  'permit_unconditional',
  /** A forbid that can never apply: whoever wrote it believes in a protection that is none. */
  'forbid_never_applies',
  /** A permit that can never apply. */
  'permit_never_applies',
  /** `@approval` on a forbid, which nobody can approve. */
  'approval_on_forbid',
  /** `@approval` with something else than "required". */
  'approval_unknown',
  /** A slip in `@approval`, which would let everything through. */
  'approval_misspelt',
  /** Two policies with one `@id`, or an id that cannot be shown. */
  'id_invalid',
  /** A template: nothing here links it. */
  'template',
  /** `context.caller` is the server's: to be declared as `{type: String, id: String}`. */
  'caller_shape',
  /** `context.now` and `context.hour` are the server's: a `datetime` and a `Long`. */
  'time_shape',
  /** `halos.yaml` says something that it must not. */
  'halos_invalid',
  /** Another YAML file of the directory says something that it must not. */
  'settings_invalid',
  /** It looks at tags, which nothing has here. */
  'tags_unknown',
  /** It compares with an entity that neither `halos.yaml` nor a request can name. */
  'entity_unnamed',
  /** A name or value is spelled in a way that no request has. */
  'never_matches',
  /** `context.agent` resembles its built-in type, but differs from it. */
  'agent_shape',
  /** The schema cannot express teams, or an agent that is in its user. */
  'membership_undeclared',
  /** A forbid names users or teams, but not the agents that act for them. */
  'forbid_misses_agents',
  /** There is no permit: everything is denied. */
  'nothing_permitted',
] as const;
export type PolicyIssueCode = (typeof POLICY_ISSUE_CODES)[number];

/** One finding. Lines and columns count from 1; both 1 where the whole file is meant. */
export interface PolicyIssue {
  /** Any error refuses the policy; a warning does not. */
  readonly severity: 'error' | 'warning';
  readonly code: PolicyIssueCode;
  readonly file: string;
  readonly line: number;
  readonly column: number;
  readonly message: string;
}

/** A file that is not what it must be, as a whole. */
export function fileIssue(file: string, message: string, line = 1): PolicyIssue {
  return { severity: 'error', code: 'file_invalid', file, line, column: 1, message };
}

/** A file of a policy, as it was read. */
export interface PolicyFile {
  readonly name: string;
  readonly text: string;
  /** Why it cannot be a part of the policy, which then is refused. */
  readonly fault?: { readonly line: number; readonly message: string };
}

/** Where a byte of a UTF-8 text is, as editors count: from 1, columns in characters. */
export function lineAndColumnOf(
  text: string,
  byteOffset: number,
): { line: number; column: number } {
  const before = Buffer.from(text).subarray(0, byteOffset).toString('utf8');
  const lineStart = before.lastIndexOf('\n') + 1;
  const line = before.split('\n').length;
  return { line, column: [...before.slice(lineStart)].length + 1 };
}
