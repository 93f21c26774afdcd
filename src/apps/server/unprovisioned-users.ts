/**
 * Finds the users whose access no SCIM client can end, across the modules that issue credentials.
 */
import { unprovisionedWithKeys } from '#actors/api-keys/routes.js';
import { unprovisionedWithDevices } from '#actors/devices/routes.js';
import type { ListUsers } from '#actors/directory/required-routes.js';
import { unprovisionedWithSessions } from '#actors/sessions/routes.js';

/** One entry for each kind of credential that a user can hold. */
const HOLDERS: readonly ListUsers[] = [
  unprovisionedWithSessions,
  unprovisionedWithDevices,
  unprovisionedWithKeys,
];

/** The users who have working credentials but are not provisioned through SCIM, by name. */
export const unprovisionedUsers: ListUsers = async (ask) => {
  const found = await Promise.all(HOLDERS.map((list) => list(ask)));
  return [...new Set(found.flat())].sort();
};
