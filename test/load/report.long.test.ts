import { readdirSync } from 'node:fs';
import t from 'tap';
import { deviceAuthRatios, deviceAuthVerdicts } from '#load/harness/device-auth-targets.js';
import { fsyncTimes } from '#load/harness/disk.js';
import type { LoadOptions } from '#load/harness/options.js';
import { cpuRatio, type Measured } from '#load/harness/rounds.js';
import { RECORD_COLUMNS } from '#load/report/record-columns.js';
import { isOk, type LoadReport, machineFacts, reportOf, verdict } from '#load/report/report.js';
import { reportText } from '#load/report/report-text.js';
import { containing, matches, throwsWith } from '../fixtures/match.js';

const options: LoadOptions = {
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
};

function measured(name: string, cpuUs: number, changes: Partial<Measured> = {}): Measured {
  return {
    name,
    answered: 300_000,
    errors: 0,
    wrong: 0,
    firstWrong: '',
    requestsPerSecond: 100_000,
    p50Ms: 1,
    p95Ms: 2,
    p99Ms: 3,
    maxMs: 20,
    serverCpuUs: cpuUs,
    databaseCpuUs: 0,
    generatorCpuUs: 10,
    serverCores: 1,
    generatorCores: 1,
    otherCores: 0.25,
    rssBytes: 100e6,
    rssPeakBytes: 120e6,
    roundsCpuUs: [cpuUs, cpuUs, cpuUs],
    roundsPerSecond: [1, 1, 1],
    ...changes,
  };
}

function verdictsFor(halos: Partial<Measured>, changes: Partial<LoadOptions> = {}): string[] {
  const all = [
    measured('halos', 7, halos),
    measured('bare-uws', 6),
    measured('bare-look-up', 7),
    measured('fastify-pg', 60),
  ];
  return deviceAuthVerdicts(all, { ...options, ...changes })
    .filter(({ met }) => !met)
    .map(({ what, mandatory }) => `${mandatory ? 'mandatory' : 'target'}: ${what}`);
}

t.test('a run within its targets meets every verdict', async (t) => {
  t.strictSame(verdictsFor({}), []);
});

t.test('a p95 of 50 ms, an incorrect response and an error each fail the run', async (t) => {
  t.strictSame(verdictsFor({ p95Ms: 50, p99Ms: 9 }), ['mandatory: halos p95']);
  t.strictSame(verdictsFor({ p95Ms: 49.99, p99Ms: 9 }), []);
  t.strictSame(verdictsFor({ wrong: 1 }), ['mandatory: halos incorrect responses']);
  t.strictSame(verdictsFor({ errors: 1 }), ['mandatory: halos errors']);
  const all = [
    measured('halos', 10),
    measured('bare-uws', 6, { wrong: 1 }),
    measured('bare-look-up', 7),
    measured('fastify-pg', 60),
  ];
  t.notOk(isOk(deviceAuthVerdicts(all, options), false), 'a faulty baseline fails');
});

t.test('a run without responses fails', async (t) => {
  const nan = [Number.NaN, Number.NaN, Number.NaN];
  t.not(verdictsFor({ answered: 0, roundsCpuUs: nan }).length, 0);
  const all = [
    measured('halos', 10, { answered: 0 }),
    measured('bare-uws', 6),
    measured('bare-look-up', 7),
    measured('fastify-pg', 60),
  ];
  t.notOk(isOk(deviceAuthVerdicts(all, options), false));
});

t.test('the CPU target depends on the backend and the front end', async (t) => {
  const cases = [
    [1.2, 'file', 'bare-look-up'],
    [1.3, 'postgres', 'bare-look-up'],
    [1.4, 'postgres', 'node-http-look-up'],
  ] as const;
  for (const [limit, backend, floor] of cases) {
    const isMet = (cpuOfFloor: number) =>
      deviceAuthVerdicts(
        [measured('halos', 7), measured(floor, 7)],
        { ...options, backend },
        { cpuOfFloor },
      ).every(({ met }) => met);
    t.strictSame([isMet(limit - 0.01), isMet(limit + 0.01)], [true, false], String(limit));
  }
});

t.test('the other targets are for one saturated server with 64 connections', async (t) => {
  const bad = { p99Ms: 20, roundsCpuUs: [100, 100, 100], serverCpuUs: 100 };
  t.equal(verdictsFor(bad).length, 2);
  t.strictSame(verdictsFor(bad, { connections: 63 }), []);
  t.strictSame(verdictsFor(bad, { rate: 1000 }), []);
  t.strictSame(verdictsFor(bad, { backend: 'postgres', replicas: 2 }), []);
});

t.test('a missed target fails a run only when it is enforced', async (t) => {
  const verdicts = [verdict('a', 3, ['at most', 2, '']), verdict('b', 1, ['at most', 2, ''], true)];
  t.ok(isOk(verdicts, false));
  t.notOk(isOk(verdicts, true));
  t.notOk(isOk([verdict('b', 3, ['at most', 2, ''], true)], false));
  t.notOk(isOk([verdict('b', Number.NaN, ['at least', 2, ''], true)], false), 'NaN fails');
});

t.test('a ratio is the median of the rounds’ ratios, so that drift cancels out', async (t) => {
  const slowing = measured('halos', 0, { roundsCpuUs: [10, 20, 40] });
  const baseline = measured('bare-uws', 0, { roundsCpuUs: [5, 10, 20] });
  t.equal(cpuRatio(slowing, baseline), 2);
});

t.test('the report fits the line width and does not identify the machine', async (t) => {
  const all = [
    measured('halos', 10, { wrong: 2, firstWrong: 'status 500' }),
    measured('bare-uws', 6),
    measured('bare-look-up', 7),
    measured('fastify-pg', 60),
  ];
  const verdicts = deviceAuthVerdicts(all, options);
  const report: LoadReport = {
    profile: 'device-auth',
    startedAt: '2026-01-01T00:00:00.000Z',
    options,
    machine: await machineFacts(t.testdir({})),
    kinds: [{ kind: 'enroll', answered: 5, p50Ms: 1, p95Ms: 2, p99Ms: 3, maxMs: 4.5 }],
    measured: all,
    facts: { somethingPerSecond: 123_456 },
    verdicts,
    ok: isOk(verdicts, false),
  };
  const text = reportText(report);
  for (const line of text.split('\n')) t.ok(line.length <= 80, `${line.length} columns: ${line}`);
  for (const wanted of [
    'req/s',
    'p95',
    'halos',
    'fastify-pg',
    '6 times',
    '0.25 cores',
    'load average',
    'host speed: an empty HTTP request takes',
    'fsync of 4 KiB',
    'enroll',
    'FAILED',
  ]) {
    matches(t, text, containing(wanted));
  }
  matches(t, text, containing('first incorrect response from halos: status 500'));
  matches(t, text, containing('Something: 123456 a second'));
  t.ok(report.machine.emptyRequestUs > 1, 'the host’s speed is measured');
  t.strictSame(Object.keys(report.machine).sort(), [
    'architecture',
    'cores',
    'emptyRequestUs',
    'fsync',
    'kernel',
    'loadAverage',
    'memoryBytes',
    'node',
    'postgres',
    'processor',
  ]);
});

async function reportWith(directory: string, all: Measured[], ofFloor = {}): Promise<LoadReport> {
  const context = { directory, startedAt: '2026-01-01T00:00:00.000Z', notes: ['A note.'] };
  const found = {
    measured: all,
    facts: { ...ofFloor, ...deviceAuthRatios(all) },
    verdicts: deviceAuthVerdicts(all, options, ofFloor),
  };
  return reportOf(options, context, undefined, found);
}

t.test('targets and columns for absent baselines are neither applied nor recorded', async (t) => {
  const all = [measured('halos', 10), measured('node-http', 5), measured('node-http-look-up', 8)];
  const report = await reportWith(t.testdir({}), all);
  t.strictSame(report.facts, {});
  t.strictSame(
    report.verdicts.filter(({ mandatory }) => !mandatory).map(({ what }) => what),
    [],
  );
  t.strictSame(
    RECORD_COLUMNS['device-auth']
      .filter(([, of]) => of(report) === undefined)
      .map(([title]) => title),
    ['CPU / the floor’s', '16 headers: CPU / the floor’s', 'Fastify CPU / Halos'],
  );
  t.strictSame(
    RECORD_COLUMNS.holds.find(([title]) => title === '`UPDATE` CPU / Halos')?.[1](report),
    undefined,
  );
});

t.test('another checkout has a ratio and a target', async (t) => {
  const bare = [measured('node-http', 2), measured('node-http-look-up', 4)];
  const all = [measured('halos', 10), ...bare, measured('other', 8)];
  const { facts } = await reportWith(t.testdir({}), all);
  const verdicts = deviceAuthVerdicts(all, options, { cpuOfOtherCheckout: 1.25 });
  matches(t, facts, { rateOfOtherCheckout: 1 });
  t.strictSame(
    verdicts.filter(({ mandatory }) => !mandatory).map(({ what, met }) => [what, met]),
    [['CPU / other checkout', false]],
  );
});

t.test('the report has the front end that the server logged, and the notes', async (t) => {
  const all = [measured('halos', 10), measured('bare-uws', 5), measured('bare-look-up', 8)];
  const logs = { 'bare-uws.log': 'ready\n', 'halos.log': '{"front":"portable","threads":1}\n' };
  const report = await reportWith(t.testdir(logs), all);
  t.equal(report.front, 'portable');
  matches(t, reportText(report), containing('HTTP front end: portable\nA note.\n'));
});

t.test('a figure that was not measured is shown as missing and meets no target', async (t) => {
  const missing = { otherCores: Number.NaN, rssBytes: Number.NaN, serverCores: Number.NaN };
  const all = ['halos', 'bare-uws', 'bare-look-up'].map((name) =>
    measured(name, Number.NaN, missing),
  );
  const report = await reportWith(t.testdir({}), all, { cpuOfFloor: Number.NaN });
  const text = reportText(report);
  t.notMatch(text, /NaN|HTTP front end/);
  t.match(text, /^– +CPU \/ the floor’s: not measured, target/m);
  matches(t, text, containing('Background load was not measured.'));
  t.strictSame(JSON.parse(JSON.stringify(report)).facts.cpuOfFloor, null);
  t.ok(report.ok, 'the run passes');
  t.match(
    text,
    /tuning goals.*\n(.+\n)+\nRequirements\nmet +every server answered.*\nmet +halos p95/,
  );
  t.match(text, /\nhalos: \d+ requests a second, p95 .*\nPASSED\. Every requirement is met\.$/);
  const enforced = { ...report, options: { ...report.options, enforce: true }, ok: false };
  t.match(reportText(enforced), /\nFAILED\. .* goals met: 1 of 2\.$/);
  t.notOk(isOk(report.verdicts, true), 'unless targets are enforced');
});

t.test('fsync latency is measured on a temporary file', async (t) => {
  const directory = t.testdir({});
  const { p50Ms, p99Ms } = fsyncTimes(directory);
  t.ok(p50Ms > 0 && p99Ms >= p50Ms && p99Ms < 60_000, `${p50Ms} ms, p99 ${p99Ms} ms`);
  t.strictSame(readdirSync(directory), []);
  throwsWith(t, () => fsyncTimes(`${directory}/absent`), { code: 'ENOENT' });
});
