/** The `halo leader` commands: list leases, show their history, and request a step-down. */

import type { Api } from '#command-line/api/api.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import type { CommandGroup, CommandOutput } from '#command-line/program/command.js';
import type { Column } from '#command-line/program/console.js';
import { screenfulTable } from '#command-line/program/screenful.js';
import {
  type begunTerm,
  endingTerm,
  leaseList,
  type lease as leaseSchema,
  termList,
} from './schemas.js';

type Term = Pick<Received<typeof begunTerm>, 'holder' | 'token'>;

const HOLDER: Column<Term> = { heading: 'HOLDER', value: ({ holder }) => holder };
const TOKEN: Column<Term> = { heading: 'TOKEN', value: ({ token }) => String(token) };
const LEASES: readonly Column<Received<typeof leaseSchema>>[] = [
  { heading: 'LEASE', value: ({ lease }) => lease },
  HOLDER,
  TOKEN,
  { heading: 'LEFT', value: ({ remainingMs }) => leftText(remainingMs) },
];
const TERMS: readonly Column<Received<typeof begunTerm>>[] = [
  TOKEN,
  HOLDER,
  { heading: 'BEGAN', value: ({ beganAt }) => beganAt },
];

export const LEADER_COMMANDS: CommandGroup = {
  name: 'leader',
  description: 'List leases, show leader history, or request a step-down',
  commands: [
    {
      usage: 'list',
      description: 'List leases and their holders (default)',
      isDefault: true,
      prepare: () => async (api) =>
        listed(readAs(leaseList, await api.call('GET /api/v1/leases')), LEASES, 'No leases yet.\n'),
    },
    {
      usage: 'history <lease>',
      description: 'Show a lease’s past holders, newest term first',
      prepare:
        ({ words: [lease = ''] }) =>
        async (api) =>
          listed(
            readAs(
              termList,
              await api.call('GET /api/v1/leases/{lease}/terms', { path: { lease } }),
            ),
            TERMS,
            'No terms yet.\n',
          ),
    },
    {
      usage: 'step-down <lease>',
      description: 'Ask a lease holder to step down so that another replica takes over',
      prepare:
        ({ words: [lease = ''] }) =>
        (api) =>
          askToStepDown(api, lease),
    },
  ],
};

function listed<Row>(
  value: { readonly items: readonly Row[] },
  columns: readonly Column<Row>[],
  none: string,
): CommandOutput {
  const rows = value.items;
  return { value, text: rows.length === 0 ? none : screenfulTable(columns, rows) };
}

async function askToStepDown(api: Api, lease: string): Promise<CommandOutput> {
  const value = await api.call('POST /api/v1/leases/{lease}/step-down', { path: { lease } });
  const { holder, token } = readAs(endingTerm, value);
  const text = `${holder} was asked to release ${lease}, term ${token}.\n`;
  return { value, text };
}

function leftText(remainingMs: number): string {
  if (remainingMs <= 0) return 'no holder';
  return `${(remainingMs / 1_000).toFixed(1)} s`;
}
