/** A rotation that a restore has lost ends the old secret when it would have, and nothing else. */
import t from 'tap';
import { apiKeys } from '#actors/api-keys/contract.js';
import { digestOf } from '#identity/secrets.js';
import { DAY_MS, DAY_SECONDS, HOUR_MS } from '#runtime/time/units.js';
import { adminParty, userParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';

keepAlive(t);

const WANTED = { actors: ['api-keys'] } as const;
const owner = { by: userParty('ann'), ofUser: 'ann' };

/** A key of the restored data, whose owner created it two hours ago. */
async function restoredKey({ ask, pass }: BackendReplica) {
  const keys = ask(apiKeys);
  const terms = { name: 'job', audiences: ['halo:gateway'], postureExempt: false };
  const created = await keys.create({
    user: 'ann',
    ttlSeconds: 7 * DAY_SECONDS,
    ...terms,
    by: owner.by,
  });
  const { id, createdAtMs } = created;
  await pass(2 * HOUR_MS);
  return {
    id,
    secret: created.key,
    /** Repeats a rotation from `afterMs` after the key's creation. */
    repeat: (afterMs: number, overlapMs?: number, more = {}) => {
      const rotatedAtMs = createdAtMs + afterMs;
      const overlap =
        overlapMs === undefined ? {} : { oldSecretExpiresAtMs: rotatedAtMs + overlapMs };
      const lost = { id, rotatedAtMs, expiresAtMs: rotatedAtMs + 7 * DAY_MS, ...overlap };
      return keys.repeatRotation({ ...lost, ...more, by: adminParty('root') });
    },
    rotate: () => keys.rotate({ id, overlapSeconds: DAY_SECONDS, ...owner }),
    works: (secret: string) =>
      keys.authenticate({ digest: digestOf(secret), allowsExpired: false }).then(
        ({ hasExpired }) => !hasExpired,
        () => false,
      ),
  };
}

onEachBackend(
  'the overlap continues, also through a retry and a new secret',
  WANTED,
  async (a, _b, t) => {
    const key = await restoredKey(a);
    const first = await key.repeat(HOUR_MS, 3 * HOUR_MS, { models: ['claude-haiku-*'] });
    matches(t, first, { needsSecret: true, models: ['claude-haiku-*'] });
    const sameTerms = {
      expiresAtMs: first.expiresAtMs,
      oldSecretExpiresAtMs: first.oldSecret?.expiresAtMs,
    };
    await key.repeat(HOUR_MS + 50, undefined, sameTerms);
    t.ok(await key.works(key.secret), 'a retried request ended nothing');
    const next = await key.rotate();
    t.equal(next.needsSecret, undefined);
    t.ok(next.expiresAtMs > first.expiresAtMs, 'the owner can still renew it for its lifetime');
    t.ok(await key.works(key.secret));
    await a.pass(2 * HOUR_MS);
    t.strictSame([await key.works(key.secret), await key.works(next.key)], [false, true]);
  },
);

onEachBackend('a second lost rotation ends the first secret', WANTED, async (a, _b, t) => {
  const key = await restoredKey(a);
  await key.repeat(HOUR_MS, DAY_MS);
  await key.repeat(HOUR_MS + 50, DAY_MS);
  t.notOk(await key.works(key.secret));
});

onEachBackend(
  'a rotation since the restore gives a leaked secret no overlap',
  WANTED,
  async (a, _b, t) => {
    const key = await restoredKey(a);
    const next = await key.rotate();
    await key.repeat(HOUR_MS);
    t.equal((await key.repeat(HOUR_MS + 50, DAY_MS)).needsSecret, undefined);
    t.strictSame([await key.works(key.secret), await key.works(next.key)], [false, true]);
  },
);
