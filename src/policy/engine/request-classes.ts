/**
 * Equivalence classes of requests that no policy can distinguish. Agents call different tools with
 * different amounts, but policies depend on little of that, so the engine is queried once per
 * class.
 */
import type { Json, JsonObject } from '../../audit-format/canonical-json.js';
import type { Observation } from '../analysis/observations.js';
import { applicablePolicies } from '../analysis/scopes.js';
import { type EntityUid, entityKey } from '../entity-uid.js';
import type { PolicyQuery } from '../request/policy-query.js';
import type { ReadyPolicy } from '../validation/check-policy.js';
import { ResultCache } from './result-cache.js';
import { shapeOf } from './validation-cache.js';

/** What is looked at of one value of a request. */
interface Look {
  readonly path: readonly string[];
  /** It matters as it is, not only as far as it equals, precedes or follows a literal. */
  readonly isWhole: boolean;
  readonly texts: ReadonlySet<string>;
  /** Ascending. */
  readonly numbers: readonly number[];
}

/**
 * Values and literals that policies may look at for one kind of requests. With more, few requests
 * are alike, and what is kept for 10,000 kinds would be more than 50 MB.
 */
const LOOKS_MAX = 100;

/** A path of `Observation`: of the time, or of the whole context. */
const LOOKS_AT_NOW = /^\["context"(?:,"now"|\])/;

/** The classes of one policy. */
export class RequestClasses {
  private readonly looksAtNow: boolean;
  /** What the policies look at that can apply, by the kind of a request; null: at too much. */
  private readonly looks = new ResultCache<readonly Look[] | null>();

  /** `marksOf`: see `marksOfRequest`. */
  constructor(
    private readonly ready: ReadyPolicy,
    private readonly marksOf: (question: PolicyQuery) => ReadonlySet<string>,
  ) {
    this.looksAtNow = ready.policies.some(({ observed }) =>
      observed.some(({ path }) => LOOKS_AT_NOW.test(path)),
    );
  }

  /** All of one question that its answer depends on: the time only where a policy looks at it. */
  alone(question: PolicyQuery): PolicyQuery {
    if (this.looksAtNow) return question;
    const { now: _, ...context } = question.context;
    return { ...question, context };
  }

  /**
   * The same JSON for requests that policies cannot tell apart; undefined for one of which that is
   * not known. Two of one class may still be refused with different words, if they do not fit the
   * schema.
   */
  of(question: PolicyQuery): Json | undefined {
    const {
      principal,
      action,
      resource,
      attrs,
      context,
      grants,
      posture = null,
      groups,
    } = question;
    const [principalId, resourceId] = [this.idIfNamed(principal), this.idIfNamed(resource)];
    if (principalId === undefined || resourceId === undefined) return undefined;
    const shape = this.isPlain(question) ? shapeOf({ context, attrs }) : undefined;
    if (shape === undefined) return undefined;
    const parties = [principal, resource].map(entityKey);
    // An unnamed resource may be the user whom the principal acts for.
    if (groups?.[entityKey(principal)]?.some(({ id }) => id === resource.id)) return undefined;
    const memberships = Object.entries(groups ?? {}).map(([key, all]) => [
      parties.includes(key) ? parties.indexOf(key) : key,
      ...all.map(entityKey),
    ]);
    const kind = [
      ...[principal.type, principalId],
      ...[action.type, action.id],
      ...[resource.type, resourceId],
      ...memberships,
    ];
    // Conditions can get to what has a name without a word of `resource`.
    const reachable = resourceId === null ? null : attrs;
    const looks = this.looksAt(JSON.stringify(kind), question);
    if (looks === null) return undefined;
    const seen = looks.map((look) => seenBy(look, { context, resource: attrs }));
    const given = grants?.map(({ kind: of, item }) => [of, item]) ?? null;
    return [...kind, shape, reachable, given, posture, ...seen];
  }

  /**
   * Whether its values are just values: then an entity that nobody knows can be compared with
   * nothing but the other one, and nothing can lead to its attributes.
   */
  private isPlain({ principal, action, resource, attrs }: PolicyQuery): boolean {
    const { plainContexts, plainTypes } = this.ready.actions;
    const isNothingSaid = Object.keys(attrs).length === 0;
    return (
      plainContexts.has(entityKey(action)) &&
      (isNothingSaid || plainTypes.has(resource.type)) &&
      principal.id !== resource.id
    );
  }

  /**
   * Null for an entity that neither policies nor `halos.yaml` name: it is like any other of its
   * type. Undefined where it need not be, as in an enumeration, and for types that the schema does
   * not have: those are as many as callers like.
   */
  private idIfNamed(uid: EntityUid): string | null | undefined {
    const { actions, mentioned } = this.ready;
    if (mentioned.has(entityKey(uid))) return uid.id;
    return actions.requiredAttributes.has(uid.type) ? null : undefined;
  }

  private looksAt(kind: string, question: PolicyQuery): readonly Look[] | null {
    const known = this.looks.get(kind);
    if (known !== undefined) return known;
    const { policies, index } = this.ready;
    const applying = applicablePolicies(policies, index, this.marksOf(question));
    const looks = looksOf(applying.flatMap((number) => policies[number]?.observed ?? []));
    const count = looks.reduce(
      (sum, { texts, numbers }) => sum + 1 + texts.size + numbers.length,
      0,
    );
    const kept = count > LOOKS_MAX ? null : looks;
    this.looks.set(kind, kept);
    return kept;
  }
}

function looksOf(observations: readonly Observation[]): Look[] {
  const literals = new Map<string, Set<string | number | undefined>>();
  for (const { path, literal } of observations) {
    const known = literals.get(path);
    if (known === undefined) literals.set(path, new Set([literal]));
    else known.add(literal);
  }
  return [...literals].map(([path, all]) => ({
    path: JSON.parse(path),
    isWhole: all.has(undefined),
    texts: new Set([...all].filter((literal) => typeof literal === 'string')),
    numbers: [...all]
      .filter((literal) => typeof literal === 'number')
      .sort((one, other) => one - other),
  }));
}

/** Null where there is no such value, or where no literal is like it: the shape says which. */
function seenBy({ path, isWhole, texts, numbers }: Look, values: JsonObject): Json {
  let value: Json = values;
  for (const name of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, name)) return null;
    value = (value as JsonObject)[name] ?? null;
  }
  if (isWhole) return value;
  if (typeof value === 'string') return texts.has(value) ? value : null;
  if (typeof value !== 'number') return value;
  const next = numbers.findIndex((number) => number >= (value as number));
  return [next, numbers[next] === value];
}
