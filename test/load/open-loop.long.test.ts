/**
 * These profiles send at a fixed rate however slow the server is. A server that is starved of CPU
 * time returns 503 `stale`, which a run counts as incorrect, so this file runs alone.
 */
import { join } from 'node:path';
import t from 'tap';
import { checkedReport, folder, run } from './fixtures/load-run.js';

t.test('device churn on two replicas causes no incorrect response', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'device-auth-churn',
    '--rate',
    '300',
    '--duration',
    '2',
    '--devices',
    '40',
    '--json',
    json,
  );
  const { kinds, facts } = checkedReport(t, ended, json);
  t.ok(facts['sent']! >= 600 && kinds!.some(({ kind }) => kind === 'enroll'));
  t.match(ended.stderr, /seed \d+/);
});

t.test('the overload profile runs and reports its results', async (t) => {
  const directory = folder(t);
  const json = join(directory, 'report.json');
  const ended = await run(
    directory,
    'overload',
    '--duration',
    '1',
    '--devices',
    '40',
    '--json',
    json,
  );
  const { facts } = checkedReport(t, ended, json);
  t.ok(facts['capacityPerSecond']! > 0 && facts['acceptedPerSecond']! > 0);
  t.ok(facts['revocations']! > 0 && facts['rssPeakMb']! >= facts['rssBeforeMb']!);
});
