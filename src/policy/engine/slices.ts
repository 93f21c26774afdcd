/**
 * Policy slicing. The engine evaluates every policy it is given, at about 4 µs each, so it receives
 * only those that can apply to a request. The decision is the same.
 */

import type { Guard } from '../analysis/guarded-arguments.js';
import type { Observation } from '../analysis/observations.js';
import { jointReach, type Reach } from '../analysis/reachability.js';
import { applicablePolicies, type Scope } from '../analysis/scopes.js';
import type { Cedar } from './cedar.js';

/** One policy, ready for the engine. */
export interface ScopedPolicy {
  readonly id: string;
  readonly text: string;
  readonly scope: Scope;
  /** See `observationsOf`. */
  readonly observed: readonly Observation[];
  readonly reach: Reach;
  readonly guards: readonly Guard[];
  /** See `readsArgumentsOrTime`. */
  readonly isVariable: boolean;
  readonly isPermit: boolean;
}

/** What the engine holds under a name. */
export interface Slice {
  readonly name: string;
  /** The engine knows each by its place, as `policy0`. */
  readonly policies: readonly ScopedPolicy[];
  /** Of all of them. */
  readonly reach: Reach;
}

/**
 * Policies in all slices together: 3 KB each, 30 MB. Ten thousand agents with a policy each and
 * some for all of them have more, and those that ask less often are made again.
 */
export const CACHED_POLICIES_MAX = 10_000;
/** The engine reads a policy (40 µs) in the time in which it tries so many. */
const TRIED_PER_READ = 9;

/** All as one text, in which the engine counts them: it reads that four times as fast as many. */
export function textOf(policies: readonly ScopedPolicy[]): string {
  return policies.map(({ text }) => text).join('\n');
}

/** Has the engine hold the policies of a text under a name, instead of what it held there. */
export function loadPolicies(cedar: Cedar, name: string, text: string): void {
  const answer = cedar.preparsePolicySet(name, { staticPolicies: text });
  if (answer.type === 'failure')
    throw new Error('The policy engine rejected policies that it accepted earlier.');
}

/** The id of a policy that the engine names in an answer by this slice. */
export function idIn({ policies }: Slice, place: string): string {
  return policies[Number(place.replace('policy', ''))]?.id ?? place;
}

/** The slices of one policy, each made when a request first needs it. */
export class Slices {
  /** By the numbers of their policies, `3,17`; the one that was used last is last. */
  private readonly held = new Map<string, Slice>();
  private readonly freeNames: string[] = [];
  /** How many policies `held` has, and one more for each slice. */
  private size = 0;
  /** All policies, beside the others. */
  private whole: Slice | undefined;

  /** `index`: see `indexOf`; `hold`: see `loadPolicies`. */
  constructor(
    private readonly policies: readonly ScopedPolicy[],
    private readonly index: ReadonlyMap<string, readonly number[]>,
    private readonly hold: (name: string, text: string) => void,
  ) {}

  /**
   * A slice with all policies that can apply to a request with these marks. It is all policies
   * where there is no room for another slice, and making one would take longer than it saves.
   */
  of(marks: ReadonlySet<string>): Slice {
    const numbers = applicablePolicies(this.policies, this.index, marks);
    const key = numbers.join();
    const known = this.held.get(key);
    if (known !== undefined) {
      this.held.delete(key);
      this.held.set(key, known);
      return known;
    }
    const isFull = this.size + numbers.length >= CACHED_POLICIES_MAX;
    if (isFull && numbers.length * TRIED_PER_READ > this.policies.length) {
      this.whole ??= this.make('whole', this.policies);
      return this.whole;
    }
    this.makeRoom(numbers.length);
    const policies = numbers.flatMap((number) => this.policies[number] ?? []);
    const slice = this.make(this.freeNames.pop() ?? `${this.held.size}`, policies);
    this.held.set(key, slice);
    this.size += policies.length + 1;
    return slice;
  }

  /** Forgets what was not used for longest: the engine holds nothing in its place. */
  private makeRoom(count: number): void {
    for (const [key, { name, policies }] of this.held) {
      if (this.size + count < CACHED_POLICIES_MAX) return;
      this.hold(name, '');
      this.freeNames.push(name);
      this.held.delete(key);
      this.size -= policies.length + 1;
    }
  }

  private make(name: string, policies: readonly ScopedPolicy[]): Slice {
    this.hold(name, textOf(policies));
    return { name, policies, reach: jointReach(policies.map(({ reach }) => reach)) };
  }
}
