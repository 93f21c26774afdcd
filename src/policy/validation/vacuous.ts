/**
 * Finds comparisons that can never match: tags, and entities that no file declares. The policy is
 * still valid, but a forbid that relies on one protects nothing.
 */
import type { PolicyJson, SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import { pathOf } from '../analysis/observations.js';
import { inNamespace, type SchemaType, SchemaTypes } from '../analysis/schema-types.js';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import { serverTypeOf } from '../request/resource-groups.js';
import { issueAt, type SourcePolicy } from './cedar-source.js';
import type { PolicyIssue } from './issue.js';

/** Told one by one; a policy that was written for other data may have thousands. */
const WARNINGS_MAX = 20;

/** `named`: the `entityKey` of each entity in `halos.yaml`. */
export function vacuousIssues(
  schema: SchemaJson<string>,
  policies: readonly SourcePolicy[],
  named: ReadonlySet<string>,
): PolicyIssue[] {
  const requests = new Requests(schema);
  const issues: PolicyIssue[] = [];
  for (const policy of policies) {
    if (issues.length >= WARNINGS_MAX) break;
    const comparisons = [...comparisonsOf(policy.json)];
    if (comparisons.includes('tags')) {
      const message = 'entity tags are not supported: use an attribute';
      issues.push(issueAt(policy, 'warning', 'tags_unknown', message));
    }
    const unnamed = comparisons.flatMap((one) =>
      one === 'tags' ? [] : one.with.filter((uid) => !requests.canSay(policy.json, one.value, uid)),
    );
    for (const key of new Set(unnamed.map(entityKey))) {
      if (named.has(key)) continue;
      const message = `halos.yaml does not declare ${key}, so no entity is in it or has it`;
      issues.push(issueAt(policy, 'warning', 'entity_unnamed', message));
    }
  }
  return issues.slice(0, WARNINGS_MAX);
}

/** A value that is asked whether it is one of some entities, or in one of them. */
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
  /** Of `is … in`. */
  readonly in?: unknown;
}

const COMPARING: readonly string[] = ['in', '==', 'contains', 'containsAny', 'containsAll'];

/** The engine writes an expression as `{ operator: operands }`. */
function* comparisonsIn(expression: unknown): Generator<Comparison | 'tags'> {
  if (typeof expression !== 'object' || expression === null) return;
  for (const [operator, operands] of Object.entries(expression)) {
    if (typeof operands !== 'object' || operands === null) continue;
    const { left, right, in: within } = operands as Operands;
    if (operator === 'hasTag' || operator === 'getTag') yield 'tags';
    if (operator === 'is') yield { value: left, with: writtenOut(within) };
    if (COMPARING.includes(operator)) {
      yield { value: left, with: writtenOut(right) };
      yield { value: right, with: writtenOut(left) };
    }
    for (const operand of Object.values(operands)) yield* comparisonsIn(operand);
  }
}

/** The entities of a literal, or of a set of literals. Actions are the schema's. */
function writtenOut(expression: unknown): EntityUid[] {
  const { Value: value, Set: members } = (expression ?? {}) as { Value?: unknown; Set?: unknown };
  if (Array.isArray(members)) return members.flatMap(writtenOut);
  return [...entitiesIn(value)].filter(({ type }) => !/(?:^|::)Action$/.test(type));
}

/** What requests can name, beside what is declared. */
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
  canSay(policy: PolicyJson, expression: unknown, { type }: EntityUid): boolean {
    if (writtenOut(expression).length > 0) return false;
    const [root, ...names] = pathOf(expression) ?? [];
    if (root !== 'principal' && root !== 'resource' && root !== 'context') return true;
    const isTool = (one: SchemaType): boolean => serverTypeOf(one.name ?? '') === type;
    if (root === 'resource' && names.length === 0 && this.partyTypes(policy, root).some(isTool)) {
      return true;
    }
    // Callers say nothing of principals.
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
