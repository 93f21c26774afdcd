/** Kills and credentials expire correctly when the storage clock moves back. */
import t from 'tap';
import { killListActor } from '#actors/kill-list/actor.js';
import { killList } from '#actors/kill-list/contract.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { clientOf } from '#runtime/actors/contract.js';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { testRecorder } from '../fixtures/audit/test-recorder.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { enrol, openReplicas } from '../fixtures/replicas/device-replica.js';
import { ModelStore } from '../simulation/model/model-store.js';

keepAlive(t);

const HOUR_MS = 3_600_000;

async function open() {
  const { clock, database, replicas, close } = await openReplicas();
  const store = new ModelStore(database);
  const host = new ActorHost([killListActor({ store, log: silentLog, evidence: testRecorder })], {
    clock,
    random: seededRandom(1),
    log: silentLog,
    onExhausted: () => undefined,
  });
  await host.open();
  const kills = clientOf(killList, host.localRef(killList.name));
  return { clock, replicas, kills, close: () => host.close().then(close) };
}

t.test('an expiring kill is enforced everywhere after the clock was hours ahead', async (t) => {
  const { clock, replicas, kills, close } = await open();
  t.teardown(close);
  const [a, b] = replicas as [(typeof replicas)[0], (typeof replicas)[0]];
  const device = await enrol(a);
  clock.advance(6 * HOUR_MS);
  for (const replica of replicas) t.match(await replica.authenticate(device.credential), /^dev_/);
  await kills.list();
  clock.advance(-6 * HOUR_MS);
  const expiresAtMs = clock.wallMs() + HOUR_MS;
  await kills.kill({
    kind: 'device',
    id: device.id,
    reason: 'r',
    by: adminParty('root'),
    expiresAtMs,
  });
  t.equal(await a.authenticate(device.credential), 'device_killed');
  t.equal(await b.authenticate(device.credential), 'device_killed');
  t.equal((await kills.list()).asOfMs, clock.wallMs());
  clock.advance(HOUR_MS);
  for (const replica of replicas) t.match(await replica.authenticate(device.credential), /^dev_/);
});

t.test('an old credential expires according to the corrected clock', async (t) => {
  const { clock, replicas, close } = await open();
  t.teardown(close);
  const [a] = replicas as [(typeof replicas)[0]];
  const device = await enrol(a);
  clock.advance(6 * HOUR_MS);
  await a.authenticate(device.credential);
  clock.advance(-6 * HOUR_MS);
  const caller = { kind: 'admin', by: adminParty('root') } as const;
  const { credential } = await a.devices.rotate({ id: device.id, overlapSeconds: 300, caller });
  t.match(await a.authenticate(credential!), /^dev_/);
  t.match(await a.authenticate(device.credential), /^dev_/, 'during the overlap');
  clock.advance(299_999);
  t.match(await a.authenticate(device.credential), /^dev_/, 'to the last millisecond');
  clock.advance(1);
  t.equal(await a.authenticate(device.credential), 'device_unknown', 'rejected at expiry');
});

t.test('reordered storage responses do not turn the clock back', async (t) => {
  const { clock, replicas, close } = await open();
  t.teardown(close);
  const [a] = replicas as [(typeof replicas)[0]];
  const device = await enrol(a);
  const caller = { kind: 'admin', by: adminParty('root') } as const;
  await a.devices.rotate({ id: device.id, overlapSeconds: 1, caller });
  clock.advance(1_000);
  t.equal(await a.authenticate(device.credential), 'device_unknown');
  clock.advance(-9_000);
  t.equal(await a.authenticate(device.credential), 'device_unknown', 'expiry is permanent');
});
