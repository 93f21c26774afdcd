/**
 * Policy slicing. The engine evaluates every policy it is given, at about 4 µs each, so it receives
 * only those that can apply to a request. The decision is the same.
 *
 * A slice is such a subset, parsed and stored in the engine under a name. A request's marks, such
 * as `principal in Team::"sre"`, select its policies through `index`.
 */

import type { Guard } from '../analysis/guarded-arguments.js';
import type { Observation } from '../analysis/observations.js';
import { jointReach, type Reach } from '../analysis/reachability.js';
import { applicablePolicies, type Scope } from '../analysis/scopes.js';
import type { Cedar } from './cedar.js';

export interface ScopedPolicy {
  readonly id: string;
  readonly text: string;
  readonly scope: Scope;
  readonly observed: readonly Observation[];
  readonly reach: Reach;
  readonly guards: readonly Guard[];
  readonly isVariable: boolean;
  readonly isPermit: boolean;
}

/** A policy set that is loaded in the engine under `name`. */
export interface Slice {
  readonly name: string;
  /** The engine names each by its position, such as `policy0`. */
  readonly policies: readonly ScopedPolicy[];
  readonly reach: Reach;
}

/**
 * Limit for all slices together: about 30 MB at 3 KB per policy. Beyond it, the least recently used
 * slices are evicted and rebuilt on demand.
 */
export const CACHED_POLICIES_MAX = 10_000;
/** Parsing a policy (40 µs) takes as long as evaluating this many. */
const EVALUATIONS_PER_PARSE = 9;

/** Joins the policies. The engine parses one combined text four times as fast as separate ones. */
export function textOf(policies: readonly ScopedPolicy[]): string {
  return policies.map(({ text }) => text).join('\n');
}

/** Replaces the policy set that the engine holds under `name`. */
export function loadPolicies(cedar: Cedar, name: string, text: string): void {
  const result = cedar.preparsePolicySet(name, { staticPolicies: text });
  if (result.type === 'failure')
    throw new Error('The policy engine rejected policies that it accepted earlier.');
}

/** Maps the engine's positional name, such as `policy0`, to the policy's ID. */
export function idIn({ policies }: Slice, place: string): string {
  return policies[Number(place.replace('policy', ''))]?.id ?? place;
}

/** An LRU cache of the slices of one policy version, built on demand. */
export class Slices {
  /** Keyed by policy numbers, such as `3,17`. Most recently used last. */
  private readonly cached = new Map<string, Slice>();
  /** The engine's names of evicted slices, which new slices reuse. */
  private readonly freeNames: string[] = [];
  /** The number of policies in `cached`, plus one per slice. */
  private size = 0;
  /** The slice with all policies. It does not count toward `size`. */
  private whole: Slice | undefined;

  constructor(
    private readonly policies: readonly ScopedPolicy[],
    private readonly index: ReadonlyMap<string, readonly number[]>,
    private readonly load: (name: string, text: string) => void,
  ) {}

  /**
   * A slice with every policy that can apply to a request with these marks. Falls back to all
   * policies if the cache is full and building a slice would cost more than it saves.
   */
  of(marks: ReadonlySet<string>, ignored: readonly string[] = []): Slice {
    const numbers = applicablePolicies(this.policies, this.index, marks).filter(
      (number) => !ignored.includes(this.policies[number]?.id ?? ''),
    );
    const key = numbers.join();
    const known = this.cached.get(key);
    if (known !== undefined) {
      this.cached.delete(key);
      this.cached.set(key, known);
      return known;
    }
    const isFull = this.size + numbers.length >= CACHED_POLICIES_MAX;
    if (
      isFull &&
      ignored.length === 0 &&
      numbers.length * EVALUATIONS_PER_PARSE > this.policies.length
    ) {
      this.whole ??= this.build('whole', this.policies);
      return this.whole;
    }
    this.evict(numbers.length);
    const policies = numbers.flatMap((number) => this.policies[number] ?? []);
    const slice = this.build(this.freeNames.pop() ?? `${this.cached.size}`, policies);
    this.cached.set(key, slice);
    this.size += policies.length + 1;
    return slice;
  }

  private evict(count: number): void {
    for (const [key, { name, policies }] of this.cached) {
      if (this.size + count < CACHED_POLICIES_MAX) return;
      this.load(name, '');
      this.freeNames.push(name);
      this.cached.delete(key);
      this.size -= policies.length + 1;
    }
  }

  private build(name: string, policies: readonly ScopedPolicy[]): Slice {
    this.load(name, textOf(policies));
    return { name, policies, reach: jointReach(policies.map(({ reach }) => reach)) };
  }
}
