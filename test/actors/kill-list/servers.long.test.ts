/** The kill list on a real server with the file backend. */
import { join } from 'node:path';
import t from 'tap';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { testKillList } from './fixtures/kill-list-cases.js';

t.test('file backend: kills, lifts, tokens, acknowledgments and watchers', async (t) => {
  const installation = newInstallation();
  const data = join(installation.directory, 'data');
  const server = await HaloServer.start(installation, ['--data-dir', data]);
  t.teardown(() => server.stop('SIGKILL'));
  await testKillList(t, { installation, a: server, b: server });
});
