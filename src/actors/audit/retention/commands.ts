import type { Api } from '../../../command-line/api.js';
import type { CommandOutput, CommandSpec } from '../../../command-line/command.js';
import { type Column, printable, tableText } from '../../../command-line/console.js';
import { numberText } from '../../../command-line/progress-line.js';
import { type Received, readAs } from '../../../command-line/read-response.js';
import { type archive, archiveList } from './schemas.js';

type Row = Received<typeof archive>;

const PATH = '/api/v1/audit/archives?limit=500';

const COLUMNS: readonly Column<Row>[] = [
  { heading: 'FILE', value: ({ file }) => file },
  { heading: 'RECORDS', value: ({ from, to }) => `${from} to ${to}` },
  { heading: 'UNTIL', value: ({ lastAt }) => lastAt },
  { heading: 'BYTES', value: ({ bytes }) => numberText(bytes) },
  { heading: 'STATE', value: ({ state }) => state },
];

export const ARCHIVES_COMMAND: CommandSpec = {
  usage: 'archives',
  description: 'List the archives of old records; exits with code 1 if retention is held up',
  prepare: () => (api) => showArchives(api),
};

async function showArchives(api: Api): Promise<CommandOutput> {
  let page = readAs(archiveList, await api.get(PATH));
  const items = [...page.items];
  while (page.next !== undefined) {
    page = readAs(archiveList, await api.get(`${PATH}&cursor=${encodeURIComponent(page.next)}`));
    items.push(...page.items);
  }
  const { obstacle } = page;
  const table = items.length === 0 ? 'No audit records are archived.\n' : tableText(COLUMNS, items);
  const heldUp =
    obstacle && printable(`Retention is held up. ${obstacle.detail} ${obstacle.nextStep}`);
  const text = heldUp === undefined ? table : `${table}${heldUp}\n`;
  return { value: { items, obstacle }, text, hasFailed: obstacle !== undefined };
}
