/**
 * Statically evaluates a policy's conditions where possible, so that `principal == principal` is
 * treated as `true`. Validation uses this to find a permit that constrains nothing, and a rule that
 * can never apply.
 */

import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { isRecord } from '#runtime/json.js';

/**
 * When a policy's conditions hold. With `parties`, that depends on the principal or resource, and
 * with `others` only on other values.
 */
export type Conditions = 'always' | 'never' | 'parties' | 'others';

export function conditionsOf({ conditions }: PolicyJson): Conditions {
  const folding = new Folding();
  let all = ALWAYS;
  for (const { kind, body } of conditions) {
    const one = folding.numberOf(body);
    all = folding.and(all, kind === 'when' ? one : -one);
  }
  if (all === ALWAYS) return 'always';
  if (all === -ALWAYS) return 'never';
  return folding.readsParties(all) ? 'parties' : 'others';
}

/** The value number of `true`. Negating an expression negates its value number. */
const ALWAYS = 1;
const PARTIES: readonly unknown[] = ['principal', 'resource'];

/**
 * Value numbering with constant folding: identical expressions get the same number, and constant
 * ones get the number of their value. `true` is 1, and `!x` is the negative of x's number. So `a &&
 * !a` is recognized as false by comparing two numbers.
 */
class Folding {
  private readonly numbers = new Map<string, number>();
  private readonly partyReaders = new Set<number>();
  private readonly literals = new Set<number>();
  /** The members of set literals. */
  private readonly members = new Map<number, readonly number[]>();

  readsParties(number: number): boolean {
    return this.partyReaders.has(Math.abs(number));
  }

  and(left: number, right: number): number {
    if (left === -ALWAYS || right === -ALWAYS || left === -right) return -ALWAYS;
    if (left === ALWAYS || left === right) return right;
    return right === ALWAYS ? left : this.intern('&&', [left, right]);
  }

  numberOf(expression: unknown): number {
    const [[operator, operands] = ['', '']] = Object.entries(expression as object);
    if (operator === 'Value') return this.literal(operands);
    if (operator === 'Var') return this.variable(operands);
    const parts = Object.fromEntries(
      Object.entries(operands as object).map(([name, operand]) => [name, this.operand(operand)]),
    );
    const constant = this.constant(operator, parts);
    if (constant !== undefined) return constant;
    const number = this.intern(`${operator} ${Object.keys(parts).join()}`, Object.values(parts));
    if (operator === 'Set') this.members.set(number, Object.values(parts));
    return number;
  }

  /**
   * Returns the value number if the operator simplifies with these operands, and otherwise
   * undefined.
   */
  private constant(operator: string, parts: Readonly<Record<string, number>>): number | undefined {
    const { left = 0, right = 0, arg = 0, pattern = 0 } = parts;
    const { if: condition = 0, then: yes = 0, else: no = 0 } = parts;
    const areDifferent = left !== right && this.literals.has(left) && this.literals.has(right);
    switch (operator) {
      case '!':
        return -arg;
      case '&&':
        return this.and(left, right);
      case '||':
        return -this.and(-left, -right);
      case 'if-then-else':
        if (yes === no) return yes;
        return -this.and(-this.and(condition, yes), -this.and(-condition, no));
      case '==':
        return left === right ? ALWAYS : areDifferent ? -ALWAYS : undefined;
      case '!=':
        return -(this.constant('==', parts) ?? this.intern('== left,right', [left, right]));
      case 'in':
        return left === right || this.members.get(right)?.includes(left) ? ALWAYS : undefined;
      case 'contains':
        return this.members.get(left)?.includes(right) ? ALWAYS : undefined;
      case 'like':
        return pattern === this.intern('["Wildcard"]', []) ? ALWAYS : undefined;
      case '<':
      case '>':
        return left === right ? -ALWAYS : undefined;
      case '<=':
      case '>=':
      case 'containsAll':
        return left === right ? ALWAYS : undefined;
      default:
        return undefined;
    }
  }

  /** An expression, or a name or a pattern that belongs to the operator. */
  private operand(operand: unknown): number {
    return isRecord(operand) ? this.numberOf(operand) : this.intern(JSON.stringify(operand), []);
  }

  private literal(value: unknown): number {
    if (typeof value === 'boolean') return value ? ALWAYS : -ALWAYS;
    const number = this.intern(`Value ${JSON.stringify(value)}`, []);
    this.literals.add(number);
    return number;
  }

  private variable(name: unknown): number {
    const number = this.intern(`Var ${String(name)}`, []);
    if (PARTIES.includes(name)) this.partyReaders.add(number);
    return number;
  }

  /**
   * Returns the number of this operator with these operands, and assigns a new one on first use.
   */
  private intern(kind: string, parts: readonly number[]): number {
    const name = `${kind} ${parts.join()}`;
    const known = this.numbers.get(name);
    if (known !== undefined) return known;
    const number = ALWAYS + 1 + this.numbers.size;
    this.numbers.set(name, number);
    if (parts.some((part) => this.readsParties(part))) this.partyReaders.add(number);
    return number;
  }
}
