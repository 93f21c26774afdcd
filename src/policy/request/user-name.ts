/**
 * Canonical user names. Every name is canonicalized once, on entry, so that killing `Alice ` kills
 * `alice`, and a different spelling cannot bypass a policy.
 */

/**
 * The one spelling under which a user is stored, compared and killed: white space around the name
 * removed, NFC, lower case, and NFC again since lower-casing can take a character apart.
 */
export function canonicalUser(name: string): string {
  return name.trim().normalize('NFC').toLowerCase().normalize('NFC');
}

/** Whether entities of that type are users: its last word is `User`. */
export function isUserType(type: string): boolean {
  return /(?:^|:)user$/i.test(type);
}

export function isTeamType(type: string): boolean {
  return /(?:^|:)Team$/.test(type);
}

/** Whether entities of that type are devices: its last word is `Device`. */
export function isDeviceType(type: string): boolean {
  return /(?:^|:)device$/i.test(type);
}

/** The entity; the id of a user is made canonical. */
export function canonicalEntity<Entity extends { readonly type: string; readonly id: string }>(
  entity: Entity,
): Entity {
  const { type, id } = entity;
  if (!isUserType(type)) return entity;
  const canonical = canonicalUser(id);
  return canonical === id ? entity : { ...entity, id: canonical };
}
