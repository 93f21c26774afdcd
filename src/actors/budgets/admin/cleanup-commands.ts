/**
 * The `halo budget` commands that clean up: they release the reservations (holds) that a crashed
 * gateway left open, and purge the counters of users or other subjects that are long idle.
 */

import { type BodyOf, operation } from '#client/api/operations.js';
import type { Api } from '#command-line/api/api.js';
import { fetchItems, LIMIT, limitOf, listingText } from '#command-line/api/pages.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import { reasonOf } from '#command-line/options/reason-option.js';
import type { CommandOutput, CommandSpec } from '#command-line/program/command.js';
import { below, type Column, factsText, tableText } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { openHold, parseDays, purgedCounters, RETAIN_DAYS_MAX, releasedHold } from '../schemas.js';
import { amountText, resolveSubject } from './cli-output.js';

type Hold = Received<typeof openHold>;
type Item = Hold['items'][number];

const PAGE_MAX = 500;

export const REASON = {
  name: 'reason',
  value: 'TEXT',
  help: 'Reason, recorded in the audit log (required)',
};

const ITEM_COLUMNS: readonly Column<Item>[] = [
  { heading: 'BUDGET', value: ({ budget }) => budget },
  { heading: 'SUBJECT', value: ({ subject }) => subject },
  { heading: 'AMOUNT', value: ({ amount, unit }) => amountText(amount, unit) },
];
const HOLD_COLUMNS: readonly Column<Hold & Item>[] = [
  below({ heading: 'GATEWAY', value: ({ gateway }) => gateway }),
  below({ heading: 'HOLD', value: ({ id }) => id }),
  ...ITEM_COLUMNS,
  below({
    heading: 'EXPIRES',
    value: (hold) => hold.expiresAt + (hold.isExpired ? ' (expired)' : ''),
  }),
];

const HOLDS: CommandSpec = {
  usage: 'holds [budget] [subject]',
  description: 'List the holds that are not settled',
  options: [
    { name: 'gateway', value: 'ID', help: 'Only holds of this gateway' },
    { name: 'expired', help: 'Only expired holds' },
    LIMIT,
  ],
  prepare: ({ words: [budget, subject], given }) => {
    const expired = given.on('expired') ? 'true' : undefined;
    const limit = limitOf(given);
    const query = { budget, subject, gateway: given.text('gateway'), expired };
    return async (api, output) => {
      const id = budget && subject && (await resolveSubject(api, budget, subject, output));
      const request = operation('GET /api/v1/holds', {
        query: { ...query, subject: id || subject },
      });
      const value = await fetchItems(api, request, openHold, { limit, pageLimitMax: PAGE_MAX });
      const text = listingText(value, limit, (holds) => {
        const rows = holds.flatMap((hold) => hold.items.map((item) => ({ ...hold, ...item })));
        return rows.length === 0 ? 'No open holds.\n' : tableText(HOLD_COLUMNS, rows);
      });
      return { value, text };
    };
  },
};

const NOTHING_RELEASED =
  'Nothing to release. `halo budget holds` lists open holds with the IDs of their gateways.\n';

const RELEASE: CommandSpec = {
  usage: 'release <gateway> [hold]',
  description: 'Release a hold of the gateway with this ID; usage reported later still counts',
  options: [REASON, { name: 'expired', help: 'Release all expired holds of the gateway' }],
  prepare: ({ words: [gateway = '', id], given }) => {
    if (given.on('expired') === (id !== undefined)) {
      throw new UsageError('specify either a hold or --expired');
    }
    const body = { gateway, reason: reasonOf(given) };
    return async (api) => {
      const released: Item[] = [];
      for (const one of id === undefined ? await expiredHolds(api, gateway) : [id]) {
        const response = await api.call('POST /api/v1/holds/{id}/release', {
          path: { id: one },
          body,
        });
        released.push(...readAs(releasedHold, response).released);
      }
      const text = released.length === 0 ? NOTHING_RELEASED : tableText(ITEM_COLUMNS, released);
      return { value: { released }, text };
    };
  },
};

async function expiredHolds(api: Api, gateway: string): Promise<string[]> {
  const request = operation('GET /api/v1/holds', { query: { gateway, expired: 'true' } });
  const paging = { limit: Number.POSITIVE_INFINITY, pageLimitMax: PAGE_MAX };
  return (await fetchItems(api, request, openHold, paging)).items.map(({ id }) => id);
}

const PURGE: CommandSpec = {
  usage: 'purge <budget>',
  description: 'Delete counters of a total budget, which resets their usage; overrides are kept',
  options: [
    REASON,
    { name: 'idle', value: 'DAYS', help: 'Only counters unused for this long, such as 30d' },
    { name: 'all', help: 'All counters, whenever they were last used' },
  ],
  prepare: ({ words: [budget = ''], given }) => {
    const idle = given.text('idle');
    if (given.on('all') === (idle !== undefined)) {
      throw new UsageError('specify either --idle or --all');
    }
    const idleDays = idle === undefined ? 0 : parseDays(idle);
    if (idleDays === undefined) {
      throw new UsageError(`--idle must be a number of days from 1d to ${RETAIN_DAYS_MAX}d`);
    }
    const body = { idleDays, reason: reasonOf(given) };
    return (api) => purge(api, budget, body);
  },
};

async function purge(
  api: Api,
  budget: string,
  body: BodyOf<'POST /api/v1/budgets/{name}/purge'>,
): Promise<CommandOutput> {
  const value = { purged: 0, kept: 0 };
  let cursor: string | undefined;
  do {
    const response = await api.call('POST /api/v1/budgets/{name}/purge', {
      path: { name: budget },
      body: { ...body, cursor },
    });
    const { purged, kept, next } = readAs(purgedCounters, response);
    value.purged += purged;
    value.kept += kept;
    cursor = next;
  } while (cursor !== undefined);
  const facts = [
    ['purged', String(value.purged)],
    ['kept', String(value.kept)],
  ] as const;
  return { value, text: factsText(facts) };
}

export const CLEANUP_COMMANDS: readonly CommandSpec[] = [HOLDS, RELEASE, PURGE];
