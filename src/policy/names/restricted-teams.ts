/**
 * Finds the teams whose members a rule restricts: those who would gain access if the team's name no
 * longer matched. A `forbid` restricts the teams that it selects, and a `permit` those that it
 * excludes.
 */
import type { PolicyJson } from '@cedar-policy/cedar-wasm/nodejs';
import { type EntityUid, entitiesIn, entityKey } from '../entity-uid.js';
import type { DeclaredEntity } from '../files/halos-file.js';
import { isTeamType } from '../request/user-name.js';
import type { SourcePolicy } from '../validation/cedar-source.js';
import { lineAndColumnOf } from '../validation/issue.js';
import { strictnessOf } from '../validation/overrides.js';
import type { LocatedReference } from './references.js';

export interface CedarTeams {
  /** The first rule of each file that restricts a team. */
  readonly restricted: readonly LocatedReference[];
  /** The teams that `halos.yaml` names. */
  readonly declared: readonly string[];
}

/** Whether a match with an entity makes a rule apply (1), stop applying (-1), or either (0). */
type Sign = number;
type Use = readonly [EntityUid, Sign];

/** The operators that can only become true when one of their operands does, or matches more. */
const MONOTONIC = ['&&', '||', 'in', 'is', 'contains', 'containsAny', 'containsAll', 'Set'];

export function cedarTeams(
  policies: readonly SourcePolicy[],
  entities: readonly DeclaredEntity[],
): CedarTeams {
  const children = new Map<string, EntityUid[]>();
  for (const { uid, parents } of entities.filter((one) => isTeamType(one.uid.type))) {
    for (const parent of parents) children.getOrInsert(entityKey(parent), []).push(uid);
  }
  const restricted = new Map<string, LocatedReference>();
  for (const { json, file, offset } of policies) {
    // `halos.yaml` can put a team into a restricted group. The loop visits what it adds.
    const reached = new Map(restrictedBy(json).map((uid) => [entityKey(uid), uid]));
    for (const [key, { type, id: name }] of reached) {
      for (const child of children.get(key) ?? []) reached.set(entityKey(child), child);
      if (!isTeamType(type)) continue;
      restricted.getOrInsertComputed(JSON.stringify([file.name, name]), () => {
        return { kind: 'team', name, file: file.name, ...lineAndColumnOf(file.text, offset) };
      });
    }
  }
  const declared = [...entitiesIn(entities)].filter(({ type }) => isTeamType(type));
  return {
    restricted: [...restricted.values()],
    declared: [...new Set(declared.map(({ id }) => id))],
  };
}

/** The entities whose members could do more if the rule did not name them. */
export function restrictedBy(rule: PolicyJson): EntityUid[] {
  const uses = [
    ...signed([rule.principal, rule.resource], 1),
    ...rule.conditions.flatMap(({ kind, body }) => [...usesIn(body, kind === 'when' ? 1 : -1)]),
  ];
  // A permit with an approval or a confirmation both grants and restricts.
  const permitSign = strictnessOf(rule) === 0 ? 1 : undefined;
  const grantingSign = rule.effect === 'forbid' ? -1 : permitSign;
  return uses.filter(([, sign]) => sign !== grantingSign).map(([uid]) => uid);
}

/** Cedar's JSON form of an expression is `{ operator: operands }`. */
function* usesIn(expression: unknown, sign: Sign): Generator<Use> {
  if (typeof expression !== 'object' || expression === null) return;
  for (const [operator, operands] of Object.entries(expression)) {
    if (operator === 'Value') yield* signed(operands, sign);
    else if (operator === '!') yield* usesIn(operands.arg, -sign);
    else if (operator === 'if-then-else') {
      for (const [part, one] of Object.entries(operands))
        yield* usesIn(one, part === 'if' ? 0 : sign);
    } else if (MONOTONIC.includes(operator)) {
      for (const one of Object.values(operands)) yield* usesIn(one, sign);
    } else if (operator === '==' || operator === '!=') {
      const literalSign = operator === '==' ? sign : -sign;
      for (const one of Object.values<object>(operands)) {
        yield* usesIn(one, 'Value' in one ? literalSign : 0);
      }
    } else yield* signed(operands, 0);
  }
}

function signed(value: unknown, sign: Sign): Use[] {
  return [...entitiesIn(value)].map((uid) => [uid, sign]);
}
