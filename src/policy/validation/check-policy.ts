/**
 * Validates a policy's files (Cedar policies, their schema and YAML files), which are accepted or
 * rejected together. This takes seconds for a large policy, so the result is plain data that can be
 * computed off the decision thread.
 */

import { createHash } from 'node:crypto';
import type { SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import { type ActionFacts, actionFacts } from '../analysis/action-facts.js';
import { canonicalMembers } from '../analysis/entity-paths.js';
import { guardsOf } from '../analysis/guarded-arguments.js';
import { observationsOf, readsArgumentsOrTime } from '../analysis/observations.js';
import { reachOf } from '../analysis/reachability.js';
import { RuleActions } from '../analysis/rule-actions.js';
import { inNamespace } from '../analysis/schema-types.js';
import { indexOf, scopeOf } from '../analysis/scopes.js';
import { type Cedar, CedarCrash, callCedar, newCedar } from '../engine/cedar.js';
import { loadPolicies, type ScopedPolicy, textOf } from '../engine/slices.js';
import { entitiesIn, entityKey } from '../entity-uid.js';
import { agentOwnersOf } from '../files/agent-owners.js';
import {
  checkDeclared,
  declaredTexts,
  withOptionalAttributes,
} from '../files/declared-entities.js';
import {
  HALOS_FILE,
  type HookSettings,
  NO_HALOS_FILE,
  readHalosFile,
} from '../files/halos-file.js';
import { listedUsersFile } from '../files/listed-users-file.js';
import { packPolicy } from '../files/policy-archive.js';
import type { SchemaFacts } from '../files/schema-file.js';
import {
  type CollectedNames,
  readSettings,
  type SettingsByFile,
  type SettingsFile,
} from '../files/settings-file.js';
import { type Teams, teamsFile } from '../files/teams-file.js';
import { listedUsers } from '../names/listed-users.js';
import { policyNames } from '../names/policy-names.js';
import type { PolicyNames } from '../names/references.js';
import { type CedarTeams, cedarTeams } from '../names/restricted-teams.js';
import { isHostType } from '../request/egress.js';
import { MODEL_ACTION } from '../request/gateway-actions.js';
import {
  checkAgainstSchema,
  POLICY_FILE,
  readPolicies,
  SCHEMA_FILE,
  type SourcePolicy,
} from './cedar-source.js';
import { ineffectiveRules, unmatchedExceptions } from './ineffective.js';
import { fileIssue, type PolicyFile, type PolicyIssue } from './issue.js';
import { escapedForbids, schemaIssues, teamEntities, withAgentsInUsers } from './memberships.js';
import type { RequestSpelling } from './request-spelling.js';
import { messageOf, needsApproval, needsConfirmation, securityIssues } from './security-checks.js';
import { spellingIssues } from './spellings.js';
import { vacuousIssues } from './vacuous.js';

export interface CheckedPolicy {
  /** SHA-256 over all files, in hexadecimal; empty where they could not be read. */
  readonly digest: string;
  /** Errors come first, so the first issue explains a rejection. Mistakes follow. */
  readonly issues: readonly PolicyIssue[];
  /** Undefined if any issue is an error. */
  readonly ready: ReadyPolicy | undefined;
}

/** Everything that decisions need, precomputed. */
export interface ReadyPolicy {
  /** All files, compressed by `packPolicy`. */
  readonly packed: string;
  /** From `withOptionalAttributes`. Halos checks required attributes itself. */
  readonly schema: SchemaJson<string>;
  readonly policies: readonly ScopedPolicy[];
  readonly index: ReadonlyMap<string, readonly number[]>;
  /** IDs of the permits that require approval. */
  readonly approvals: ReadonlySet<string>;
  /** IDs of the permits with `@confirm`. */
  readonly confirmations: ReadonlySet<string>;
  /** The text of each `@message`, by policy ID. */
  readonly messages: ReadonlyMap<string, string>;
  readonly hooks: HookSettings;
  readonly actions: ActionFacts;
  readonly approvalTtlMs: number;
  readonly timeZone: string;
  readonly actAsUser: boolean;
  readonly settings: SettingsByFile;
  readonly names: PolicyNames;
  readonly cedarTeams: CedarTeams;
  /** From `declaredTexts`. */
  readonly declared: ReadonlyMap<string, string>;
  /** `entityKey` of each entity that policies, `halos.yaml` or `teams.yaml` name. */
  readonly mentioned: ReadonlySet<string>;
  /** The IDs of the models that permits name, except those for approval or confirmation. */
  readonly models: readonly string[];
}

/**
 * The engine for validations, which is reused until it crashes. It retains nothing between them.
 */
let checking: Cedar | undefined;

/** SHA-256 over names and texts, framed by their lengths. */
export function policyDigest(files: readonly PolicyFile[]): string {
  const hash = createHash('sha256');
  for (const { name, text } of sorted(files)) {
    const bytes = Buffer.from(text);
    hash.update(`${Buffer.byteLength(name)}:${name}${bytes.length}:`).update(bytes);
  }
  return hash.digest('hex');
}

/** Validates the files, and reports as many issues as possible in one pass. */
export function checkPolicy(
  files: readonly PolicyFile[],
  settingsFiles: readonly SettingsFile<unknown>[] = [],
  spelling?: RequestSpelling,
): CheckedPolicy {
  checking ??= newCedar();
  const issues: PolicyIssue[] = [];
  let ready: ReadyPolicy | undefined;
  try {
    ready = readyPolicy(checking, files, settingsFiles, spelling, issues);
  } catch (error) {
    checking = undefined;
    if (!(error instanceof CedarCrash)) throw error;
    issues.push(error.issue);
  }
  const rankOf = (issue: PolicyIssue): number => (isError(issue) ? 0 : issue.isMistake ? 1 : 2);
  const inOrder = issues.toSorted((one, other) => rankOf(one) - rankOf(other));
  return { digest: policyDigest(files), issues: inOrder, ready };
}

/** Returns the rejection of a policy that could not be read or validated. */
export function uncheckedPolicy(message: string): CheckedPolicy {
  return { digest: '', issues: [fileIssue('.', message)], ready: undefined };
}

/** The schema of a directory that has only settings files. */
const NO_SCHEMA: PolicyFile = { name: SCHEMA_FILE, text: '' };

/**
 * Runs every check, and precomputes what decisions need. It parses the files, validates the rules
 * against the schema, checks the declared entities, and then looks for rules that cannot do what
 * they appear to. Undefined if any issue is an error. Throws `CedarCrash`.
 */
function readyPolicy(
  cedar: Cedar,
  files: readonly PolicyFile[],
  settingsFiles: readonly SettingsFile<unknown>[],
  spelling: RequestSpelling | undefined,
  issues: PolicyIssue[],
): ReadyPolicy | undefined {
  for (const { name, fault } of files) {
    if (fault !== undefined) issues.push(fileIssue(name, fault.message, fault.line));
  }
  if (issues.length > 0) return undefined;
  const isSettings = (name: string): boolean => settingsFiles.some((one) => one.name === name);
  const hasOnlySettings = files.length > 0 && files.every(({ name }) => isSettings(name));
  const schema = hasOnlySettings ? NO_SCHEMA : files.find(({ name }) => name === SCHEMA_FILE);
  const cedarFiles = sorted(files.filter(({ name }) => POLICY_FILE.test(name)));
  const halosFile = files.find(({ name }) => name === HALOS_FILE);
  if (schema === undefined) issues.push(fileIssue(SCHEMA_FILE, `${SCHEMA_FILE} is missing`));
  if (cedarFiles.length === 0 && !hasOnlySettings)
    issues.push(fileIssue('*.cedar', 'no policy files found'));
  issues.push(...emptyFiles(files));
  const halos = halosFile === undefined ? NO_HALOS_FILE : readHalosFile(halosFile, issues);
  const inSettings: CollectedNames = { defined: [], references: [], exceptable: [] };
  const settings = readSettings(files, settingsFiles, issues, inSettings);
  const policies = readPolicies(cedar, cedarFiles, issues);
  issues.push(...securityIssues(policies));
  if (schema !== undefined) checkAgainstSchema(cedar, schema, policies, issues);
  if (schema === undefined || issues.some(isError)) return undefined;
  const parsed = cedar.schemaToJsonWithResolvedTypes(schema.text);
  if (parsed.type === 'failure') {
    issues.push(fileIssue(schema.name, parsed.errors[0]?.message ?? 'the schema cannot be parsed'));
    return undefined;
  }
  addHostGroups(parsed.json);
  const actions = actionFacts(parsed.json, schema.name, issues);
  const engineSchema = withOptionalAttributes(parsed.json);
  const entities = halos.entities.map((entity) => {
    const places = actions.inAttributes.get(entity.uid.type);
    return { ...entity, attrs: canonicalMembers(entity.attrs, places) };
  });
  issues.push(...checkDeclared(cedar, engineSchema, entities));
  const teams = (settings[teamsFile.name] as Teams | undefined) ?? teamsFile.absent;
  if (schema !== NO_SCHEMA) issues.push(...schemaIssues(actions, teams, halos.actAsUser));
  // Without that file, no agent can act for a user.
  if ('workloads.yaml' in settings) issues.push(...escapedForbids(parsed.json, policies));
  const named = new Set([...entitiesIn(entities), ...teamEntities(actions, teams)].map(entityKey));
  issues.push(...vacuousIssues(parsed.json, policies, named));
  const ruleActions = new RuleActions(parsed.json, actions);
  issues.push(...spellingIssues(ruleActions, policies, entities, spelling));
  if (issues.some(isError)) return undefined;
  issues.push(...ineffectiveRules(policies, ruleActions, halos.actAsUser));
  issues.push(...unmatchedExceptions(policies, inSettings));
  const scoped = scopedPolicies(cedar, policies);
  const mentioned = [...entitiesIn(policies.map(({ json }) => json))];
  return {
    packed: packPolicy(files),
    schema: withAgentsInUsers(engineSchema, actions),
    policies: scoped,
    index: indexOf(scoped.map(({ scope }) => scope)),
    ...annotationsOf(policies),
    hooks: halos.hooks,
    actions,
    approvalTtlMs: halos.approvalTtlMs,
    timeZone: halos.timeZone,
    actAsUser: halos.actAsUser,
    settings: {
      ...settings,
      ...(halosFile && { [HALOS_FILE]: agentOwnersOf(entities) }),
      [SCHEMA_FILE]: { decidesModels: actions.types.has(MODEL_ACTION) } satisfies SchemaFacts,
      [listedUsersFile.name]: listedUsers(policies, entities, settingsFiles, settings),
    },
    names: policyNames(policies, entities, inSettings),
    cedarTeams: cedarTeams(policies, entities),
    declared: declaredTexts(entities),
    mentioned: new Set([...named, ...mentioned.map(entityKey)]),
    models: permittedModels(policies),
  };
}

function permittedModels(policies: readonly SourcePolicy[]): string[] {
  const permits = policies
    .map(({ json }) => json)
    .filter((json) => json.effect === 'permit' && !needsApproval(json) && !needsConfirmation(json));
  const entities = [...entitiesIn(permits)];
  return [...new Set(entities.filter(({ type }) => /(^|::)Model$/.test(type)).map(({ id }) => id))];
}

function annotationsOf(
  policies: readonly SourcePolicy[],
): Pick<ReadyPolicy, 'approvals' | 'confirmations' | 'messages'> {
  const idsOf = (has: typeof needsApproval): Set<string> =>
    new Set(policies.filter(({ json }) => has(json)).map(({ id }) => id));
  const messages = policies.map(({ id, json }) => [id, messageOf(json)] as const);
  return {
    approvals: idsOf(needsApproval),
    confirmations: idsOf(needsConfirmation),
    messages: new Map(messages.filter(([, text]) => text !== '')),
  };
}

/**
 * Analyzes each policy for slicing. Also loads the policies as a decision would, so that any crash
 * happens in the validating engine. Throws `CedarCrash`.
 */
function scopedPolicies(cedar: Cedar, policies: readonly SourcePolicy[]): ScopedPolicy[] {
  const scoped = policies.map(({ id, text, json }) => {
    const observed = observationsOf(json);
    return {
      id,
      text,
      scope: scopeOf(json),
      observed,
      reach: reachOf(json),
      guards: guardsOf(json),
      isVariable: readsArgumentsOrTime(json),
      isPermit: json.effect === 'permit',
    };
  });
  callCedar(
    () => ({ file: '*.cedar', line: 1, column: 1 }),
    () => {
      loadPolicies(cedar, 'checked', textOf(scoped));
      loadPolicies(cedar, 'checked', '');
    },
  );
  return scoped;
}

/**
 * Makes each host type a member of itself, so that a host can be `in` a pattern such as
 * `*.example.com` without the schema declaring that.
 */
function addHostGroups(schema: SchemaJson<string>): void {
  for (const [namespace, { entityTypes }] of Object.entries(schema)) {
    for (const [name, type] of Object.entries(entityTypes)) {
      if (!isHostType(name) || 'enum' in type) continue;
      type.memberOfTypes = [...(type.memberOfTypes ?? []), inNamespace(namespace, name)];
    }
  }
}

/**
 * Rejects empty files. A file is briefly empty while it is rewritten. Accepting it would drop its
 * forbids.
 */
function emptyFiles(files: readonly PolicyFile[]): PolicyIssue[] {
  const empty = files.filter(({ text }) => text.trim() === '');
  return empty.map(({ name }) => fileIssue(name, 'the file is empty: delete it or add content'));
}

function isError({ severity }: PolicyIssue): boolean {
  return severity === 'error';
}

function sorted(files: readonly PolicyFile[]): PolicyFile[] {
  return [...files].sort((one, other) => (one.name < other.name ? -1 : 1));
}
