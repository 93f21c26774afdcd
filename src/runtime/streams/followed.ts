/**
 * Makes a shared view read-only for the actors that use it. Several actors hold the same object, so
 * a change by one would corrupt the others' state.
 */

/** A state whose maps, sets and lists cannot be changed, and which has no `apply` method. */
export type Followed<State> = {
  readonly [Name in Exclude<keyof State, 'apply'>]: Unchangeable<State[Name]>;
};

type Unchangeable<Field> =
  Field extends Map<infer Key, infer Value>
    ? ReadonlyMap<Key, Value>
    : Field extends Set<infer Item>
      ? ReadonlySet<Item>
      : Field extends (infer Item)[]
        ? readonly Item[]
        : Field;
