/** Parses an entity as users write it: `Type::id`, with or without quotes around the ID. */

export const ENTITY_NAME = /^((?:[A-Za-z_]\w*::)+)(?:"(.*)"|(.+))$/s;

export function entityNamed(text: string): { type: string; id: string } | undefined {
  const [, types = '', quoted, plain] = ENTITY_NAME.exec(text) ?? [];
  const id = quoted ?? plain;
  return id === undefined ? undefined : { type: types.slice(0, -2), id };
}
