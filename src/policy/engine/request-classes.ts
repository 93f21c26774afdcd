/**
 * Equivalence classes of requests that no policy can distinguish. Agents call different tools with
 * different amounts, but policies depend on little of that, so the engine is queried once per
 * class.
 *
 * A class is identified by the request's action and parties, and by how each value compares with
 * the literals and patterns of the applicable policies. For example, if they only test
 * `amount < 100`, all amounts below 100 share a class.
 *
 * The parties are the principal and the resource. A request's kind is its action, its parties (by
 * type only, unless a policy names them) and their groups. The kind decides which policies apply.
 */
import type { Json } from '#audit/format/canonical-json.js';
import { applicablePolicies } from '../analysis/scopes.js';
import { type EntityUid, entityKey } from '../entity-uid.js';
import type { PolicyQuery } from '../request/policy-query.js';
import type { ReadyPolicy } from '../validation/check-policy.js';
import { nameOf, ResultCache } from './result-cache.js';
import { shapeOf } from './validation-cache.js';
import { classifyValue, mergeObservations, sizeOf, type ValueRead } from './value-reads.js';

/**
 * Limit on the values, literals and patterns that policies read for one kind of request. Above it,
 * classifying a request costs as much as evaluating it.
 */
const READS_MAX = 2_000;
/** The same limit for all cached reads together: about 50 MB. */
const CACHED_READS_MAX = 500_000;

/** Matches the `Observation` path of the time or of the whole context. */
const READS_NOW = /^\["context"(?:,"now"|\])/;

export class RequestClasses {
  private readonly readsNow: boolean;
  /** The name of the set of applicable policies, by kind of request. Many kinds share one. */
  private readonly policySets = new ResultCache<string>();
  /** The values that each such set reads; null if there are too many. */
  private readonly reads = new Map<string, readonly ValueRead[] | null>();
  private cachedSize = 0;

  constructor(
    private readonly ready: ReadyPolicy,
    private readonly marksOf: (query: PolicyQuery) => ReadonlySet<string>,
  ) {
    this.readsNow = ready.policies.some(({ observed }) =>
      observed.some(({ path }) => READS_NOW.test(path)),
    );
  }

  /** The cache key of a single query. It includes the time only if a policy reads it. */
  exactKey(query: PolicyQuery): PolicyQuery {
    if (this.readsNow) return query;
    const { now: _, ...context } = query.context;
    return { ...query, context };
  }

  /**
   * Returns the query's class: the same JSON for requests that policies cannot distinguish, or
   * undefined if that is not certain. Two requests of one class may still get different schema
   * errors.
   */
  of(query: PolicyQuery): Json | undefined {
    const { principal, action, resource, attrs, context, grants, posture = null, groups } = query;
    const principalId = this.idIfNamed(principal);
    const resourceId = this.idIfNamed(resource);
    if (principalId === undefined || resourceId === undefined) return undefined;
    const shape = this.isPlain(query) ? shapeOf({ context, attrs }) : undefined;
    if (shape === undefined) return undefined;
    const parties = [principal, resource].map(entityKey);
    // No class if the resource is the principal's user or team, because `in` could then match it.
    if (groups?.[entityKey(principal)]?.some(({ id }) => id === resource.id)) return undefined;
    const memberships = Object.entries(groups ?? {}).map(([key, all]) => [
      parties.includes(key) ? parties.indexOf(key) : key,
      ...all.map(entityKey),
    ]);
    const kind = [
      principal.type,
      principalId,
      action.type,
      action.id,
      resource.type,
      resourceId,
      ...memberships,
    ];
    // Conditions can reach a named entity's attributes without mentioning `resource`.
    const reachable = resourceId === null ? null : attrs;
    const reads = this.readsFor(JSON.stringify(kind), query);
    if (reads === null) return undefined;
    const valueClasses = reads.map((read) => classifyValue(read, { context, resource: attrs }));
    const grantedItems = grants?.map(({ kind: of, item }) => [of, item]) ?? null;
    const { ignored = null, excepted = null } = query;
    return [...kind, shape, reachable, grantedItems, posture, ignored, excepted, ...valueClasses];
  }

  /**
   * Whether the query's values contain no entities. An unnamed principal or resource can then be
   * compared only with the other, and no value leads to its attributes.
   */
  private isPlain({ principal, action, resource, attrs }: PolicyQuery): boolean {
    const { plainContexts, plainTypes } = this.ready.actions;
    const hasNoAttrs = Object.keys(attrs).length === 0;
    return (
      plainContexts.has(entityKey(action)) &&
      (hasNoAttrs || plainTypes.has(resource.type)) &&
      principal.id !== resource.id
    );
  }

  /**
   * Returns the ID of an entity that policies or `halos.yaml` name. Null for any other, which is
   * equivalent to every unnamed entity of its type. Undefined for enumerated types, where the ID
   * matters, and for types outside the schema, of which callers can invent any number.
   */
  private idIfNamed(uid: EntityUid): string | null | undefined {
    const { actions, mentioned } = this.ready;
    if (mentioned.has(entityKey(uid))) return uid.id;
    return actions.requiredAttributes.has(uid.type) ? null : undefined;
  }

  /** Returns what the policies for this kind of request read, or null if that is too much. */
  private readsFor(kind: string, query: PolicyQuery): readonly ValueRead[] | null {
    const known = this.reads.get(this.policySets.get(kind) ?? '');
    if (known !== undefined) return known;
    const { policies, index } = this.ready;
    const applying = applicablePolicies(policies, index, this.marksOf(query));
    const name = nameOf(applying);
    this.policySets.set(kind, name);
    const shared = this.reads.get(name);
    if (shared !== undefined) return shared;
    const reads = mergeObservations(applying.flatMap((number) => policies[number]?.observed ?? []));
    const kept = sizeOf(reads) > READS_MAX ? null : reads;
    if (this.cachedSize > CACHED_READS_MAX) {
      this.reads.clear();
      this.cachedSize = 0;
    }
    this.cachedSize += 1 + sizeOf(kept ?? []);
    this.reads.set(name, kept);
    return kept;
  }
}
