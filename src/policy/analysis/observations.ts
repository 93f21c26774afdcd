/**
 * Determines which request values a policy's conditions read. Requests that differ only in other
 * values get the same decision: see `../engine/request-classes.ts`.
 *
 * Only a few simple forms count as a partial read of a value: comparing it with a literal or a
 * pattern, looking for literals in it, or testing for its presence.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { fromJson } from '#runtime/json.js';

/**
 * A read of the value at `path`: of the exact value, or only of how it compares with `literal` or
 * `pattern`. For a set, it reads whether `literal` is a member. A path is JSON and starts with
 * `context` or an entity: `["context","amount"]`.
 */
export interface Observation {
  readonly path: string;
  readonly literal?: string | number;
  /** The texts before, between and after the wildcards of a `like`. */
  readonly pattern?: readonly string[];
}

const ORDERS: readonly string[] = ['<', '<=', '>', '>='];

/** Returns the reads in a policy's conditions, without duplicates. */
export function observationsOf({ conditions }: PolicyJson): Observation[] {
  const found = new Map<string, Observation>();
  for (const { body } of conditions) {
    for (const one of observedBy(body)) found.set(JSON.stringify(one), one);
  }
  return [...found.values()];
}

/** Like `observationsOf`, with each literal of a `containsAll`, which reads its whole set. */
export function comparisonsOf(policy: PolicyJson): Observation[] {
  const renamed = JSON.stringify(policy.conditions).replaceAll('"containsAll":', '"containsAny":');
  return observationsOf({ ...policy, conditions: fromJson(renamed) });
}

/** Whether the policy may decide two calls of one caller to one resource differently. */
export function readsArgumentsOrTime(policy: PolicyJson): boolean {
  const readsWholeContext = observationsOf(policy).some(({ path }) => path === '["context"]');
  const text = JSON.stringify(policy.conditions);
  return readsWholeContext || /"attr":\[?"(?:arguments|now|hour)"/.test(text);
}

/**
 * Yields the reads in an expression. Cedar's JSON form of an expression is
 * `{ operator: operands }`.
 */
function* observedBy(expression: unknown): Generator<Observation> {
  if (typeof expression !== 'object' || expression === null) return;
  const path = pathOf(expression);
  if (path !== undefined) {
    yield { path: JSON.stringify(path) };
    return;
  }
  for (const [operator, operands] of Object.entries(expression)) {
    if (typeof operands !== 'object' || operands === null) continue;
    const plain = plainlyObservedBy(operator, operands as Operands);
    if (plain !== undefined) yield* plain;
    else for (const operand of Object.values(operands)) yield* observedBy(operand);
  }
}

interface Operands {
  readonly left?: unknown;
  readonly right?: unknown;
  readonly pattern?: readonly ('Wildcard' | { readonly Literal: string })[];
}

/**
 * Returns the partial reads of an expression, or undefined unless it is one of the simple forms.
 */
function plainlyObservedBy(operator: string, operands: Operands): Observation[] | undefined {
  const { left, right, pattern = [] } = operands;
  if (operator === 'has') return pathOf(left) === undefined ? undefined : [];
  if (operator === 'like') return matchedWith(left, pattern);
  if (operator === 'contains') {
    return comparedWith(right, literalsIn(left)) ?? comparedWith(left, literalsIn([right]));
  }
  if (operator === 'containsAny') {
    return comparedWith(right, literalsIn(left)) ?? comparedWith(left, literalsIn(right));
  }
  const isOrder = ORDERS.includes(operator);
  if (!isOrder && operator !== '==' && operator !== '!=') return undefined;
  return comparedWith(left, literalsIn([right])) ?? comparedWith(right, literalsIn([left]));
}

function comparedWith(
  value: unknown,
  literals: readonly (string | number)[] | undefined,
): Observation[] | undefined {
  const path = pathOf(value);
  if (path === undefined || literals === undefined) return undefined;
  return literals.map((literal) => ({ path: JSON.stringify(path), literal }));
}

function matchedWith(
  value: unknown,
  elements: NonNullable<Operands['pattern']>,
): Observation[] | undefined {
  const path = pathOf(value);
  if (path === undefined) return undefined;
  const pattern = [''];
  for (const element of elements) {
    pattern.push(element === 'Wildcard' ? '' : pattern.pop() + element.Literal);
  }
  return [{ path: JSON.stringify(path), pattern }];
}

/** Returns the expressions' values, or undefined unless all are string or number literals. */
function literalsIn(expressions: unknown): (string | number)[] | undefined {
  const { Set: members = expressions } = expressions as { readonly Set?: unknown };
  if (!Array.isArray(members)) return undefined;
  const literals = members.map((one: { readonly Value?: unknown }) => one.Value);
  return literals.every((one) => typeof one === 'string' || typeof one === 'number')
    ? literals
    : undefined;
}

interface Access {
  readonly left: unknown;
  readonly attr: string;
}

/** Splits an attribute path such as `context.caller.id`; undefined for other expressions. */
export function pathOf(expression: unknown): string[] | undefined {
  const names: string[] = [];
  let rest = expression as { readonly Var?: string; readonly '.'?: Access };
  for (let access = rest['.']; access !== undefined; access = rest['.']) {
    names.unshift(access.attr);
    rest = access.left as typeof rest;
  }
  return rest.Var === undefined ? undefined : [rest.Var, ...names];
}
