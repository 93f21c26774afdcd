/**
 * Determines which requests a policy can apply to from its scope: `principal`, `action` and
 * `resource`, before the conditions. Scopes and requests are both encoded as marks, such as
 * `principal in Team::"sre"`, so that matching only compares strings.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { type EntityUid, entityKey } from '../entity-uid.js';

/**
 * A policy applies only to requests that have at least one mark from each list. For other requests
 * it cannot permit, forbid or fail.
 */
export type Scope = readonly (readonly string[])[];

type Party = 'principal' | 'action' | 'resource';
type Constraint = PolicyJson[Party];

/** The mark that every request has. */
export const ANY = 'any';

/** Encodes a policy's scope. An unrecognized constraint counts as no constraint. */
export function scopeOf({ principal, action, resource }: PolicyJson): Scope {
  const scope = [
    ...marksOf('principal', principal),
    ...marksOf('action', action),
    ...marksOf('resource', resource),
  ];
  return scope.length === 0 ? [[ANY]] : scope;
}

/** Encodes one constraint. `==` is treated as `in`, because an entity is `in` itself. */
function marksOf(party: Party, constraint: Constraint): string[][] {
  if (constraint.op === 'is') {
    const { entity_type: type, in: within } = constraint;
    const isOfType = [`${party} is ${type}`];
    return within === undefined
      ? [isOfType]
      : [isOfType, ...marksOf(party, { op: 'in', ...within })];
  }
  if ('entities' in constraint) {
    return [constraint.entities.map((entity) => within(party, entity))];
  }
  return 'entity' in constraint ? [[within(party, constraint.entity)]] : [];
}

function within(party: Party, entity: EntityUid | { readonly __entity: EntityUid }): string {
  return `${party} in ${entityKey('__entity' in entity ? entity.__entity : entity)}`;
}

/**
 * Returns the types and groups of a request's parties as marks. `parentsOf` looks up an entity's
 * parents by its `entityKey`.
 */
export function marksOfRequest(
  request: Readonly<Record<Party, EntityUid>>,
  parentsOf: (key: string) => readonly EntityUid[],
): Set<string> {
  const marks = new Set([ANY]);
  for (const party of ['principal', 'action', 'resource'] as const) {
    marks.add(`${party} is ${request[party].type}`);
    const next = [request[party]];
    for (let entity = next.pop(); entity !== undefined; entity = next.pop()) {
      const mark = within(party, entity);
      if (marks.has(mark)) continue;
      marks.add(mark);
      next.push(...parentsOf(entityKey(entity)));
    }
  }
  return marks;
}

/** The numbers of the policies that can apply to a request with these marks, in order. */
export function applicablePolicies(
  policies: readonly { readonly scope: Scope }[],
  index: ReadonlyMap<string, readonly number[]>,
  marks: ReadonlySet<string>,
): number[] {
  const numbers = new Set<number>();
  for (const mark of marks) {
    for (const number of index.get(mark) ?? []) {
      const scope = policies[number]?.scope ?? [];
      if (scope.every((some) => some.some((one) => marks.has(one)))) numbers.add(number);
    }
  }
  return [...numbers].sort((one, other) => one - other);
}

/**
 * Maps marks to policy numbers. Each policy is indexed under its most selective list of marks, so
 * that a lookup finds few policies that do not apply.
 */
export function indexOf(scopes: readonly Scope[]): Map<string, number[]> {
  const uses = new Map<string, number>();
  for (const mark of scopes.flat(2)) uses.set(mark, (uses.get(mark) ?? 0) + 1);
  const shared = (marks: readonly string[]): number =>
    marks.reduce((sum, mark) => sum + (uses.get(mark) ?? 0), 0);
  const index = new Map<string, number[]>();
  for (const [number, scope] of scopes.entries()) {
    const rarest = scope.reduce((one, other) => (shared(other) < shared(one) ? other : one));
    for (const mark of rarest) {
      index.getOrInsert(mark, []).push(number);
    }
  }
  return index;
}
