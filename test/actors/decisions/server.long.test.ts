/** Decisions on a real server with the file backend. */
import { join } from 'node:path';
import t from 'tap';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { PolicyLink, testDecisions } from './fixtures/decision-cases.js';

t.test('decisions on files', async (t) => {
  const policy = new PolicyLink();
  const installation = newInstallation();
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const server = await HaloServer.start(installation, storage, ['--policy-dir', policy.path]);
  t.teardown(() => server.stop('SIGKILL'));
  await testDecisions(t, policy, server, server);
});
