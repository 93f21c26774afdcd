/** The identity of a Cedar entity, such as `User::"ann"`. */

export interface EntityUid {
  readonly type: string;
  readonly id: string;
}

/** Returns the entity as Cedar writes it, which also serves as its key in maps. */
export function entityKey({ type, id }: EntityUid): string {
  return `${type}::${JSON.stringify(id)}`;
}

/** Yields every `{type, id}` at any depth of a JSON value, such as a parsed policy. */
export function* entitiesIn(value: unknown): Generator<EntityUid> {
  if (typeof value !== 'object' || value === null) return;
  const { type, id } = value as Partial<EntityUid>;
  if (typeof type === 'string' && typeof id === 'string') yield { type, id };
  for (const part of Object.values(value)) yield* entitiesIn(part);
}
