/**
 * Measures the nesting depth of a policy's conditions, which otherwise shows only at evaluation.
 * The engine uses stack for each nested operator, so it parses chains that later crash it. It also
 * evaluates the left operand of `is … in` twice, and that of `has a.b` once per name, so nesting
 * these doubles its work.
 */

import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { isRecord } from '../../runtime/is-record.js';

/**
 * Expressions within each other, a chain `a || b || c` being three deep. Evaluation on a worker
 * thread, as a server does it, ends at 287 where all are calls of extension functions, and at 364
 * for all other operators; on a main thread, as `halo check --data-dir` does it, at 98 and 104.
 * There a text with so many brackets can be read up to 71, and is so judged alike everywhere.
 */
export const CONDITION_DEPTH_MAX = 64;

/** Operators of one policy that are evaluated again: 2 ms for each decision that it applies to. */
export const REPEATED_MAX = 1_000;

/** Whether evaluating the policy could take more of the stack than there is, or very long. */
export function isTooDeep({ conditions }: PolicyJson): boolean {
  // The engine makes one chain of `&&` of them all.
  const left = CONDITION_DEPTH_MAX - Math.max(0, conditions.length - 1);
  return (
    conditions.some(({ body }) => isDeeper(body, left)) ||
    conditions.reduce((sum, { body }) => sum + repeatedIn(body, 1), 0) > REPEATED_MAX
  );
}

/** The engine writes an expression as `{ operator: operands }`. */
function isDeeper(expression: object, depthMax: number): boolean {
  if (depthMax <= 0) return true;
  const [[operator, operands] = ['', '']] = Object.entries(expression);
  if (operator === 'Value' || typeof operands !== 'object' || operands === null) return false;
  // Names, and the pattern of `like`, are no expressions.
  return Object.values(operands).some(
    (operand) =>
      typeof operand === 'object' &&
      operand !== null &&
      !Array.isArray(operand) &&
      isDeeper(operand, depthMax - 1),
  );
}

/** Of an expression that is evaluated `times` times. */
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
