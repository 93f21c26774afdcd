import t from 'tap';
import { COMMIT_WAIT_MS } from '../../src/runtime/streams/freshness.js';
import { copyTables } from '../fixtures/postgres/backup.js';
import { startHaloCluster } from '../fixtures/programs/halo-cluster.js';
import {
  afterOutage,
  eventually,
  type HaloServer,
  pause,
} from '../fixtures/programs/halo-server.js';

t.test('after a restore, replicas replay and never mix the old and new states', async (t) => {
  const halo = await startHaloCluster(2);
  t.teardown(() => halo.stop());
  const { database } = halo;
  const [a, b] = halo.servers as [HaloServer, HaloServer];
  const epochOf = async (server: HaloServer): Promise<string> =>
    (await server.admin('GET', '/v1/status')).json.epoch;
  const kept = await a.enroll();
  const revokedLater = await a.enroll();
  const restore = await copyTables(database, ['halo_journal', 'halo_kv', 'halo_store']);
  const lost = await b.enroll();
  await a.admin('POST', `/api/v1/devices/${revokedLater.id}/revoke`, { reason: 'lost' });
  t.equal(await b.authenticate(lost.credential), 'in');
  t.equal(await b.authenticate(revokedLater.credential), 'device_revoked');
  await eventually(async () => (await epochOf(a)) !== '', 20_000);
  const before = await epochOf(a);

  await restore();
  // Outlasts the read leases from before the restore.
  await pause(COMMIT_WAIT_MS);
  for (const server of [a, b]) {
    const seen = new Set<string>();
    await eventually(
      async () => {
        const code = await server.authenticate(lost.credential);
        seen.add(code);
        return code === 'device_unknown';
      },
      30_000,
      'the replay',
    );
    t.notOk(seen.has('in'), 'the stale view never accepts a lost device');
    t.equal(await server.authenticate(kept.credential), 'in');
    t.equal(await server.authenticate(revokedLater.credential), 'in', 'matches the restored data');
  }
  await eventually(async () => (await epochOf(a)) !== before, 20_000, 'another epoch');
  await eventually(async () => (await epochOf(a)) === (await epochOf(b)), 20_000, 'the same epoch');
  // Each actor replays separately, and an enrollment needs several.
  for (const server of [a, b]) await afterOutage(() => server.call('GET', '/readyz'));
  const next = await a.enroll();
  t.equal(await b.authenticate(next.credential), 'in');
});
