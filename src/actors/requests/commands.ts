/**
 * The `halo request` commands for temporary access, and `halo exception` for exceptions to a rule.
 */

import { operation, type QueryOf } from '#client/api/operations.js';
import type { Api } from '#command-line/api/api.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import { forIntendedUser, forKnownUser, YES_TO_USER } from '#command-line/api/unknown-user.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parseDurationMs } from '#command-line/options/option-values.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { DAY_MS } from '#runtime/time/units.js';
import { exceptionsText, requestListOutput, requestOutput } from './cli-output.js';
import { EXCEPTION_KIND } from './exception-kind.js';
import { accessRequest, STATUSES } from './schemas.js';

/** The API's maximum page size. */
const PAGE_LIMIT_MAX = 500;
const REASON: OptionSpec<'reason'> = {
  name: 'reason',
  value: 'TEXT',
  help: 'Reason, recorded in the audit log (required)',
};
const FOR: OptionSpec<'for'> = {
  name: 'for',
  value: 'TIME',
  help: 'Duration, such as 2h (default 1h, capped at the maximum)',
};
/** The bounds of `--for`. They are wide, because the server caps a grant, at 30 days at most. */
const TIME_BOUNDS = { minMs: 1_000, maxMs: 365 * DAY_MS, likelyMaxMs: 30 * DAY_MS };

const LIST: CommandSpec = {
  usage: 'list',
  description: 'List access requests, newest first (default)',
  isDefault: true,
  options: [
    {
      name: 'status',
      value: 'STATUS',
      help: `Only requests with this status: ${STATUSES.join(', ')}`,
    },
    { name: 'user', value: 'USER', help: 'Only requests for this user' },
    LIMIT,
  ],
  prepare: ({ given }) => {
    const status = given.text('status');
    if (status !== undefined && !STATUSES.some((known) => known === status)) {
      throw new UsageError(`--status must be one of ${STATUSES.join(', ')}`);
    }
    const limit = limitOf(given);
    const query = { status, user: given.text('user') };
    return forKnownUser(query.user, async (api) => {
      const found = await fetchRequests(api, query, limit);
      const text = listingText(found, limit, (items) => requestListOutput(found, items).text);
      return { value: found, text };
    });
  },
};

const CREATE: CommandSpec = {
  usage: 'create <kind> <item>',
  description: 'Request an item listed in requests.yaml, such as role approver',
  options: [
    { name: 'user', value: 'USER', help: 'User who gets access (required with an admin token)' },
    FOR,
    REASON,
    YES_TO_USER,
  ],
  prepare: ({ words: [kind = '', item = ''], given }) => {
    const body = {
      kind,
      item,
      user: given.text('user'),
      ...timeIn(given),
      reason: reasonOf(given),
    };
    return forIntendedUser(body.user, given.on('yes'), async (api) =>
      requestOutput(await api.call('POST /api/v1/requests', { body })),
    );
  },
};

const SHOW: CommandSpec = {
  usage: 'show <id>',
  description: 'Show an access request',
  prepare:
    ({ words: [id = ''] }) =>
    async (api) =>
      requestOutput(await api.call('GET /api/v1/requests/{id}', { path: { id: id.trim() } })),
};

const ACTIONS = {
  approve: 'Approve a request; access starts immediately',
  deny: 'Deny a request',
  end: 'End granted access before it expires',
} as const;

function actionCommand(word: keyof typeof ACTIONS): CommandSpec {
  return {
    usage: `${word} <id>`,
    description: ACTIONS[word],
    options: [REASON],
    prepare: ({ words: [id = ''], given }) => {
      const input = { path: { id: id.trim() }, body: { reason: reasonOf(given) } };
      return async (api: Api) =>
        requestOutput(await api.call(`POST /api/v1/requests/{id}/${word}`, input));
    },
  };
}

export const REQUEST_COMMANDS: CommandGroup = {
  name: 'request',
  description: 'Request and approve just-in-time access',
  commands: [
    LIST,
    CREATE,
    SHOW,
    actionCommand('approve'),
    actionCommand('deny'),
    actionCommand('end'),
  ],
};

const HOLDER: OptionSpec<'user'> = {
  name: 'user',
  value: 'USER',
  help: 'User whose agents it covers (required)',
};
const ACTIVE_EXCEPTIONS = { kind: EXCEPTION_KIND, status: 'approved' };

const LIST_EXCEPTIONS: CommandSpec = {
  usage: 'list',
  description: 'List the active exceptions (default)',
  isDefault: true,
  options: [LIMIT],
  prepare: ({ given }) => {
    const limit = limitOf(given);
    return async (api) => {
      const value = await fetchRequests(api, ACTIVE_EXCEPTIONS, limit);
      return { value, text: listingText(value, limit, exceptionsText) };
    };
  },
};

const GRANT_EXCEPTION: CommandSpec = {
  usage: 'grant <rule>',
  description: 'Exempt another user from a rule that requests.yaml lists',
  options: [HOLDER, FOR, REASON, YES_TO_USER],
  prepare: ({ words: [rule = ''], given }) => {
    const body = { rule, user: holderIn(given), ...timeIn(given), reason: reasonOf(given) };
    return forIntendedUser(body.user, given.on('yes'), async (api) =>
      requestOutput(await api.call('POST /api/v1/exceptions', { body })),
    );
  },
};

const END_EXCEPTION: CommandSpec = {
  usage: 'end <rule>',
  description: 'End a user’s exceptions to a rule before they expire',
  options: [HOLDER, REASON],
  prepare: ({ words: [rule], given }) => {
    const user = holderIn(given);
    const reason = reasonOf(given);
    const query = { ...ACTIVE_EXCEPTIONS, user };
    return forKnownUser(user, async (api) => {
      const { items } = await fetchRequests(api, query, Number.POSITIVE_INFINITY);
      const ended = items.filter(({ item }) => item === rule).map(({ id }) => id);
      for (const id of ended) {
        await api.call('POST /api/v1/requests/{id}/end', { path: { id }, body: { reason } });
      }
      const hasFailed = ended.length === 0;
      const line = hasFailed
        ? `${user} has no active exception to ${rule}.`
        : `Ended. ${rule} applies to ${user} again.`;
      return { value: { ended }, text: `${printable(line)}\n`, hasFailed };
    });
  },
};

export const EXCEPTION_COMMANDS: CommandGroup = {
  name: 'exception',
  description: 'Exempt a user from one policy rule for a limited time',
  commands: [LIST_EXCEPTIONS, GRANT_EXCEPTION, END_EXCEPTION],
};

function holderIn(given: GivenOptions<string>): string {
  const user = given.text('user');
  if (!user) throw new UsageError('--user is required');
  return user;
}

function timeIn(given: GivenOptions<string>): { readonly seconds?: number } {
  const text = given.text('for');
  if (text === undefined) return {};
  return { seconds: Math.floor(parseDurationMs('--for', text, TIME_BOUNDS) / 1_000) };
}

function fetchRequests(api: Api, query: QueryOf<'GET /api/v1/requests'>, limit: number) {
  const request = operation('GET /api/v1/requests', { query });
  return fetchItems(api, request, accessRequest, { limit, pageLimitMax: PAGE_LIMIT_MAX });
}
