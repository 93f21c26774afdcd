/** The `halo audit archives` and `halo audit accept-moved` commands. */

import type { BodyOf } from '#client/api/operations.js';
import type { Api } from '#command-line/api/api.js';
import { type Received, readAs } from '#command-line/api/read-response.js';
import type { CommandOutput, CommandSpec } from '#command-line/program/command.js';
import { type Column, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { numberText } from '#command-line/program/progress-line.js';
import { newestOnTop, screenfulTable } from '#command-line/program/screenful.js';
import { type archive, archiveList, movedArchives } from './schemas.js';

type Row = Received<typeof archive>;

const PAGE_MAX = 500;

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'FILE', value: ({ file }) => file },
  { heading: 'RECORDS', value: ({ from, to }) => `${from} to ${to}` },
  { heading: 'UNTIL', value: ({ lastAt }) => lastAt },
  { heading: 'BYTES', value: ({ bytes }) => numberText(bytes) },
  { heading: 'STATE', value: ({ state, absence }) => absence ?? state },
];

export const ARCHIVES_COMMAND: CommandSpec = {
  usage: 'archives',
  description: 'List the archives of old records; exits with code 1 if retention is held up',
  prepare: () => (api) => showArchives(api),
};

export const ACCEPT_MOVED_COMMAND: CommandSpec = {
  usage: 'accept-moved',
  description: 'Accept that the missing archives were moved on purpose, so that retention resumes',
  options: [
    { name: 'reason', value: 'TEXT', help: 'Where the archives are now (required)' },
    { name: 'through', value: 'FILE', help: 'Name of the last archive to accept (default: all)' },
  ],
  prepare: ({ given }) => {
    const reason = given.text('reason');
    if (reason === undefined) throw new UsageError('specify with --reason where they are now');
    return (api) => acceptMoved(api, { reason, through: given.text('through') });
  },
};

async function acceptMoved(
  api: Api,
  body: BodyOf<'POST /api/v1/audit/accept-moved'>,
): Promise<CommandOutput> {
  const value = readAs(movedArchives, await api.call('POST /api/v1/audit/accept-moved', { body }));
  const lines = value.files.map((file) => `Accepted as moved: ${file}\n`);
  return { value, text: lines.join('') || 'No missing archive was found to accept.\n' };
}

async function showArchives(api: Api): Promise<CommandOutput> {
  const pageAt = async (cursor?: string) =>
    readAs(
      archiveList,
      await api.call('GET /api/v1/audit/archives', { query: { limit: PAGE_MAX, cursor } }),
    );
  let page = await pageAt();
  const items = [...page.items];
  while (page.next !== undefined) {
    page = await pageAt(page.next);
    items.push(...page.items);
  }
  const { obstacle } = page;
  const heldUp = obstacle
    ? `${printable(`Retention is held up. ${obstacle.detail} ${obstacle.nextStep}`)}\n`
    : '';
  const rows = newestOnTop(items, ({ lastAt }) => Date.parse(lastAt));
  const text =
    items.length === 0
      ? `No audit records are archived.\n${heldUp}`
      : screenfulTable(COLUMNS, rows, heldUp);
  return { value: { items, obstacle }, text, hasFailed: obstacle !== undefined };
}
