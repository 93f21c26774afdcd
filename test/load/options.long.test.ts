import { fileURLToPath } from 'node:url';
import t from 'tap';
import { parseLoadOptions } from '#load/harness/options.js';
import { PROFILES } from '#load/harness/profile-list.js';
import { containing, matches } from '../fixtures/match.js';
import { runSync } from '../fixtures/programs/child.js';

const PARSER = fileURLToPath(new URL('./fixtures/parse-options.js', import.meta.url));

/** Parses the command lines in one child process, and returns what each one printed. */
function parseInChild(...lines: string[]): { result: unknown; output: string }[] {
  const ended = runSync(process.execPath, [PARSER, ...lines]);
  const out = ended.out.split('\0');
  const err = ended.err.split('\0');
  return lines.map((_, at) => ({
    result: JSON.parse(out[2 * at + 1]!),
    output: `${out[2 * at]}${err[at]}`,
  }));
}

t.test('a profile without options uses its defaults', async (t) => {
  t.strictSame(parseLoadOptions(['device-auth']), {
    kind: 'run',
    options: {
      profile: 'device-auth',
      backend: 'file',
      replicas: 1,
      connections: 64,
      durationSeconds: 9,
      rounds: 3,
      devices: 1000,
      generator: 'autocannon',
      record: false,
      enforce: false,
      serverArgs: [],
    },
  });
});

t.test('every load option is parsed', async (t) => {
  const text =
    'device-scale --backend postgres --connections 256 --rate 5000 --duration 30 ' +
    '--rounds 5 --devices 50000 --generator autocannon --json out.json --record --enforce';
  const parsed = parseLoadOptions([...text.split(' '), '--server-args', '--front-threads 2']);
  t.strictSame(parsed, {
    kind: 'run',
    options: {
      profile: 'device-scale',
      backend: 'postgres',
      replicas: 1,
      connections: 256,
      rate: 5000,
      durationSeconds: 30,
      rounds: 5,
      devices: 50_000,
      generator: 'autocannon',
      jsonFile: 'out.json',
      record: true,
      enforce: true,
      serverArgs: ['--front-threads', '2'],
    },
  });
});

t.test('invalid load options are one-line usage errors', async (t) => {
  const wrong = [
    '',
    'device-typo',
    'device-auth --backend mysql',
    'device-auth --replicas 2',
    'device-auth --replicas 0 --backend postgres',
    'device-auth --connections many',
    'device-auth --connections 0',
    'device-auth --connections 1 --replicas 2 --backend postgres',
    'device-auth --duration -1',
    'device-auth --duration 1e3',
    'device-auth --duration 0',
    'device-auth --duration 0.25',
    'device-auth --devices 1',
    'device-scale --replicas 2 --backend postgres',
    'device-scale --devices 1000',
    'device-auth --rate 10',
    'device-auth --rate 5000 --generator wrk',
    'device-auth --generator ab',
    'device-auth --unknown',
    'device-auth --checkout ../other --record',
    'device-auth --against ../other --record',
    'holds --against ../other',
    'device-auth --backend file --database-delay 10',
    'round-trips --database-delay 0',
    'device-auth --streams 5',
    'idle-streams --streams 0',
    'holds --subjects 50',
    'holds --rate 5000',
    'usage --generator wrk',
    'budget-check --subjects 9',
    'idle-streams --backend file',
    'kill-fanout --replicas 1',
    'overload --rate 5000',
    'device-auth device-auth',
  ];
  for (const [at, { result, output }] of parseInChild(...wrong).entries()) {
    const text = wrong[at]!;
    t.strictSame(result, { kind: 'usage' }, text);
    t.match(output, /error: /, `${text}: the reason is printed`);
  }
});

t.test('load help lists every option and is not an error', async (t) => {
  const { result, output } = parseInChild('--help')[0]!;
  t.strictSame(result, { kind: 'help' });
  for (const option of ['--backend', '--replicas', '--rate', '--duration', '--devices', '--json']) {
    matches(t, output, containing(option));
  }
});

t.test('help, --list and the unknown-profile error name every profile', async (t) => {
  const [list, help, wrong] = parseInChild('--list', '--help', 'device-typo');
  t.strictSame(list?.result, { kind: 'help' });
  t.equal(list?.output.trimEnd().split('\n').length, PROFILES.length, 'one line per profile');
  for (const { name, summary } of PROFILES) {
    matches(t, list?.output, containing(`${name} `));
    matches(t, list?.output, containing(summary));
    matches(t, help?.output, containing(summary));
    matches(t, wrong?.output, containing(name));
  }
});

t.test('profiles with connections or a fixed rate have their own defaults', async (t) => {
  matches(t, parseLoadOptions(['idle-streams']), { options: { streams: 10_000, replicas: 1 } });
  matches(t, parseLoadOptions(['kill-fanout', '--streams', '7']), { options: { streams: 7 } });
  matches(t, parseLoadOptions(['device-auth-churn']), {
    options: { rate: 5_000, replicas: 2, backend: 'postgres' },
  });
});
