/** `halo approvals`. */

import type { Api } from '../../../command-line/api.js';
import type { CommandOutput } from '../../../command-line/command.js';
import { type Column, tableText } from '../../../command-line/console.js';
import { itemsOf, moreText } from '../../../command-line/pages.js';
import type { Received } from '../../../command-line/read-response.js';
import { pendingApproval } from './schemas.js';

/** The most that one page of the API holds. */
const PAGE_LIMIT_MAX = 100;

type Waiting = Received<typeof pendingApproval>;

const COLUMNS: ReadonlyArray<Column<Waiting>> = [
  { heading: 'REF', value: ({ ref }) => ref },
  { heading: 'WHO', value: ({ principal }) => partyText(principal) },
  { heading: 'ACTION', value: ({ action }) => action },
  { heading: 'WHAT', value: ({ resource }) => partyText(resource) },
  { heading: 'REQUESTED BY', value: ({ by }) => partyText(by) },
  { heading: 'UNTIL', value: ({ expiresAt }) => expiresAt },
];

const ARGUMENTS: Column<Waiting> = {
  heading: 'ARGUMENTS',
  // Never shortened: the approval covers all of them.
  value: (waiting) => (waiting.arguments ? JSON.stringify(waiting.arguments) : ''),
};

/** Up to `limit` decisions that wait for a person. */
export async function listApprovals(api: Api, limit: number): Promise<CommandOutput> {
  const found = await itemsOf(api, '/api/v1/approvals', pendingApproval, { limit }, PAGE_LIMIT_MAX);
  const waiting = found.items;
  const columns = waiting.some((one) => one.arguments) ? [...COLUMNS, ARGUMENTS] : COLUMNS;
  const text = waiting.length === 0 ? 'No pending approvals.\n' : tableText(columns, waiting);
  return { value: found, text: text + moreText(found.more, limit) };
}

function partyText({ type, id }: Waiting['by']): string {
  return `${type}::${id}`;
}
