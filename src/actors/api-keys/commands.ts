import { type Api, ApiError } from '#cli/api/api.js';
import { fetchItems, LIMIT, limitOf, moreText } from '#cli/api/pages.js';
import { type Received, readAs } from '#cli/api/read-response.js';
import { isUnknownUser, warnOfUnknownUser } from '#cli/api/unknown-user.js';
import { parseDurationMs } from '#cli/options/option-values.js';
import type { CommandGroup, CommandSpec } from '#cli/program/command.js';
import { type Column, printable, tableText, timeColumn } from '#cli/program/console.js';
import { UsageError } from '#cli/program/exit-codes.js';
import { ambiguityOf, parseDollars } from '#runtime/text/amount.js';
import { roundedText } from '#runtime/text/dollars.js';
import { apiKey, createdApiKey, listedApiKey, TTL_SECONDS_MAX, USAGE_DAYS } from './schemas.js';

const PATH = '/api/v1/api-keys';
const TTL_BOUNDS = { minMs: 1_000, maxMs: TTL_SECONDS_MAX * 1000 };
const PAGE_MAX = 100;

type Listed = Received<typeof listedApiKey>;

const dollars = (microusd: number): string => roundedText(microusd, 'microusd');

const COLUMNS: readonly Column<Listed>[] = [
  { heading: 'ID', value: ({ id }) => id },
  { heading: 'USER', value: ({ user }) => user },
  { heading: 'NAME', value: ({ name }) => name },
  { heading: 'AUDIENCES', value: ({ audiences }) => audiences.join(' ') },
  { heading: 'POSTURE', value: ({ postureExempt }) => (postureExempt ? 'exempt' : '') },
  timeColumn('EXPIRES', ({ expiresAt }) => expiresAt),
  { heading: 'LAST USED', value: ({ lastUsedOn }) => lastUsedOn ?? '' },
  {
    heading: `${USAGE_DAYS} DAYS`,
    value: ({ microusd }) => (microusd === undefined ? '' : dollars(microusd)),
  },
  {
    heading: 'BUDGET',
    value: ({ budget }) =>
      budget ? `${dollars(budget.used)} of ${dollars(budget.limit)} (${budget.period})` : '',
  },
];

/** Release 1.3 rejects the parameter for usage. */
async function fetchKeys(api: Api, query: { user: string | undefined; limit: number }) {
  try {
    return await fetchItems(api, PATH, listedApiKey, { ...query, with: 'usage' }, PAGE_MAX);
  } catch (error) {
    if (!(error instanceof ApiError) || error.problem.status !== 422) throw error;
    return fetchItems(api, PATH, listedApiKey, query, PAGE_MAX);
  }
}

function limitIn(text: string): number {
  const microusd = parseDollars(text);
  if (microusd === undefined || microusd < 0) {
    throw new UsageError("--limit must be a dollar amount in single quotes, such as '$50'");
  }
  const ambiguity = ambiguityOf(text);
  if (ambiguity !== undefined) throw new UsageError(`--limit is ambiguous: ${ambiguity}`);
  return microusd;
}

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List API keys with their last use and spend (default)',
  isDefault: true,
  options: [{ name: 'user', value: 'USER', help: 'Only this user’s keys' }, LIMIT],
  prepare: ({ given }) => {
    const query = { user: given.text('user'), limit: limitOf(given) };
    return async (api) => {
      const { items, more } = await fetchKeys(api, query);
      const table = items.length === 0 ? 'No API keys.\n' : tableText(COLUMNS, items);
      return { value: { items, more }, text: table + moreText(more, query.limit) };
    };
  },
};

const CREATE: CommandSpec = {
  usage: 'create <user>',
  description: 'Create an API key for a script or an application, and print it',
  options: [
    { name: 'name', value: 'NAME', help: 'What the key is for (required)' },
    { name: 'ttl', value: 'DURATION', help: 'Key lifetime, up to 366d (default 90d)' },
    {
      name: 'audience',
      value: 'AUDIENCE',
      help: 'halo:gateway for models (default), halo:egress or an MCP URL; repeatable',
      repeats: true,
    },
    {
      name: 'limit',
      value: 'DOLLARS',
      help: "Its limit in the budget with per: key, such as '$50'",
    },
    { name: 'posture-exempt', help: 'Let gateways with requirePosture admit the key' },
  ],
  prepare: ({ words: [user = ''], given }) => {
    const name = given.text('name');
    const ttl = given.text('ttl');
    const limit = given.text('limit');
    if (name === undefined) throw new UsageError('specify --name NAME, what the key is for');
    const body = {
      user,
      name,
      postureExempt: given.on('posture-exempt'),
      ttlSeconds: ttl && Math.floor(parseDurationMs('--ttl', ttl, TTL_BOUNDS) / 1000),
      limit: limit === undefined ? undefined : limitIn(limit),
      audiences: given.text('audience')?.split('\n'),
    };
    return async (api, { isJson, err }) => {
      // The key makes its user known, so a mistyped name shows only beforehand.
      const isUnknown = await isUnknownUser(api, user);
      const value = readAs(createdApiKey, await api.post(PATH, body));
      const note = `Created ${value.id}, which expires at ${value.expiresAt}. It is shown once:`;
      if (!isJson) err(`${printable(note)}\n`);
      if (isUnknown) warnOfUnknownUser({ err }, user);
      return { value, text: `${printable(value.key)}\n` };
    };
  },
};

const REVOKE: CommandSpec = {
  usage: 'revoke <id>',
  description: 'Permanently revoke an API key on every replica',
  prepare: ({ words: [id = ''] }) => {
    if (id.startsWith('halo_')) throw new UsageError('specify the key’s ID, from `halo key list`');
    return async (api) => {
      const value = readAs(apiKey, await api.delete(`${PATH}/${encodeURIComponent(id)}`));
      return { value, text: `${printable(`Revoked ${value.name} of ${value.user}.`)}\n` };
    };
  },
};

export const KEY_COMMANDS: CommandGroup = {
  name: 'key',
  description: 'List, create and revoke API keys for gateway calls',
  commands: [LIST, CREATE, REVOKE],
};
