/**
 * Finds names and values that are spelled differently than requests spell them. They are warnings,
 * so that a policy that an earlier release accepted still loads.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { fromJson } from '#runtime/json.js';
import type { ActionFacts } from '../analysis/action-facts.js';
import { observationsOf } from '../analysis/observations.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import { type DeclaredEntity, HALOS_FILE } from '../files/halos-file.js';
import { isHostType } from '../request/egress.js';
import { canonicalHostPattern, serverTypeOf } from '../request/resource-groups.js';
import { canonicalUser } from '../request/user-name.js';
import { issueAt, type SourcePolicy } from './cedar-source.js';
import type { PolicyIssue } from './issue.js';

const WARNINGS_MAX = 20;
const POSTURES = ['compliant', 'noncompliant', 'unknown'];
const CALLER_TYPES = ['gateway', 'device', 'admin', 'user'];

export function spellingIssues(
  actions: ActionFacts,
  policies: readonly SourcePolicy[],
  entities: readonly DeclaredEntity[],
): PolicyIssue[] {
  const issues: PolicyIssue[] = [];
  for (const policy of policies) {
    if (issues.length >= WARNINGS_MAX) break;
    const { json } = policy;
    const messages = [
      ...entityMistakes(actions, json),
      ...valueMistakes(actions, json),
      ...targetMistakes(json.conditions),
    ];
    for (const message of new Set(messages)) {
      issues.push(issueAt(policy, 'warning', 'never_matches', message));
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
  return issues.slice(0, WARNINGS_MAX);
}

function* entityMistakes(actions: ActionFacts, policy: PolicyJson): Generator<string> {
  const groups = new Set([...groupsIn(policy)].map(entityKey));
  for (const uid of entitiesIn(policy)) {
    const key = entityKey(uid);
    if (isHostType(uid.type)) {
      const isGroup = uid.id.startsWith('*') || !/:\d+$/.test(uid.id);
      const mistake = hostMistake(uid);
      if (mistake !== undefined) yield mistake;
      else if (isGroup && !groups.has(key)) {
        yield `a gateway names a host with its port: write \`resource in ${key}\` for a group`;
      }
    } else if (uid.id.includes('*')) {
      const advice = serverTypeOf(uid.type) ? '; use `resource in Mcp_Server::"NAME"`' : '';
      yield `* is not a wildcard in ${key}${advice}`;
    } else if (groups.has(key)) {
      for (const [type, ancestors] of actions.ancestorTypes) {
        if (serverTypeOf(type) !== uid.type || ancestors.has(uid.type)) continue;
        yield `${key} covers its tools only if the schema declares \`${type} in [${uid.type}]\``;
      }
    }
  }
}

function hostMistake(uid: EntityUid): string | undefined {
  const pattern = canonicalHostPattern(uid.id);
  if (pattern === uid.id) return undefined;
  const advice = pattern === undefined ? 'HOST, HOST:PORT or *.DOMAIN' : JSON.stringify(pattern);
  return `${entityKey(uid)} matches no host that a gateway names: write ${advice}`;
}

/** The entities on the right of an `in`, in the scope or in a condition. */
function* groupsIn(part: unknown): Generator<EntityUid> {
  if (typeof part !== 'object' || part === null) return;
  const { op, in: within } = part as { op?: unknown; in?: { right?: unknown } };
  if (op === 'in') yield* entitiesIn(part);
  if (within !== undefined) yield* entitiesIn(within?.right ?? within);
  for (const member of Object.values(part)) yield* groupsIn(member);
}

/** Strings that are compared with a value that the server supplies. */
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

/** Names with capitals that a rule looks for in the hook's `targets` or `destinations`. */
function* targetMistakes(part: unknown): Generator<string> {
  if (typeof part !== 'object' || part === null) return;
  const { left, right } = part as {
    left?: { '.'?: { left: { Var?: string }; attr: string } };
    right?: { Value?: unknown; Set?: { Value?: unknown }[] };
  };
  const { left: owner, attr } = left?.['.'] ?? {};
  if (owner?.Var === 'context' && (attr === 'targets' || attr === 'destinations')) {
    // `contains` has one literal on its right, and `containsAny` and `containsAll` have a set.
    const literals = right?.Set?.map(({ Value }) => Value) ?? [right?.Value];
    for (const name of literals) {
      if (typeof name !== 'string' || name.includes('=') || name === name.toLowerCase()) continue;
      yield `a hook’s context.${attr} never has ${JSON.stringify(name)}: write it in lower case`;
    }
  }
  for (const member of Object.values(part)) yield* targetMistakes(member);
}
