import { readFileSync } from 'node:fs';
import t from 'tap';
import { parseLoadOptions } from '#load/harness/options.js';
import { PROFILES } from '#load/harness/profile-list.js';
import { commandOf, RECORD_FILE, withRun } from '#load/report/record.js';
import { type LoadReport, verdict } from '#load/report/report.js';
import { containing, matches } from '../fixtures/match.js';

const BEFORE = [
  '# Performance',
  '',
  '<!-- figures: written by `npm run load -- … --record` -->',
  '<!-- end of figures -->',
  '',
  'After.',
  '',
].join('\n');

/** Builds the report for that command line, with overrides from `found`. */
function report(command: string, found: Partial<LoadReport> = {}): LoadReport {
  const parsed = parseLoadOptions(command.match(/'[^']*'|\S+/g)?.map(unquoted) ?? []);
  if (parsed.kind !== 'run') throw new Error(`${command} is wrong usage.`);
  return {
    profile: parsed.options.profile,
    startedAt: '2026-01-02T03:04:05.678Z',
    options: parsed.options,
    machine: {
      cores: 2,
      processor: 'Some CPU',
      architecture: 'x64',
      memoryBytes: 1,
      kernel: '6.1',
      node: 'v26.1.0',
      postgres: '18.4',
      loadAverage: 0.5,
      fsync: { p50Ms: 1, p99Ms: 2 },
      emptyRequestUs: 40,
      postgresFsync: { p50Ms: 3, p99Ms: 4 },
    },
    measured: [],
    facts: {},
    verdicts: [],
    ok: true,
    ...found,
  };
}

const unquoted = (word: string): string => word.replaceAll("'", '');
const idle = (streams: number): Partial<LoadReport> => ({
  facts: { streams, coresMore: 0.0125 },
  verdicts: [
    verdict('added CPU cores', 0.0125, ['below', 0.01, '']),
    verdict('added memory', 1, ['below', 100, ' MB']),
    verdict('of something new', 2, ['at most', 1, '']),
  ],
});

t.test('a recorded run replaces the row with the same command', async (t) => {
  const first = withRun(BEFORE, report('idle-streams', idle(1)));
  const other = withRun(first, report('overload --duration 5'));
  const third = withRun(other, report('idle-streams --streams 7', idle(7)));
  const again = withRun(third, report('idle-streams --record', idle(3)));
  const rows = again.split('\n').filter((line) => line.startsWith('| `'));
  t.strictSame(
    rows.map((row) => row.split(' | ').slice(0, 2)),
    [
      ['| `overload --duration 5`', '–'],
      ['| `idle-streams`', '3'],
      ['| `idle-streams --streams 7`', '7'],
    ],
  );
  matches(
    t,
    rows[1],
    containing(
      '| 0.013 | – | 2 × Some CPU, empty request 40 µs, Node 26.1.0, PostgreSQL 18.4, fsync 3',
    ),
  );
  t.notMatch(again, /missed|\*\*|\(</, 'targets stay out of the manual');
  const headings = again.split('\n').filter((line) => line.startsWith('#'));
  t.strictSame(
    headings,
    ['# Performance', '### Load shedding', '### Idle gateway connections'],
    'in --list order',
  );
  const columns = again.split('\n').filter((line) => line.startsWith('|'));
  t.strictSame([...new Set(columns.slice(-4).map((line) => line.split('|').length))], [8]);
  t.equal(withRun(again, report('idle-streams', idle(3))), again, 'nothing is appended');
  t.ok(again.startsWith('# Performance\n') && again.endsWith('\nAfter.\n'), 'the rest is kept');
});

t.test('the command in a row reproduces the run', async (t) => {
  const given =
    "device-auth --rate 500 --backend postgres --server-args '--front portable' --record";
  const command = commandOf(report(given).options);
  t.equal(command, "device-auth --backend postgres --rate 500 --server-args '--front portable'");
  t.equal(commandOf(report(command).options), command);
  t.equal(commandOf(report('device-auth --backend file --rounds 3').options), 'device-auth');
});

t.test('a file without the markers is left alone', async (t) => {
  t.throws(() => withRun('# Performance\n', report('overload')), /is missing the markers/);
});

t.test('the performance page matches the format that runs write', async (t) => {
  const text = readFileSync(RECORD_FILE, 'utf8');
  const rows = (page: string): string[] => page.split('\n').filter((line) => /^[|#]/.test(line));
  const recorded = PROFILES.filter(({ title }) => text.includes(`\n### ${title}\n`));
  t.ok(recorded.length > 0);
  for (const { name } of recorded) {
    const written = rows(withRun(text, report(`${name} --duration 0.1`)));
    t.strictSame(
      written.filter((line) => !line.includes('--duration 0.1')),
      rows(text),
      'a run changes no row but its own',
    );
  }
});
