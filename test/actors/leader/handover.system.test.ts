/** How soon another replica leads after the leader exits, is killed or is paused. */
import t from 'tap';
import { afterOutage, eventually } from '../../fixtures/programs/halo-server.js';
import { awaitLeader, startLeaderAndFollower, TTL, TTL_MS, termsOf } from './fixtures/leases.js';

t.test('a leader that shuts down hands over immediately', async (t) => {
  // Without a notification, the candidate would poll only after a third of the TTL.
  const { leader, other, held } = await startLeaderAndFollower(t, ['--lease-ttl', '60s']);
  const startMs = Date.now();
  const ending = leader.stop('SIGTERM');
  await awaitLeader(other, held.holder);
  const tookMs = Date.now() - startMs;
  t.ok(tookMs < 4_000, `the next term was recorded after ${tookMs} ms`);
  t.equal(await ending, 0);
});

t.test('oban-bg/oban#1488: a killed leader is replaced before a second TTL ends', async (t) => {
  const { leader, other, held } = await startLeaderAndFollower(t, TTL);
  const startMs = Date.now();
  await leader.stop('SIGKILL');
  await awaitLeader(other, held.holder);
  const tookMs = Date.now() - startMs;
  t.ok(tookMs < 1.8 * TTL_MS, `replaced after ${tookMs} ms`);
});

t.test('argoproj/argo-rollouts#2117: a paused leader never resumes an expired term', async (t) => {
  const { leader, other, held } = await startLeaderAndFollower(t, TTL);
  leader.signal('SIGSTOP');
  const next = await awaitLeader(other, held.holder);
  leader.signal('SIGCONT');
  await eventually(
    () => leader.output.includes('is no longer the leader'),
    10_000,
    'the lease-loss log line',
  );
  await other.stop('SIGTERM');
  await afterOutage(() => leader.admin('GET', '/api/v1/leases'));
  const later = await awaitLeader(leader, next.holder);
  t.not(later.holder, held.holder, 'with a new holder ID');
  t.ok(later.token > next.token);
  // With this TTL, a stall during startup adds terms of its own.
  const terms = await termsOf(leader);
  const seen = [later.token, next.token, held.token];
  t.strictSame(
    terms.map(({ token }) => token).filter((token) => seen.includes(token)),
    seen,
  );
  t.equal(new Set(terms.map(({ holder }) => holder)).size, terms.length, 'no holder leads twice');
});
