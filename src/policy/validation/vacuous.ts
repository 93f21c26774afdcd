/**
 * Finds comparisons that can never match: tags, and entities that no file declares. The policy is
 * still valid, but a forbid that relies on one protects nothing.
 */

import type { PolicyJson, SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import { pathOf } from '../analysis/observations.js';
import { inNamespace, type SchemaType, SchemaTypes } from '../analysis/schema-types.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import { restrictedBy } from '../names/restricted-teams.js';
import { serverTypeOf } from '../request/resource-groups.js';
import { type SourcePolicy, warningAt } from './cedar-source.js';
import { canNeverMatch } from './dead-rules.js';
import type { PolicyIssue } from './issue.js';
import { firstWarnings } from './issue.js';
import { strictnessOf } from './overrides.js';

export const TEAM_ADVICE =
  'to rename the team, change its name in this rule too; to remove it, take it out of the rule';

/**
 * Returns the warnings. `named` has the `entityKey` of each entity in `halos.yaml` and
 * `teams.yaml`.
 */
export function vacuousIssues(
  schema: SchemaJson<string>,
  policies: readonly SourcePolicy[],
  named: ReadonlySet<string>,
): PolicyIssue[] {
  const requests = new Requests(schema);
  const issues: PolicyIssue[] = [];
  for (const policy of policies) {
    const restricts = strictnessOf(policy.json) > 0;
    const comparisons = [...comparisonsOf(policy.json)];
    if (comparisons.includes('tags')) {
      const message = 'entity tags are not supported: use an attribute';
      issues.push(warningAt(policy, 'tags_unknown', message, restricts));
    }
    const unnamed = comparisons.flatMap((one) =>
      one === 'tags'
        ? []
        : one.with.filter((uid) => !requests.canSupply(policy.json, one.value, uid)),
    );
    const missing = new Set(unnamed.map(entityKey).filter((key) => !named.has(key)));
    const never = { entity: (uid: EntityUid) => missing.has(entityKey(uid)), literal: () => false };
    for (const key of missing) {
      const isTeam = key.includes('Team::');
      const file = isTeam ? 'teams.yaml or halos.yaml' : 'halos.yaml';
      const message = `${file} does not declare ${key}, so no entity is in it or has it`;
      const isMistake = isTeam
        ? restricts || restrictedBy(policy.json).map(entityKey).includes(key)
        : restricts && canNeverMatch(policy.json, never);
      const advice = isMistake
        ? `: ${isTeam ? TEAM_ADVICE : 'declare it, or correct the rule'}`
        : '';
      issues.push(warningAt(policy, 'entity_unnamed', message + advice, isMistake));
    }
  }
  return firstWarnings(issues);
}

/** A value that is tested for equality with, or membership in, some entities. */
interface Comparison {
  readonly value: unknown;
  readonly with: readonly EntityUid[];
}

function* comparisonsOf(policy: PolicyJson): Generator<Comparison | 'tags'> {
  for (const party of ['principal', 'resource'] as const) {
    yield { value: { Var: party }, with: [...entitiesIn(policy[party])] };
  }
  for (const { body } of policy.conditions) yield* comparisonsIn(body);
}

interface Operands {
  readonly left?: unknown;
  readonly right?: unknown;
  /** The group in `is … in`. */
  readonly in?: unknown;
}

const COMPARING: readonly string[] = ['in', '==', 'contains', 'containsAny', 'containsAll'];

/**
 * Yields the comparisons in an expression. Cedar's JSON form of an expression is
 * `{ operator: operands }`.
 */
function* comparisonsIn(expression: unknown): Generator<Comparison | 'tags'> {
  if (typeof expression !== 'object' || expression === null) return;
  for (const [operator, operands] of Object.entries(expression)) {
    if (typeof operands !== 'object' || operands === null) continue;
    const { left, right, in: within } = operands as Operands;
    if (operator === 'hasTag' || operator === 'getTag') yield 'tags';
    if (operator === 'is') yield { value: left, with: literalEntities(within) };
    if (COMPARING.includes(operator)) {
      yield { value: left, with: literalEntities(right) };
      yield { value: right, with: literalEntities(left) };
    }
    for (const operand of Object.values(operands)) yield* comparisonsIn(operand);
  }
}

/** The entities in a literal or a set of literals, except actions, which the schema declares. */
function literalEntities(expression: unknown): EntityUid[] {
  const { Value: value, Set: members } = (expression ?? {}) as { Value?: unknown; Set?: unknown };
  if (Array.isArray(members)) return members.flatMap(literalEntities);
  return [...entitiesIn(value)].filter(({ type }) => !/(?:^|::)Action$/.test(type));
}

/** Determines which entities a request can supply without a declaration in `halos.yaml`. */
class Requests {
  private readonly types: SchemaTypes;
  private readonly shapes = new Map<string, SchemaType>();
  private readonly parties = { principal: new Set<string>(), resource: new Set<string>() };
  private readonly contexts: SchemaType[] = [];

  constructor(schema: SchemaJson<string>) {
    this.types = new SchemaTypes(schema);
    for (const [namespace, { entityTypes, actions }] of Object.entries(schema)) {
      for (const [name, type] of Object.entries(entityTypes)) {
        if ('shape' in type)
          this.shapes.set(inNamespace(namespace, name), type.shape as SchemaType);
      }
      for (const { appliesTo } of Object.values(actions)) {
        for (const type of appliesTo?.principalTypes ?? []) this.parties.principal.add(type);
        for (const type of appliesTo?.resourceTypes ?? []) this.parties.resource.add(type);
        if (appliesTo?.context !== undefined) this.contexts.push(appliesTo.context as SchemaType);
      }
    }
  }

  /** Whether a request can have that entity as the value of an expression. */
  canSupply(policy: PolicyJson, expression: unknown, { type }: EntityUid): boolean {
    if (literalEntities(expression).length > 0) return false;
    const [root, ...names] = pathOf(expression) ?? [];
    if (root !== 'principal' && root !== 'resource' && root !== 'context') return true;
    const isTool = (one: SchemaType): boolean => serverTypeOf(one.name ?? '') === type;
    if (root === 'resource' && names.length === 0 && this.partyTypes(policy, root).some(isTool)) {
      return true;
    }
    // Callers cannot set a principal's attributes.
    if (root === 'principal' && names.length > 0) return false;
    const values = names.reduce<readonly SchemaType[]>(
      (all, name) => all.flatMap((one) => this.membersOf(one)[name] ?? []),
      root === 'context' ? this.contexts : this.partyTypes(policy, root),
    );
    return values.some((one) => {
      const found = this.types.resolve(one);
      return this.types.resolve(found.element ?? found).name === type;
    });
  }

  private partyTypes(policy: PolicyJson, party: 'principal' | 'resource'): SchemaType[] {
    const constraint = policy[party];
    const names = constraint.op === 'is' ? [constraint.entity_type] : [...this.parties[party]];
    return names.map((name) => ({ type: 'Entity', name }));
  }

  private membersOf(type: SchemaType): Readonly<Record<string, SchemaType>> {
    const found = this.types.resolve(type);
    const shape = found.name === undefined ? found : this.shapes.get(found.name);
    return (shape && this.types.resolve(shape).attributes) ?? {};
  }
}
