/**
 * Finds permits that appear to be exemptions. The strictest matching rule decides, so a permit
 * lifts nothing. Rules are compared by their form: one covers another if the other repeats or
 * narrows its scope, and has all of its conditions.
 *
 * A scope is encoded as marks: strings such as `principal in Team::"sre"`
 * (`../analysis/scopes.ts`).
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { PARTIES, type RuleAction, type RuleActions } from '../analysis/rule-actions.js';
import { ANY, applicablePolicies, indexOf, type Scope, scopeOf } from '../analysis/scopes.js';
import { entitiesIn, entityKey } from '../entity-uid.js';
import type { SourcePolicy } from './cedar-source.js';
import { needsApproval, needsConfirmation } from './security-checks.js';

/** The effects of rules, from the weakest to the strictest. */
const EFFECTS = ['permit', 'confirmation', 'approval', 'forbid'] as const;
/** Bounds the search for the rule that a redundant permit was meant to lift. */
const COMPARED_MAX = 200;
const ADVICE = 'add `unless` to that rule, or grant an exception to it';

interface ComparedRule {
  readonly source: SourcePolicy;
  readonly strictness: number;
  /** Also has a mark for each `==` in the scope, and for each condition. */
  readonly scope: Scope;
  readonly actions: readonly RuleAction[];
  /** The entity of each party's `==`, if it has one. */
  readonly exact: readonly (string | undefined)[];
}

/** Returns 0 for a plain permit, up to 3 for a forbid. */
export function strictnessOf(json: PolicyJson): number {
  if (json.effect === 'forbid') return EFFECTS.indexOf('forbid');
  if (needsApproval(json)) return EFFECTS.indexOf('approval');
  return EFFECTS.indexOf(needsConfirmation(json) ? 'confirmation' : 'permit');
}

export class Overrides {
  private readonly rules: readonly ComparedRule[];
  private readonly restrictions: readonly ComparedRule[];
  private readonly index: ReadonlyMap<string, readonly number[]>;

  constructor(policies: readonly SourcePolicy[], schema: RuleActions) {
    this.rules = policies.map((source) => comparedRule(source, schema));
    this.restrictions = this.rules.filter(({ strictness }) => strictness > 0).slice(-COMPARED_MAX);
    this.index = indexOf(this.rules.map(({ scope }) => scope));
  }

  /** The warning for the policy with this number, if any. */
  messageOf(number: number): string | undefined {
    const rule = this.rules[number];
    if (rule?.source.json.effect !== 'permit' || this.restrictions.length === 0) return undefined;
    const covering = rule.actions.map((action) => this.covering(rule, action));
    // An approval does not replace a confirmation, so only a forbid makes one of them useless.
    const wins = ({ strictness, source }: ComparedRule): boolean =>
      rule.strictness === 0 ? strictness > 0 : source.json.effect === 'forbid';
    const winner = covering.every((all) => all.some(wins)) && covering[0]?.find(wins);
    if (winner) return `this permit cannot override ${nameOf(winner)}: ${ADVICE}`;
    if (rule.strictness > 0) return undefined;

    // A permit for what is permitted anyway can only be meant to lift a restriction.
    const permits = covering.map((all) => all.find(({ strictness }) => strictness === 0));
    const { principal, action } = rule.source.json;
    const isBlanket = action.op === 'All' && [...entitiesIn(principal)].length > 0;
    if (permits.includes(undefined) && !isBlanket) return undefined;
    const redundant = rule.actions.filter((_, at) => permits[at] !== undefined);
    const meant = this.likeliestRestriction(rule, redundant);
    return (
      meant && `this permit cannot override a stricter rule, such as ${nameOf(meant)}: ${ADVICE}`
    );
  }

  /** The other rules that match whenever this one does. */
  private covering(rule: ComparedRule, action: RuleAction): ComparedRule[] {
    const marks = new Set([
      ANY,
      ...rule.scope.flat().filter((mark) => !mark.startsWith('action ')),
      ...[...action.keys].map((key) => `action in ${key}`),
      ...PARTIES.flatMap((party) =>
        action[party].length === 1 ? `${party} is ${action[party][0]}` : [],
      ),
    ]);
    return applicablePolicies(this.rules, this.index, marks)
      .flatMap((number) => this.rules[number] ?? [])
      .filter((other) => other !== rule);
  }

  /**
   * Of the restrictions that can match the same requests, the one whose names and texts are most
   * alike. Undefined if one of them already exempts the permit.
   */
  private likeliestRestriction(
    rule: ComparedRule,
    actions: readonly RuleAction[],
  ): ComparedRule | undefined {
    const overlapping = this.restrictions.filter(
      (other) =>
        other.actions.some(({ uid }) => actions.some((action) => action.uid === uid)) &&
        other.exact.every((key, at) => key === undefined || key === (rule.exact[at] ?? key)),
    );
    if (overlapping.some((other) => exempts(other, rule))) return undefined;
    const permitWords = new Set(quotedIn(rule).flat());
    const likeness = (other: ComparedRule): number => {
      const quoted = quotedIn(other);
      // A permit can write the subcommand "npm publish" as a program and an argument.
      const shared = quoted.filter((words) => words.every((word) => permitWords.has(word)));
      return new Set(shared.flat()).size + 1 / (quoted.length + 2);
    };
    return overlapping.sort((one, other) => likeness(other) - likeness(one))[0];
  }
}

function comparedRule(source: SourcePolicy, schema: RuleActions): ComparedRule {
  const { json } = source;
  const exact = PARTIES.map((party) =>
    json[party].op === '=='
      ? `${party} == ${[...entitiesIn(json[party])].map(entityKey)}`
      : undefined,
  );
  const conditions = json.conditions.flatMap(({ kind, body }) =>
    (kind === 'when' ? conjunctsOf(body) : [body]).map((one) => `${kind} ${JSON.stringify(one)}`),
  );
  const marks = [...exact, ...conditions].filter((mark) => mark !== undefined);
  const scope = [...scopeOf(json), ...marks.map((mark) => [mark])];
  return { source, strictness: strictnessOf(json), scope, actions: schema.of(json), exact };
}

/** Whether the restriction has an `unless` that repeats the permit's conditions, as advised. */
function exempts({ source }: ComparedRule, permit: ComparedRule): boolean {
  const marks = permit.scope.flat();
  const isRepeated = (one: object): boolean => marks.includes(`when ${JSON.stringify(one)}`);
  return source.json.conditions.some(
    ({ kind, body }) => kind === 'unless' && conjunctsOf(body).every(isRepeated),
  );
}

export function conjunctsOf(expression: object): object[] {
  const { '&&': both } = expression as { '&&'?: { left: object; right: object } };
  return both === undefined ? [expression] : [both.left, both.right].flatMap(conjunctsOf);
}

/** The words of each quoted text. */
function quotedIn({ source }: ComparedRule): string[][] {
  return [...source.text.matchAll(/"([^"]*)"/g)].map(([, text = '']) => text.split(' '));
}

function nameOf({ strictness, source }: ComparedRule): string {
  return `the ${EFFECTS[strictness]} ${source.id}`;
}
