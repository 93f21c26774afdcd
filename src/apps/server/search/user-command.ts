/** `halo user list`. */
import { operation } from '#client/api/operations.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import type { Received } from '#command-line/api/read-response.js';
import type { CommandSpec } from '#command-line/program/command.js';
import { type Column, tableText } from '#command-line/program/console.js';
import { listedUser } from './schemas.js';

/** The API's maximum page size. */
const PAGE_MAX = 500;

const COLUMNS: readonly Column<Received<typeof listedUser>>[] = [
  { heading: 'USER', value: ({ user }) => user },
  { heading: 'STATE', value: ({ state }) => state },
  { heading: 'DEVICES', value: ({ devices }) => String(devices) },
  { heading: 'SESSIONS', value: ({ sessions }) => String(sessions ?? '-') },
  { heading: 'ROLES', value: ({ roles }) => roles.join(', ') || '-' },
];

export const LIST_USERS_COMMAND: CommandSpec = {
  usage: 'list',
  description: 'List the users known from a sign-in, a device, an API key or SCIM (default)',
  isDefault: true,
  options: [{ name: 'search', value: 'TEXT', help: 'Only users whose name matches' }, LIMIT],
  prepare: ({ given }) => {
    const limit = limitOf(given);
    const request = operation('GET /api/v1/users', { query: { q: given.text('search') } });
    return async (api) => {
      const value = await fetchItems(api, request, listedUser, { limit, pageLimitMax: PAGE_MAX });
      const text = listingText(value, limit, (rows) =>
        rows.length === 0 ? 'No users.\n' : tableText(COLUMNS, rows),
      );
      return { value, text };
    };
  },
};
