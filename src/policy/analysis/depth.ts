/**
 * Measures the nesting depth of a policy's conditions, which otherwise shows only at evaluation.
 * The engine uses stack for each nested operator, so it parses chains that later crash it. It also
 * evaluates the left operand of `is … in` twice, and that of `has a.b` once per name, so nesting
 * these doubles its work.
 */

import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { isRecord } from '#runtime/json.js';

/**
 * Maximum nesting; `a || b || c` is three deep. On a worker thread, as in the server, evaluation
 * overflows at 287 extension function calls or 364 other operators. On a main thread, as in `halo
 * check --data-dir`, it overflows at 98 or 104, and parsing at 71 brackets. This limit is below all
 * of those, so the result is the same everywhere.
 */
export const CONDITION_DEPTH_MAX = 64;

/** Limit on repeated operator evaluations in one policy: about 2 ms per decision. */
const REPEATED_MAX = 1_000;

/** Whether evaluating the policy could overflow the stack or take very long. */
export function isTooDeep({ conditions }: PolicyJson): boolean {
  // The engine joins all conditions into one `&&` chain.
  const left = CONDITION_DEPTH_MAX - Math.max(0, conditions.length - 1);
  return (
    conditions.some(({ body }) => isDeeper(body, left)) ||
    conditions.reduce((sum, { body }) => sum + repeatedIn(body, 1), 0) > REPEATED_MAX
  );
}

/**
 * Whether an expression nests more than `depthMax` levels. Cedar's JSON form of an expression is
 * `{ operator: operands }`.
 */
function isDeeper(expression: object, depthMax: number): boolean {
  if (depthMax <= 0) return true;
  const [[operator, operands] = ['', '']] = Object.entries(expression);
  if (operator === 'Value' || typeof operands !== 'object' || operands === null) return false;
  // Names and `like` patterns are not expressions.
  return Object.values(operands).some(
    (operand) =>
      typeof operand === 'object' &&
      operand !== null &&
      !Array.isArray(operand) &&
      isDeeper(operand, depthMax - 1),
  );
}

/** Counts the repeated evaluations in an expression that is itself evaluated `times` times. */
function repeatedIn(expression: object, times: number): number {
  const [[operator, operands] = ['', '']] = Object.entries(expression);
  if (operator === 'Value' || typeof operands !== 'object' || operands === null) return times - 1;
  const { attr, in: within } = operands as { readonly attr?: unknown; readonly in?: unknown };
  const ofLeft = Array.isArray(attr) ? attr.length : operator === 'is' && within ? 2 : 1;
  return Object.entries(operands).reduce((sum, [name, operand]) => {
    if (!isRecord(operand)) return sum;
    return sum + repeatedIn(operand, name === 'left' ? times * ofLeft : times);
  }, times - 1);
}
