/**
 * Finds names and values in a policy that are spelled differently than requests spell them, and so
 * never match, such as a host with `https://` or a user name in upper case. `RequestSpelling` adds
 * the checks for coding agents' commands and paths. The policy still loads, but a restriction that
 * can never match because of one is a mistake.
 */

import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { fromJson } from '#runtime/json.js';
import type { ActionFacts } from '../analysis/action-facts.js';
import type { Observation } from '../analysis/observations.js';
import { comparisonsOf, observationsOf } from '../analysis/observations.js';
import type { RuleAction, RuleActions } from '../analysis/rule-actions.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import { type DeclaredEntity, HALOS_FILE } from '../files/halos-file.js';
import { isEgress, isHostType } from '../request/egress.js';
import { canonicalHostPattern, hostPatternIn, serverTypeOf } from '../request/resource-groups.js';
import { canonicalUser } from '../request/user-name.js';
import { type SourcePolicy, warningAt } from './cedar-source.js';
import { canNeverMatch, type NeverSent } from './dead-rules.js';
import type { PolicyIssue } from './issue.js';
import { firstWarnings } from './issue.js';
import { strictnessOf } from './overrides.js';
import type { ContextLiteral, LiteralUse, RequestSpelling } from './request-spelling.js';

/** The types whose IDs Halos supplies. A caller's own type can have `*` in an ID. */
const BUILT_IN_TYPE = /(?:^|::)(?:Agent|Mcp_Server|Model|Team|Tool|User)$/;
const POSTURES = ['compliant', 'noncompliant', 'unknown'];
const CALLER_TYPES = ['gateway', 'device', 'admin', 'user'];

interface CheckedRule extends Pick<LiteralUse, 'rule' | 'declares'> {
  readonly actions: readonly RuleAction[];
  readonly schema: ActionFacts;
}

export function spellingIssues(
  ruleActions: RuleActions,
  policies: readonly SourcePolicy[],
  entities: readonly DeclaredEntity[],
  spelling: RequestSpelling | undefined,
): PolicyIssue[] {
  const issues: PolicyIssue[] = [];
  const schema = ruleActions.facts;
  const declares = (action: string): boolean => schema.types.has(action);
  const declared = new Set(entities.map(({ uid }) => entityKey(uid)));
  for (const policy of policies) {
    const rule = policy.json;
    const checked = { rule, actions: ruleActions.of(rule), schema, declares };
    const checksContext = spelling !== undefined && !spelling.skipsContextWarnings?.(policy.file);
    const messages = [
      ...entityMistakes(checked, declared, spelling),
      ...valueMistakes(schema, rule),
      ...(checksContext ? contextMistakes(checked, spelling) : []),
    ];
    const isMistake =
      messages.length > 0 &&
      strictnessOf(rule) > 0 &&
      canNeverMatch(rule, neverSent(checked, declared, spelling));
    for (const message of new Set(messages)) {
      issues.push(warningAt(policy, 'never_matches', message, isMistake));
    }
  }
  for (const { uid, place } of entities) {
    const message = isHostType(uid.type) ? hostMistake(uid) : undefined;
    if (message === undefined) continue;
    issues.push({
      severity: 'warning',
      code: 'never_matches',
      file: HALOS_FILE,
      ...place,
      message,
    });
  }
  return firstWarnings(issues);
}

/** The part of the warnings that is certain. The others are guesses at what a rule is for. */
function neverSent(
  checked: CheckedRule,
  declared: ReadonlySet<string>,
  spelling: RequestSpelling | undefined,
): NeverSent {
  const groups = new Set([...groupsIn(checked.rule)].map(entityKey));
  return {
    entity: (uid) => {
      const key = entityKey(uid);
      if (declared.has(key)) return false;
      const use = useOfEntity(checked, uid);
      if (spelling?.neverHasEntity(uid, use)) return true;
      if (isHostType(uid.type)) {
        // The callers of a company's own actions can spell a host in any way.
        const isOfEgress = use.actions.every((action) => isEgress(action, uid.type));
        return isOfEgress && hostWarning(uid, groups.has(key)) !== undefined;
      }
      return uid.id.includes('*') && BUILT_IN_TYPE.test(uid.type);
    },
    literal: (comparison) => {
      const found = contextLiteralOf(checked, comparison);
      return found !== undefined && spelling?.neverHasLiteral(...found) === true;
    },
  };
}

function useOfEntity({ rule, actions, declares }: CheckedRule, { type }: EntityUid): LiteralUse {
  const withType = actions.filter(({ resource }) => resource.some((one) => one === type));
  return { rule, actions: withType.map(({ uid }) => uid.id), declares };
}

/**
 * Yields warnings about a rule's entities. By declaring an entity in `halos.yaml`, an operator
 * vouches that some caller spells it so.
 */
function* entityMistakes(
  checked: CheckedRule,
  declared: ReadonlySet<string>,
  spelling: RequestSpelling | undefined,
): Generator<string> {
  const { rule, schema } = checked;
  const groups = new Set([...groupsIn(rule)].map(entityKey));
  for (const uid of entitiesIn(rule)) {
    const key = entityKey(uid);
    const use = useOfEntity(checked, uid);
    const warning = declared.has(key)
      ? undefined
      : spelling?.entityWarning(uid, groups.has(key), use);
    if (warning !== undefined) yield warning;
    else if (isHostType(uid.type)) {
      const mistake = hostWarning(uid, groups.has(key));
      if (mistake === undefined) continue;
      const more = spelling?.hostAdvice(hostPatternIn(uid.id) ?? uid.id, use);
      yield more === undefined ? mistake : `${mistake}. ${more}`;
    } else if (uid.id.includes('*')) {
      const advice = serverTypeOf(uid.type) ? '; use `resource in Mcp_Server::"NAME"`' : '';
      yield `* is not a wildcard in ${key}${advice}`;
    } else if (groups.has(key)) {
      for (const [type, ancestors] of schema.ancestorTypes) {
        if (serverTypeOf(type) !== uid.type || ancestors.has(uid.type)) continue;
        yield `${key} covers its tools only if the schema declares \`${type} in [${uid.type}]\``;
      }
    }
  }
}

function hostWarning(uid: EntityUid, isGroup: boolean): string | undefined {
  return hostMistake(uid) ?? (isGroup ? undefined : singleHostMistake(uid));
}

function hostMistake(uid: EntityUid): string | undefined {
  const pattern = canonicalHostPattern(uid.id);
  if (pattern === uid.id) return undefined;
  const meant = pattern ?? hostPatternIn(uid.id);
  const advice =
    meant === undefined
      ? 'HOST, HOST:PORT or *.DOMAIN'
      : `\`resource in ${entityKey({ type: uid.type, id: meant })}\``;
  return `${entityKey(uid)} matches no host that a gateway names: write ${advice}`;
}

/** Warns if a rule compares a host with `==`, although it is a pattern or lacks a port. */
function singleHostMistake(uid: EntityUid): string | undefined {
  if (!uid.id.startsWith('*') && /:\d+$/.test(uid.id)) return undefined;
  const condition = `resource in ${entityKey(uid)}`;
  return `a gateway names a host with its port: write \`${condition}\` for a group`;
}

/** The entities on the right of an `in`, in the scope or in a condition. */
function* groupsIn(part: unknown): Generator<EntityUid> {
  if (typeof part !== 'object' || part === null) return;
  const { op, in: within } = part as { op?: unknown; in?: { right?: unknown } };
  if (op === 'in') yield* entitiesIn(part);
  if (within !== undefined) yield* entitiesIn(within?.right ?? within);
  for (const member of Object.values(part)) yield* groupsIn(member);
}

/** Yields warnings about strings that are compared with a value that the server supplies. */
function* valueMistakes(actions: ActionFacts, policy: PolicyJson): Generator<string> {
  for (const { path, literal } of observationsOf(policy)) {
    if (typeof literal !== 'string') continue;
    const name = (fromJson(path) as string[]).join('.');
    const never = `${name} is never ${JSON.stringify(literal)}`;
    if (name === 'context.agent.user' && actions.agentContexts.size > 0) {
      if (canonicalUser(literal) !== literal) yield `${never}: user names are lowercase and NFC`;
    } else if (name === 'context.caller.type' && !CALLER_TYPES.includes(literal)) {
      yield `${never}: it is one of ${CALLER_TYPES.join(', ')}`;
    } else if (name === 'principal.posture' && !POSTURES.includes(literal)) {
      yield `${never} if Halos supplies it: it is one of ${POSTURES.join(', ')}`;
    }
  }
}

/** Yields warnings about strings that are compared with a field of the caller's context. */
function* contextMistakes(checked: CheckedRule, spelling: RequestSpelling): Generator<string> {
  for (const comparison of comparisonsOf(checked.rule)) {
    const found = contextLiteralOf(checked, comparison);
    const warning = found && spelling.contextWarning(...found);
    if (warning !== undefined) yield warning;
  }
}

function contextLiteralOf(
  { rule, actions, schema, declares }: CheckedRule,
  { path, literal, pattern }: Observation,
): [ContextLiteral, LiteralUse] | undefined {
  const [root, field = '', ...members] = fromJson(path) as string[];
  const parts = typeof literal === 'string' ? [literal] : pattern;
  if (root !== 'context' || members.length > 0 || parts === undefined) return undefined;
  const withField = actions
    .filter(({ uid }) => schema.contextNames.get(entityKey(uid))?.includes(field))
    .map(({ uid }) => uid.id);
  return [
    { field, parts, isPattern: pattern !== undefined },
    { rule, actions: withField, declares },
  ];
}
