/** The type under which an actor reads a view of another module's stream. */

/** Its maps, sets and lists cannot be changed, and only the view's definition can call `apply`. */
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
