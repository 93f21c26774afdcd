import { join } from 'node:path';
import t from 'tap';
import { BARE, BARE_RATIO, checkedReport, folder, run } from './fixtures/load-run.js';

t.test('session and device authentication are compared on one server', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'session-auth',
    '--duration',
    '1',
    '--rounds',
    '1',
    '--devices',
    '40',
    '--json',
    json,
  );
  const { measured, facts } = checkedReport(t, ended, json);
  t.strictSame(
    measured.map(({ name }) => name),
    ['halos', 'device-auth', BARE.constant],
  );
  t.ok(facts[BARE_RATIO]! > 0 && facts['cpuOfDeviceAuth']! > 0);
});

t.test('agent tokens are checked and exchanged, each next to its baseline', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.5', '--rounds', '1', '--json', json];
  const checked = await run(directory, 'agent-auth', '--devices', '40', ...short);
  t.ok(checkedReport(t, checked, json).facts['cpuOfDeviceAuth']! > 0);
  const exchanged = await run(directory, 'token-exchange', '--subjects', '1000', ...short);
  const { facts } = checkedReport(t, exchanged, json);
  t.ok(facts['ofProvider']! > 0 && facts['cpuWithExpiredRows']! > 0);
});

t.test('posture enforcement, reports and startup are measured', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const short = ['--duration', '0.5', '--rounds', '1', '--json', json];
  const { facts } = checkedReport(
    t,
    await run(directory, 'fleet', '--devices', '1200', ...short),
    json,
  );
  for (const name of ['cpuOfDeviceAuth', 'p95Ratio', 'replayRatio']) t.ok(facts[name]! > 0, name);
});

t.test('audit events are enqueued and appended, and the audit log verifies', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const enqueued = await run(directory, 'enqueue', '--duration', '0.5', '--json', json);
  t.ok(checkedReport(t, enqueued, json).facts['lanePerSecond']! > 0);
  const drained = await run(directory, 'chain-drain', '--duration', '0.5', '--json', json);
  const { facts, verdicts } = checkedReport(t, drained, json);
  t.ok(facts['drainedPerSecond']! > 0 && facts['headLockPerSecond']! > 0);
  t.ok(verdicts.some(({ what, met }) => what === 'audit logs that fail verification' && met));
});
