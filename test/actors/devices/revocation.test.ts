import t from 'tap';
import { seededRandom } from '#runtime/random.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import {
  codeOf,
  enrol,
  openReplica,
  openReplicas,
} from '../../fixtures/replicas/device-replica.js';
import { ModelStore } from '../../simulation/model/model-store.js';

keepAlive(t);

t.test('an acknowledged revocation applies to the next request on another replica', async (t) => {
  const { replicas, close } = await openReplicas();
  t.teardown(close);
  const [a, b] = replicas as [(typeof replicas)[0], (typeof replicas)[0]];
  const device = await enrol(a);
  t.equal(await b.authenticate(device.credential), `${device.id}ann`);
  const view = await a.devices.revoke({ id: device.id, reason: 'lost', by: adminParty('root') });
  t.equal(view.revokedReason, 'lost');
  t.equal(await b.authenticate(device.credential), 'device_revoked');
  const again = await b.devices.revoke({
    id: device.id,
    reason: 'other',
    by: adminParty('root'),
  });
  t.strictSame(again, view, 'revoking again changes nothing');
});

t.test('a device record written after the revocation does not bring the device back', async (t) => {
  const { clock, database, replicas, close } = await openReplicas();
  t.teardown(close);
  const [a, b] = replicas as [(typeof replicas)[0], (typeof replicas)[0]];
  const device = await enrol(a);
  await a.devices.revoke({ id: device.id, reason: 'lost', by: adminParty('root') });
  const store = new ModelStore(database);
  const position = await store.replay(['devices'], () => undefined);
  await store.commit({ streams: ['devices'], position }, () => {
    return {
      appends: [
        {
          stream: 'devices',
          key: `device/${device.id}`,
          body: JSON.stringify([
            2,
            'device',
            1,
            device.id,
            'ann',
            'laptop',
            'linux',
            1,
            'd',
            null,
            0,
            false,
          ]),
        },
      ],
    };
  });
  t.equal(await b.authenticate(device.credential), 'device_unknown');
  t.ok((await b.devices.get(device.id)).revokedAtMs, 'still revoked');
  const fresh = await openReplica(store, clock, seededRandom(9));
  t.ok((await fresh.devices.get(device.id)).revokedAtMs, 'also on a fresh replica');
  await fresh.host.close();
});

t.test('a rotation keeps at most one old credential, for the requested overlap', async (t) => {
  const { clock, replicas, close } = await openReplicas();
  t.teardown(close);
  const [a, b] = replicas as [(typeof replicas)[0], (typeof replicas)[0]];
  const device = await enrol(a);
  const rotate = (
    credentialDigest: string,
    overlapSeconds = 300,
  ): Promise<{ credential: string }> =>
    b.devices.rotate({
      id: device.id,
      overlapSeconds,
      caller: { kind: 'device', credentialDigest },
    }) as Promise<{ credential: string }>;
  const { digestOf } = await import('#identity/secrets.js');
  const second = await rotate(digestOf(device.credential));
  const passed = `${device.id}ann`;
  t.equal(await a.authenticate(device.credential), passed, 'the old one works in the overlap');
  t.equal(await a.authenticate(second.credential), passed);
  t.equal(await codeOf(rotate(digestOf(device.credential))), 'rotation_refused');
  const third = await rotate(digestOf(second.credential));
  t.equal(await a.authenticate(device.credential), 'device_unknown', 'only one old one');
  t.equal(await a.authenticate(second.credential), passed);
  clock.advance(300_000);
  t.equal(await a.authenticate(second.credential), 'device_unknown', 'the overlap has ended');
  t.equal(await a.authenticate(third.credential), passed);
  const other = await enrol(a);
  t.equal(await codeOf(rotate(digestOf(other.credential))), 'not_own_device');
  const fourth = await rotate(digestOf(third.credential), 0);
  t.equal(await b.authenticate(third.credential), 'device_unknown', 'no overlap was requested');
  await a.devices.revoke({ id: device.id, reason: 'lost', by: adminParty('root') });
  t.equal(await codeOf(rotate(digestOf(fourth.credential))), 'device_revoked');
});

t.test('last-seen times are written in batches and accurate to a minute', async (t) => {
  const { clock, database, replicas, close } = await openReplicas();
  const [a, b] = replicas as [(typeof replicas)[0], (typeof replicas)[0]];
  const device = await enrol(a);
  t.equal((await a.devices.get(device.id)).lastSeenAtMs, undefined);
  for (let second = 0; second < 100; second += 1) {
    await a.authenticate(device.credential);
    clock.advance(1_000);
  }
  const seenAtMs = (await a.devices.get(device.id)).lastSeenAtMs!;
  t.ok(clock.wallMs() - seenAtMs < 60_000, 'accurate to a minute');
  await close();
  const store = new ModelStore(database);
  t.equal((await store.lastSeenOf([device.id])).get(device.id), seenAtMs, 'flushed on shutdown');
  void b;
});
