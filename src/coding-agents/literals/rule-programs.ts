/**
 * Finds the programs that a rule applies to, as far as its form shows that. The checks of a rule's
 * literals use them to build sample commands.
 */
import { observationsOf } from '#policy/analysis/observations.js';
import { entitiesIn } from '#policy/entity-uid.js';
import type { LiteralUse } from '#policy/validation/request-spelling.js';
import { RESOURCE_TYPES } from '../hooks/actions.js';

type Rule = LiteralUse['rule'];

interface Operands {
  readonly left?: Expression;
  readonly right?: Expression;
}

/** Cedar's JSON form of an expression is `{ operator: operands }`. */
type Expression = Partial<Record<'&&' | '||' | '==' | 'in' | 'contains', Operands>> & {
  readonly Var?: string;
};

/** Returns the programs of which a call must run one to match the rule. Empty for any program. */
export function requiredPrograms({ resource, conditions }: Rule): string[] {
  const required = conditions.map(({ kind, body }) =>
    kind === 'when' ? requiredBy(body as Expression) : [],
  );
  return [programsIn(resource), ...required].find(({ length }) => length > 0) ?? [];
}

export function testsOnlyArguments(rule: Rule): boolean {
  const isOfArguments = ({ path }: { path: string }): boolean => path === '["context","args"]';
  return programsIn(rule).length === 0 && observationsOf(rule).every(isOfArguments);
}

function requiredBy(expression: Expression = {}): string[] {
  const { '&&': both, '||': either } = expression;
  const { left, right } =
    both ?? either ?? expression['=='] ?? expression.in ?? expression.contains ?? {};
  if (both === undefined && either === undefined) {
    return left?.Var === 'resource' || right?.Var === 'resource' ? programsIn([left, right]) : [];
  }
  const ofLeft = requiredBy(left);
  const ofRight = requiredBy(right);
  if (both !== undefined) return ofLeft.length > 0 ? ofLeft : ofRight;
  return ofLeft.length > 0 && ofRight.length > 0 ? [...ofLeft, ...ofRight] : [];
}

function programsIn(part: unknown): string[] {
  const entities = [...entitiesIn(part)];
  return entities.filter(({ type }) => type === RESOURCE_TYPES['shell:run']).map(({ id }) => id);
}
