/** A worker's shutdown, in which an aborted call has only half a second of real time to settle. */
import { join } from 'node:path';
import t from 'tap';
import { runHaloShadow } from '#apps/shadow/commands/program.js';
import { matches } from '../../fixtures/match.js';
import { openProvider, silent } from '../../fixtures/mocks/provider.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import {
  installShadow,
  JOB_TOKEN,
  PROVIDER_KEY,
  sendJob,
} from '../../fixtures/programs/shadow-workers.js';

t.test('a hung call does not block shutdown, and is settled at its full cost', async (t) => {
  const provider = await openProvider(t, { slow: silent });
  const shadow = installShadow(t, provider.url, ['slow']);
  const data = ['--data-dir', join(shadow.folder, 'data')];
  const worker = await shadow.start(data, ['--shutdown-grace', '2s']);
  const [{ reserved }] = (await sendJob(worker, 'job')).pairs;
  await eventually(() => provider.calls.length === 1, 30_000, 'the call');
  t.equal(await worker.stop(), 0);
  const args = ['budget', '--json', '--config-file', shadow.configFile, ...data];
  matches(t, JSON.parse((await runInProcess(runHaloShadow, args)).out), {
    used: reserved,
    held: 0,
  });
  for (const secret of [PROVIDER_KEY, JOB_TOKEN, 'nobody may see']) {
    t.notMatch(worker.output, secret);
  }
});
