/** Idempotent replays at times when the original response is no longer true. */
import t from 'tap';
import { digestOf } from '#identity/secrets.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import type { Idempotency } from '#storage/writes/idempotency.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { codeOf, openReplicas } from '../../fixtures/replicas/device-replica.js';

keepAlive(t);

const idempotency: Idempotency = { principal: 'admin:root', call: 'mint', bodyHmac: 'h' };
const MINT = { user: 'ann', ttlSeconds: 60, by: adminParty('root') };

t.test('a replay does not return a token that was voided since', async (t) => {
  const { replicas, close } = await openReplicas();
  t.teardown(close);
  const [a, b] = replicas as [(typeof replicas)[0], (typeof replicas)[0]];
  await a.devices.mintToken({ ...MINT, idempotency });
  await b.devices.voidTokens({ user: 'bob', by: adminParty('root') });
  t.equal(
    await codeOf(b.devices.mintToken({ ...MINT, idempotency })),
    'resolved',
    'another user was voided',
  );
  await b.devices.voidTokens({ user: 'ann', by: adminParty('root') });
  t.equal(await codeOf(a.devices.mintToken({ ...MINT, idempotency })), 'replay_superseded');
  const { token } = await a.devices.mintToken(MINT);
  const enrolment = { tokenDigest: digestOf(token), name: 'laptop', platform: 'linux' };
  t.equal(await codeOf(b.devices.enroll(enrolment)), 'resolved', 'a new one succeeds');
});

t.test('a token expires at the exact millisecond, for enrollment and replay', async (t) => {
  const { clock, replicas, close } = await openReplicas();
  t.teardown(close);
  const [a] = replicas as [(typeof replicas)[0]];
  const { expiresAtMs } = await a.devices.mintToken({ ...MINT, idempotency });
  const { token } = await a.devices.mintToken(MINT);
  const enrolment = { tokenDigest: digestOf(token), name: 'laptop', platform: 'linux' };
  clock.advance(expiresAtMs - clock.wallMs());
  t.equal(await codeOf(a.devices.enroll(enrolment)), 'enrollment_token_invalid');
  t.equal(await codeOf(a.devices.mintToken({ ...MINT, idempotency })), 'replay_superseded');
});

t.test('a call sent to both replicas concurrently issues one working token', async (t) => {
  const { replicas, close } = await openReplicas();
  t.teardown(close);
  const minted = await Promise.all(
    [...replicas, ...replicas, ...replicas].map((replica) =>
      replica.devices.mintToken({ ...MINT, idempotency }),
    ),
  );
  const enrolled = await Promise.all(
    minted.map(({ token }, index) =>
      codeOf(
        replicas[index % 2]!.devices.enroll({
          tokenDigest: digestOf(token),
          name: 'laptop',
          platform: 'linux',
        }),
      ),
    ),
  );
  t.equal(enrolled.filter((code) => code === 'resolved').length, 1, enrolled.join(' '));
});
