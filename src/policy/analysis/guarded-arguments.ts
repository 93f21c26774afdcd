/**
 * Finds the tool arguments whose absence would weaken a policy. An argument of the wrong type is
 * absent to policies, but the tool may still accept it, as in `"force": "true"`.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { needsApproval } from '../validation/security-checks.js';
import { pathOf } from './observations.js';

/**
 * A value that a policy relies on, as a path from `context`. With `isTest`, the policy only tests
 * its presence with `has`.
 */
export interface Guard {
  readonly path: readonly string[];
  readonly isTest: boolean;
}

/**
 * Returns every path that a forbid or an approval policy reads. For other permits a missing
 * argument only grants less, so only reads under a negation count.
 */
export function guardsOf(policy: PolicyJson): Guard[] {
  const restricts = policy.effect === 'forbid' || needsApproval(policy);
  return policy.conditions.flatMap(({ kind, body }) => [
    ...guardsIn(body, restricts || kind === 'unless'),
  ]);
}

/** Whether a guard reads the argument at that path below `context.arguments`. */
export function isGuarded({ path, isTest }: Guard, argument: readonly string[]): boolean {
  const full = ['arguments', ...argument];
  const overlaps = full.every((name, at) => at >= path.length || path[at] === name);
  return overlaps && (!isTest || path.length >= full.length);
}

interface Presence {
  readonly left: unknown;
  readonly attr: string | readonly string[];
}

function* guardsIn(expression: unknown, restricts: boolean): Generator<Guard> {
  if (typeof expression !== 'object' || expression === null) return;
  const { has } = expression as { readonly has?: Presence };
  const [root, ...path] = pathOf(has?.left ?? expression) ?? [];
  if (root !== undefined) {
    if (root !== 'context' || !restricts) return;
    yield { path: path.concat(has?.attr ?? []), isTest: has !== undefined };
    return;
  }
  for (const [operator, operands] of Object.entries(expression)) {
    if (operator === 'Value' || typeof operands !== 'object' || operands === null) continue;
    for (const operand of Object.values(operands)) {
      const isTest = JSON.stringify(operand).includes('"has":');
      // Below any operator but these two, a failed presence test can make the condition true.
      yield* guardsIn(operand, restricts || (isTest && operator !== '&&' && operator !== '||'));
    }
  }
}
