/**
 * Canonical user names. Every name is canonicalized once, on entry, so that killing `Alice ` kills
 * `alice`, and a different spelling cannot bypass a policy.
 */

/**
 * Trims, lowercases and normalizes a name. NFC is applied twice because lowercasing can decompose a
 * character.
 */
export function canonicalUser(name: string): string {
  return name.trim().normalize('NFC').toLowerCase().normalize('NFC');
}

export function isUserType(type: string): boolean {
  return /(?:^|:)user$/i.test(type);
}

export function isTeamType(type: string): boolean {
  return /(?:^|:)Team$/.test(type);
}

export function isDeviceType(type: string): boolean {
  return /(?:^|:)device$/i.test(type);
}

export function canonicalEntity<Entity extends { readonly type: string; readonly id: string }>(
  entity: Entity,
): Entity {
  const { type, id } = entity;
  if (!isUserType(type)) return entity;
  const canonical = canonicalUser(id);
  return canonical === id ? entity : { ...entity, id: canonical };
}
