/** Deprovisioned users and their credentials, on both backends. */
import t from 'tap';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import { digestOf } from '#identity/secrets.js';
import type { Ask } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { COMMIT_WAIT_MS } from '#runtime/streams/freshness.js';
import { systemClock } from '#runtime/time/clock.js';
import { adminParty, userParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { until } from '../../fixtures/postgres/stores.js';
import { codeOf, deviceAndUser } from '../../fixtures/replicas/device-replica.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(t);

const WANTED = { actors: ['devices', 'directory', 'kill-list'] } as const;
const SHAPE = { name: 'laptop', platform: 'linux' };
const LEFT = { user: 'ann', reason: 'she left', by: adminParty('root') };
const BACK = { user: 'ann', reason: 'she is back', by: adminParty('root') };

async function mint(ask: Ask, user = 'ann'): Promise<string> {
  const { token } = await ask(devices).mintToken({ user, ttlSeconds: 60, by: adminParty('root') });
  return digestOf(token);
}

async function enroll(ask: Ask, user = 'ann'): Promise<{ id: string; credential: string }> {
  const enrolled = await ask(devices).enroll({ tokenDigest: await mint(ask, user), ...SHAPE });
  return { id: enrolled.device.id, credential: enrolled.credential };
}

function authenticate(ask: Ask, credential: string): Promise<string> {
  return new Promise((resolve) => {
    ask(devices).authenticate(digestOf(credential), {
      answered: (answer) =>
        resolve(isFailure(answer) ? answer.failure : deviceAndUser(answer as string)),
    });
  });
}

onEachBackend(
  'deprovisioning applies immediately on every replica',
  WANTED,
  async (one, two, t) => {
    const device = await enroll(one.ask);
    const bobsDevice = await enroll(one.ask, 'bob');
    const unspent = await mint(one.ask);
    t.equal(await authenticate(two.ask, device.credential), `${device.id}ann`);
    t.equal((await one.ask(directory).get('ann')).generation, 0, 'never provisioned');

    const beganMs = systemClock.monotonicMs();
    const out = await one.ask(directory).deprovision(LEFT);
    const tookMs = systemClock.monotonicMs() - beganMs;
    t.ok(!one.store.isShared || tookMs >= COMMIT_WAIT_MS, 'waits for read leases to expire');
    matches(t, out, { user: 'ann', active: false, generation: 1, last: { reason: 'she left' } });
    for (const { ask } of [two, one]) {
      t.equal(await authenticate(ask, device.credential), 'device_revoked');
      t.equal(await authenticate(ask, bobsDevice.credential), `${bobsDevice.id}bob`);
      t.equal(await ask(devices).endedOf('ann'), 1);
      t.equal(
        await codeOf(ask(devices).enroll({ tokenDigest: unspent, ...SHAPE })),
        'enrollment_token_invalid',
      );
      t.equal(await codeOf(mint(ask)), 'user_inactive');
      t.ok((await ask(devices).get(device.id)).revokedAtMs, 'lists show it');
    }
    t.strictSame(await two.ask(directory).deprovision(LEFT), out, 'idempotent');

    const back = await two.ask(directory).reinstate(BACK);
    matches(t, back, { active: true, generation: 1 });
    const late = { tokenDigest: unspent, ...SHAPE };
    t.equal(await codeOf(one.ask(devices).enroll(late)), 'enrollment_token_invalid');
    const renewed = await enroll(one.ask);
    for (const { ask } of [one, two]) {
      t.equal(
        await authenticate(ask, device.credential),
        'device_revoked',
        'old devices stay revoked',
      );
      t.equal(await authenticate(ask, renewed.credential), `${renewed.id}ann`);
    }
    t.equal((await one.ask(directory).deprovision(LEFT)).generation, 2);
    t.equal(await authenticate(two.ask, renewed.credential), 'device_revoked');
    t.equal(await two.ask(devices).endedOf('ann'), 1, 'counted per deprovisioning');
  },
);

onEachBackend(
  'no SCIM client reinstates a user deprovisioned by a user or admin token',
  WANTED,
  async (one, two, t) => {
    const scim = { type: 'scim', id: 'okta' };
    for (const by of [adminParty('root'), userParty('eve')]) {
      await one.ask(directory).deprovision({ ...LEFT, by });
      const kept = await two.ask(directory).reinstate({ ...BACK, by: scim });
      matches(t, kept, { active: false, last: { by } }, by.type);
      matches(t, await two.ask(directory).reinstate({ ...BACK, by }), { active: true });
    }
  },
);

onEachBackend(
  'each device of a deprovisioned user gets its own revocation',
  WANTED,
  async (one, two, t) => {
    const ended = [await enroll(one.ask), await enroll(two.ask)];
    const { endedAtMs } = await one.ask(directory).deprovision(LEFT);
    const revoked = async (): Promise<unknown[]> =>
      (await one.recorded()).filter(({ kind }) => kind === 'device.revoked');
    await until('both are revoked', async () => (await revoked()).length === 2);
    const fresh = await one.another();
    for (const { id, credential } of ended) {
      matches(t, await fresh.ask(devices).get(id), { revokedAtMs: endedAtMs });
      t.equal(await authenticate(fresh.ask, credential), 'device_revoked');
    }
    t.equal(await fresh.ask(devices).endedOf('ann'), 2);
    t.equal((await revoked()).length, 2, 'each is audited once');
  },
);
