/** Response schemas of the search and of the list of users. */
import { array, boolean, enums, optional, string } from 'superstruct';
import { count, fields, name, userName, word } from '#http/schema/schema.js';
import { ROLES } from '#identity/roles.js';

export const searchResult = fields({
  kind: name('Such as `user`, `device` or `gateway`.'),
  id: string(),
  name: string(),
  state: name('Depends on the kind, such as `active` or `revoked`.'),
});

export const listedUser = fields({
  user: userName(),
  state: word(['active', 'deprovisioned', 'killed'], 'Only active users can authenticate.'),
  provisioned: boolean(),
  groups: array(name('A group, from SCIM or from the user’s latest sign-in.')),
  roles: array(enums(ROLES)),
  devices: count('Devices that are not revoked.'),
  sessions: optional(count('Active sessions. Requires `admin`.')),
});
