/** What the README invites a newcomer to try, on a real server in development mode. */
import t from 'tap';
import { eventually, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { Follower, kill, newGateway } from '../fixtures/programs/push-cluster.js';

/** The deadline only ends a hang. The benchmarks measure how long a push takes. */
const PUSHED_WITHIN_MS = 30_000;

const installation = newInstallation();
const server = await HaloServer.start(installation, ['--dev', '--data-dir', t.testdir()]);
t.teardown(() => server.stop());

t.test('a development server authenticates a device until it is revoked', async (t) => {
  const { id, credential } = await server.enroll();
  t.equal(await server.authenticate(credential), 'in');
  const revoked = await server.admin('POST', `/api/v1/devices/${id}/revoke`, { reason: 'lost' });
  t.equal(revoked.status, 200);
  t.equal(await server.authenticate(credential), 'device_revoked');
});

t.test('a development server pushes a kill to a connected gateway', async (t) => {
  const { token } = await newGateway(server);
  const follower = new Follower(token, () => server);
  t.teardown(() => follower.stop());
  await eventually(() => follower.list.version >= 0, PUSHED_WITHIN_MS, 'the first snapshot');
  const version = await kill(server, 'runaway');
  await eventually(() => follower.list.version === version, PUSHED_WITHIN_MS, 'the push');
  t.strictSame(follower.list.names, ['agent/runaway']);
  t.strictSame(follower.closes, [], 'the kill arrives on the first connection');
});
