/** The response bodies of the sessions' routes, which `halo` also reads. */
import { array, boolean, enums, optional } from 'superstruct';
import { count, fields, name, time, userName } from '#http/schema/schema.js';
import { ROLES } from '#identity/roles.js';
import { DAY_SECONDS } from '#runtime/time/units.js';

/** A session, without its secrets. */
export const session = fields({
  id: name('The session ID.'),
  user: userName(),
  groups: array(name('A group, as reported by the identity provider at sign-in.')),
  roles: array(enums(ROLES)),
  current: optional(boolean()),
  signedInAt: time('When it started.'),
  lastUsedAt: time('When it was last used, accurate to one minute.'),
  expiresAt: time('When it expires, regardless of activity.'),
});

export const allowedSession = fields({
  session: fields({
    id: session.schema.id,
    user: session.schema.user,
    groups: session.schema.groups,
    roles: session.schema.roles,
  }),
});

export const revokedSessions = fields({
  revoked: count('The number of sessions ended.'),
  ref: optional(name('The ref of the audit record.')),
});

/** The longest extension. A longer one would defeat the maximum age. */
export const EXTENSION_SECONDS_MAX = 30 * DAY_SECONDS;

export const extendedSignIns = fields({ until: time('The end of the extension.') });
