import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { containing, matches } from '../fixtures/match.js';
import { BARE, checkedReport, folder, run } from './fixtures/load-run.js';

t.test('a load usage error exits with code 2 and starts nothing', async (t) => {
  const { code, stderr } = await run(folder(t), 'device-auth', '--replicas', '2');
  t.equal(code, 2);
  t.match(stderr, /multiple replicas require --backend postgres/);
});

t.test('a short file backend run measures all four servers and cleans up', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'device-auth',
    '--duration',
    '1',
    '--rounds',
    '1',
    '--devices',
    '50',
    '--connections',
    '8',
    '--json',
    json,
  );
  const report = checkedReport(t, ended, json);
  t.strictSame(
    report.measured.map(({ name, wrong, errors }) => ({ name, wrong, errors })),
    ['halos', BARE.constant, BARE.lookUp, 'fastify-pg'].map((name) => ({
      name,
      wrong: 0,
      errors: 0,
    })),
  );
  for (const { name, answered, serverCpuUs, p95Ms, rssBytes } of report.measured) {
    t.ok(answered > 0 && serverCpuUs > 1 && p95Ms > 0 && rssBytes > 1e6, `${name} was measured`);
    matches(t, ended.stdout, containing(name));
  }
  t.ok(report.facts['requestsPerCatchUp']! >= 1, 'the server reports requests per catch-up');
  t.ok(report.machine.fsync.p99Ms > 0 && report.machine.postgresFsync!.p99Ms > 0);
  t.strictSame(
    readdirSync(directory).filter((name) => name.startsWith('halos-load')),
    [],
  );
});

t.test('two replicas on one database authenticate each other’s devices', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'device-auth',
    '--backend',
    'postgres',
    '--replicas',
    '2',
    '--duration',
    '1',
    '--rounds',
    '1',
    '--devices',
    '50',
    '--connections',
    '8',
    '--json',
    json,
  );
  const { measured } = checkedReport(t, ended, json);
  t.ok(measured.every(({ answered }) => answered > 0));
});

t.test('a server authenticates devices that were seeded directly', async (t) => {
  for (const backend of ['file', 'postgres']) {
    const directory = folder(t);
    const json = join(directory, 'report.json');
    const ended = await run(
      directory,
      'device-scale',
      '--backend',
      backend,
      '--duration',
      '0.3',
      '--rounds',
      '1',
      '--devices',
      '12345',
      '--connections',
      '8',
      '--json',
      json,
    );
    const { measured, facts } = checkedReport(t, ended, json);
    t.ok(measured.every(({ answered, wrong }) => answered > 0 && wrong === 0));
    const { replayedPerSecond, startedPerSecond, cpuRatio } = facts;
    // With so few devices, the difference between two startup times may be negative.
    t.ok(replayedPerSecond !== undefined && startedPerSecond! > 0 && cpuRatio! > 0);
  }
});
