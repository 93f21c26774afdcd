/**
 * Determines which request values a policy's conditions read. Requests that differ only in other
 * values get the same decision: see `../engine/request-classes.ts`.
 *
 * Only a few simple forms count as a partial read of a value: comparing it with a literal, or
 * testing for its presence.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';

/**
 * The value at `path` matters: as it is, or only as far as it equals, precedes or follows
 * `literal`. A path is JSON, and begins with `context` or an entity: `["context","amount"]`.
 */
export interface Observation {
  readonly path: string;
  readonly literal?: string | number;
}

const ORDERS: readonly string[] = ['<', '<=', '>', '>='];

/** Each but once. */
export function observationsOf({ conditions }: PolicyJson): Observation[] {
  const found = new Map<string, Observation>();
  for (const { body } of conditions) {
    for (const one of observedBy(body)) found.set(JSON.stringify(one), one);
  }
  return [...found.values()];
}

/** Whether the policy may decide two calls of one caller to one resource differently. */
export function readsArgumentsOrTime(policy: PolicyJson): boolean {
  const readsWholeContext = observationsOf(policy).some(({ path }) => path === '["context"]');
  const text = JSON.stringify(policy.conditions);
  return readsWholeContext || /"attr":\[?"(?:arguments|now|hour)"/.test(text);
}

/** The engine writes an expression as `{ operator: operands }`. */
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
}

/** Undefined for all but the plain forms. */
function plainlyObservedBy(operator: string, { left, right }: Operands): Observation[] | undefined {
  if (operator === 'has') return pathOf(left) === undefined ? undefined : [];
  if (operator === 'contains') return comparedWith(right, literalsIn(left));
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

/** Undefined unless they are all texts or numbers that are written out. */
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

/** `context.caller.id` as its names; undefined for what is no such path. */
export function pathOf(expression: unknown): string[] | undefined {
  const names: string[] = [];
  let rest = expression as { readonly Var?: string; readonly '.'?: Access };
  for (let access = rest['.']; access !== undefined; access = rest['.']) {
    names.unshift(access.attr);
    rest = access.left as typeof rest;
  }
  return rest.Var === undefined ? undefined : [rest.Var, ...names];
}
