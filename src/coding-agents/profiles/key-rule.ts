/**
 * How Halos treats one key of a profile, the agent settings that a company distributes: its type,
 * how two values combine, and whether a device needs *consent* to apply it. A machine's
 * administrator gives consent for keys that run code, redirect traffic or permit something.
 */
import { isVersion, MAXIMUM_KEY, MINIMUM_KEY } from './client-version.js';
import { FLAG, oneOf, type ValueType } from './value-types.js';

/**
 * How two values combine. A list of values is an order from the strictest to the loosest.
 * - `all`: the items of both lists.
 * - `models`, `servers`: what both lists allow, by the rule's `intersect`.
 * - `highest`, `lowest`: of two versions.
 * - `one`: a team's value replaces that of the base.
 */
export type Merge =
  'all' | 'models' | 'servers' | 'highest' | 'lowest' | 'one' | readonly (string | boolean)[];

export interface KeyRule {
  readonly type: ValueType;
  readonly merge: Merge;
  readonly intersect?: (one: readonly unknown[], other: readonly unknown[]) => unknown[];
  /** Whether a device accepts the value without consent. */
  isSafe(value: unknown): boolean;
  /** For a key that ends in `.*`: the names that a profile may use. */
  readonly names?: RegExp;
  /** A value that needs consent is skipped if the machine's managed settings have one of these. */
  readonly lockedBy?: readonly string[];
  /** The client ignores the key in a user's settings, so it is not written there. */
  readonly isManagedOnly?: boolean;
}

/** By dotted path. A final `*` stands for each entry of a map. */
export type KeyRules = Readonly<Record<string, KeyRule>>;

/** A key that runs no code, redirects no traffic and permits nothing. */
export function safe(type: ValueType, merge: Merge): KeyRule {
  return { type, merge, isSafe: () => true };
}

/** A key whose every value needs consent. */
export function withConsent(type: ValueType, merge: Merge, ...lockedBy: string[]): KeyRule {
  return { type, merge, isSafe: () => false, lockedBy };
}

/** A switch that is safe in its `strict` position, and needs consent in the other. */
export function restricting(strict: boolean, ...lockedBy: string[]): KeyRule {
  return { type: FLAG, merge: [strict, !strict], isSafe: (value) => value === strict, lockedBy };
}

/**
 * A choice of words, of which `others` need consent. Each list is ordered from the strictest to the
 * loosest.
 */
export function ordered(safeWords: readonly string[], others: readonly string[]): KeyRule {
  const merge = [...safeWords, ...others];
  return { type: oneOf(...merge), merge, isSafe: (value) => safeWords.includes(String(value)) };
}

const VERSION: ValueType = {
  expected: 'a version with three numbers, such as 2.1.300',
  test: isVersion,
};

export const VERSION_RULES: KeyRules = {
  [MINIMUM_KEY]: { ...safe(VERSION, 'highest'), isManagedOnly: true },
  [MAXIMUM_KEY]: { ...safe(VERSION, 'lowest'), isManagedOnly: true },
};
