import { join } from 'node:path';
import t from 'tap';
import { BARE, BARE_RATIO, checkedReport, folder, run } from './fixtures/load-run.js';

t.test('decisions run at a fixed and at maximum rate, and each is in the audit log', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'decisions',
    '--rate',
    '100',
    '--duration',
    '0.3',
    '--against',
    process.cwd(),
    '--json',
    json,
  );
  const { verdicts, facts, notes } = checkedReport(t, ended, json);
  t.ok(verdicts.some(({ what, met }) => what === 'decisions missing from the audit log' && met));
  t.ok(notes?.some((line) => line.includes(' pause ')));
  for (const checkout of ['thisCheckout', 'otherCheckout']) {
    t.ok(facts[`${checkout}ServerCpuUs`]! > 0 && facts[`${checkout}DatabaseCpuUs`]! >= 0, checkout);
  }
});

t.test('holds and usage of one subject are counted exactly, on files and PostgreSQL', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.5', '--rounds', '1', '--connections', '8', '--json', json];
  const held = await run(directory, 'holds', ...short);
  const { measured, facts, verdicts } = checkedReport(t, held, json);
  t.strictSame(
    measured.map(({ name }) => name),
    ['halos', 'batches of 10', 'fastify-pg'],
  );
  t.ok(facts['ofFastify']! > 0 && facts['fastifyCpuOfHalos']! > 0);
  t.ok(verdicts.some(({ what, met }) => what === 'uncounted holds' && met));
  const used = await run(directory, 'usage', '--backend', 'postgres', ...short);
  const report = checkedReport(t, used, json);
  t.ok(report.facts['batchedPerSecond']! > 0);
  t.ok(report.verdicts.some(({ what, met }) => what === 'uncounted records' && met));
});

t.test('halo-shadow reserves exactly as many jobs as it acknowledges', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.5', '--rounds', '1', '--connections', '8', '--json', json];
  const ended = await run(directory, 'shadow-reserve', '--backend', 'postgres', ...short);
  const { facts, verdicts } = checkedReport(t, ended, json);
  t.ok(facts['ofFastify']! > 0);
  t.ok(verdicts.some(({ what, met }) => what === 'uncounted reservations' && met));
});

t.test('the model gateway is measured, and charges exactly its calls', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.1', '--rounds', '1', '--connections', '4', '--json', json];
  const { facts, verdicts } = checkedReport(t, await run(directory, 'gateway', ...short), json);
  t.ok(facts['latencyOfParts']! > 0);
  t.ok(verdicts.some(({ what, met }) => what === 'miscounted microusd' && met));
});

t.test('conversations through a new setup are measured, and each call is recorded', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.2', '--rounds', '1', '--connections', '2', '--json', json];
  const ended = await run(directory, 'conversation', ...short);
  const { facts, verdicts } = checkedReport(t, ended, json);
  t.ok(facts['ofBare']! > 0 && facts['firstByteMs']! > 0);
  t.ok(verdicts.some(({ what, met }) => what === 'miscounted calls' && met));
});

for (const [profile, fact, ...more] of [
  ['restart', 'cpuMs', '--rounds', '1'],
  ['recording', 'cpuRatio', '--duration', '0.3'],
  ['gateway-soak', 'heapRatio', '--duration', '8'],
  ['reports', 'slowestMs', '--duration', '0.3', '--devices', '10'],
] as const) {
  t.test(`the profile ${profile} measures call records`, async (t) => {
    const directory = folder(t);
    const json = join(directory, 'report.json');
    const short = [...more, '--rounds', '1', '--connections', '2', '--json', json];
    const { facts } = checkedReport(t, await run(directory, profile, ...short), json);
    t.ok(facts[fact]! > 0);
  });
}

t.test('tool calls and a tunnel are measured', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.1', '--rounds', '1', '--json', json];
  const { facts } = checkedReport(t, await run(directory, 'gateway-tools', ...short), json);
  t.ok(facts['latencyOfParts']! > 0 && facts['tunnelOfBare']! > 0);
});

t.test('checks are measured with few subjects and with many', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'budget-check',
    '--subjects',
    '1500',
    '--duration',
    '0.5',
    '--rounds',
    '1',
    '--connections',
    '8',
    '--json',
    json,
  );
  const { measured, facts } = checkedReport(t, ended, json);
  t.strictSame(
    measured.map(({ name }) => name),
    ['halos', 'halos-many', BARE.constant, 'fastify-pg'],
  );
  t.ok(facts[BARE_RATIO]! > 0 && facts['manyOfFew']! > 0);
});

t.test('with a database delay, round trips and statements are reported', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--database-delay', '4', '--duration', '0.5', '--json', json];
  const { facts } = checkedReport(t, await run(directory, 'round-trips', ...short), json);
  t.ok(facts['hookCallRoundTrips']! >= 2 && facts['hookCallStatements']! >= 3);
  t.ok(facts['idleStatementsPerSecond']! > 0);
  const alone = ['--backend', 'postgres', '--rounds', '1', '--connections', '1'];
  const { measured } = checkedReport(t, await run(directory, 'usage', ...alone, ...short), json);
  t.ok(measured[0]!.roundTripsPerRequest! >= 2 && measured[0]!.statementsPerRequest! > 2);
});
