/** The `halo teams` command, which lists the teams of `teams.yaml`. */

import { array } from 'superstruct';
import { type Received, readAs } from '#command-line/api/read-response.js';
import type { CommandSpec } from '#command-line/program/command.js';
import { type Column, minor } from '#command-line/program/console.js';
import { screenfulTable } from '#command-line/program/screenful.js';
import { fields } from '#http/schema/schema.js';
import { teamSummary } from './schemas.js';

const COLUMNS: ReadonlyArray<Column<Received<typeof teamSummary>>> = [
  { heading: 'TEAM', value: ({ name }) => name },
  { heading: 'STATUS', value: ({ killed }) => (killed ? 'killed' : 'active') },
  minor({
    heading: 'GROUPS',
    value: ({ groups, unknownGroups }) =>
      groups.map((one) => (unknownGroups.includes(one) ? `${one} (unknown)` : one)).join(', '),
  }),
  minor({ heading: 'USERS', value: ({ users }) => users.join(', ') }),
  minor({ heading: 'AGENTS', value: ({ agents }) => agents.join(', ') }),
];

const MODELS: Column<Received<typeof teamSummary>> = {
  heading: 'MODELS',
  value: ({ models }) => (models === undefined ? 'any' : models.join(', ') || 'none'),
};

export const TEAMS_COMMAND: CommandSpec = {
  usage: 'teams',
  description: 'List the teams of teams.yaml',
  options: [{ name: 'user', value: 'NAME', help: 'Only this user’s teams; the first one pays' }],
  prepare: ({ given }) => {
    const user = given.text('user');
    return async (api) => {
      const value = await api.call('GET /api/v1/teams', { query: { user } });
      const { items } = readAs(fields({ items: array(teamSummary) }), value);
      const none = user === undefined ? 'No teams.\n' : 'That user is in no team.\n';
      const columns = items.some(({ models }) => models) ? [...COLUMNS, MODELS] : COLUMNS;
      return { value, text: items.length === 0 ? none : screenfulTable(columns, items) };
    };
  },
};
