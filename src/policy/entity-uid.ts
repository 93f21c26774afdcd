export interface EntityUid {
  readonly type: string;
  readonly id: string;
}

export function entityKey({ type, id }: EntityUid): string {
  return `${type}::${JSON.stringify(id)}`;
}

export function* entitiesIn(value: unknown): Generator<EntityUid> {
  if (typeof value !== 'object' || value === null) return;
  const { type, id } = value as Partial<EntityUid>;
  if (typeof type === 'string' && typeof id === 'string') yield { type, id };
  for (const part of Object.values(value)) yield* entitiesIn(part);
}
