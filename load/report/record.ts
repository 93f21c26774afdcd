/**
 * Writes the figures of a run into `docs/reference/performance.md`. The text between two markers is
 * generated: one table per profile, with one row for the latest run of each command. Targets stay
 * in the run's own report.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { LoadOptions } from '../harness/options.js';
import { PROFILES, profileNamed } from '../harness/profile-list.js';
import { figure, fixed, NOT_MEASURED } from './figures.js';
import { RECORD_COLUMNS, type RecordColumn } from './record-columns.js';
import type { LoadReport } from './report.js';

/** Relative to the repository root, where `npm run` starts scripts. */
export const RECORD_FILE = 'docs/reference/performance.md';
const BEGIN = '<!-- figures: written by `npm run load -- … --record` -->';
const END = '<!-- end of figures -->';
const COMMAND = 'Command';
const MACHINE = 'Machine';

/** A row's cells, by column heading. */
type Row = ReadonlyMap<string, string>;
/** Rows by section heading, then by command. */
type Rows = Map<string, Map<string, Row>>;

/** Rewrites the figures of that run's command; throws when the file lacks the markers. */
export function recordRun(report: LoadReport): void {
  writeFileSync(RECORD_FILE, withRun(readFileSync(RECORD_FILE, 'utf8'), report));
}

/** Returns the page with this run's row added, replacing any row of the same command. */
export function withRun(text: string, report: LoadReport): string {
  const begin = text.indexOf(BEGIN);
  const end = text.indexOf(END);
  if (begin < 0 || end < begin)
    throw new Error(`${RECORD_FILE} is missing the markers around its figures.`);
  const from = begin + BEGIN.length;
  const rows = readRows(text.slice(from, end));
  const heading = profileNamed(report.profile)?.title ?? report.profile;
  rows.getOrInsert(heading, new Map<string, Row>()).set(commandOf(report.options), rowOf(report));
  return `${text.slice(0, from)}\n\n${tablesOf(rows)}\n${text.slice(end)}`;
}

function readRows(text: string): Rows {
  const rows: Rows = new Map();
  for (const section of text.split(/^### /m).slice(1)) {
    const [titles = [], , ...lines] = section
      .split('\n')
      .filter((line) => line.startsWith('|'))
      .map((line) => line.slice(2, -2).split(' | '));
    const ofProfile = lines.map((cells): [string, Row] => [
      /`([^`]+)`/.exec(cells[0] ?? '')?.[1] ?? '',
      new Map(titles.map((title, column) => [title, cells[column] ?? NOT_MEASURED])),
    ]);
    rows.set(section.split('\n', 1)[0] ?? '', new Map(ofProfile));
  }
  return rows;
}

/** Follows the order of the profile list, so that a run changes only its own row. */
function tablesOf(rows: Rows): string {
  return PROFILES.flatMap(({ name, title: heading, summary }) => {
    const ofProfile = [...(rows.get(heading)?.values() ?? [])];
    if (ofProfile.length === 0) return [];
    const titles = [COMMAND, ...RECORD_COLUMNS[name].map(([title]) => title), MACHINE];
    const lines = ofProfile.map((row) => titles.map((title) => row.get(title) ?? NOT_MEASURED));
    return [
      `### ${heading}\n`,
      `${summary.slice(0, 1).toUpperCase()}${summary.slice(1)}.\n`,
      line(titles),
      `|${'---|'.repeat(titles.length)}`,
      ...lines.map(line),
      '',
    ];
  }).join('\n');
}

const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

function rowOf(report: LoadReport): Row {
  const columns = RECORD_COLUMNS[report.options.profile];
  return new Map([
    [COMMAND, `\`${commandOf(report.options)}\``],
    ...columns.map((column): [string, string] => [column[0], cellOf(report, column)]),
    [MACHINE, machineText(report)],
  ]);
}

function cellOf(report: LoadReport, [, of]: RecordColumn): string {
  const value = of(report);
  return value === undefined ? NOT_MEASURED : figure(value);
}

/** The arguments of `npm run load --` that repeat a run, omitting the profile's defaults. */
export function commandOf(options: LoadOptions): string {
  const usual = profileNamed(options.profile);
  const { backend, replicas, connections, rate, durationSeconds, rounds, devices } = options;
  const chosen: readonly [name: string, value: unknown, usual: unknown][] = [
    ['backend', backend, usual?.backend],
    ['replicas', replicas, usual?.replicas],
    ['connections', connections, usual?.connections],
    ['rate', rate, usual?.rate],
    ['duration', durationSeconds, usual?.durationSeconds],
    ['rounds', rounds, usual?.rounds],
    ['devices', devices, usual?.devices],
    ['streams', options.streams, usual?.streams],
    ['subjects', options.subjects, usual?.subjects],
    ['records', options.records, usual?.records],
    ['database-delay', options.databaseDelayMs, usual?.databaseDelayMs],
    ['generator', options.generator, 'autocannon'],
    ['server-args', options.serverArgs.join(' '), ''],
  ];
  const given = chosen
    .filter(([, value, ofProfile]) => value !== ofProfile)
    .map(([name, value]) => ` --${name} ${/ /.test(String(value)) ? `'${value}'` : value}`);
  return `${options.profile}${given.join('')}`;
}

function machineText({ machine, front }: LoadReport): string {
  const { cores, processor, emptyRequestUs, node, postgres, fsync, postgresFsync } = machine;
  return [
    `${cores} × ${processor}`,
    `empty request ${fixed(emptyRequestUs, 0)} µs`,
    `Node ${node.slice(1)}`,
    ...(front === 'portable' ? ['portable front end'] : []),
    ...(postgres === '' ? [] : [`PostgreSQL ${postgres}`]),
    `fsync ${figure((postgresFsync ?? fsync).p50Ms)} ms`,
  ].join(', ');
}
