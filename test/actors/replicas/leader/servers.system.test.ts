/**
 * Who leads, on real replicas: told the same everywhere, asked to step down, ended in order,
 * killed, and stopped past its lease.
 */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type HaloCluster, startHaloCluster } from '../../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, newInstallation } from '../../../fixtures/programs/halo-server.js';
import {
  controllerOf,
  idOf,
  type LeaseView,
  led,
  TTL,
  TTL_MS,
  termsOf,
} from '../fixtures/leases.js';

/** The replica that leads, and the other one. */
async function sides(
  t: Test,
  ttl = TTL,
): Promise<{
  halo: HaloCluster;
  leader: HaloServer;
  other: HaloServer;
  held: LeaseView;
}> {
  const halo = await startHaloCluster(2, {}, ttl);
  t.teardown(() => halo.stop());
  const [a, b] = halo.servers as [HaloServer, HaloServer];
  const held = await led(a);
  const isA = held.holder.startsWith(`${await idOf(a)}.`);
  return { halo, held, leader: isA ? a : b, other: isA ? b : a };
}

t.test('every replica says the same of leases, and a step-down hands one over', async (t) => {
  // The default TTL: a stall would end a short term and add one to the history.
  const { leader, other, held } = await sides(t, []);
  for (const server of [leader, other]) {
    const { holder, token } = (await controllerOf(server)) as LeaseView;
    t.same({ holder, token }, { holder: held.holder, token: held.token });
    t.match(await termsOf(server), [{ token: held.token, holder: held.holder }]);
  }
  const asked = await other.admin('POST', '/api/v1/leases/controller/step-down');
  t.equal(asked.status, 200);
  t.same(asked.json, { lease: 'controller', holder: held.holder, token: held.token });
  const next = await led(leader, held.holder);
  t.ok(next.holder.startsWith(`${await idOf(other)}.`), 'the other one has it');
  t.ok(next.token > held.token);
  t.same(
    (await termsOf(other)).map(({ token }) => token),
    [next.token, held.token],
    'newest first',
  );
  let records: unknown[] = [];
  await eventually(
    async () => {
      const { json } = await other.admin('GET', '/api/v1/audit?kind=leader.step-down-asked');
      records = json.items ?? [];
      return records.length === 1;
    },
    10_000,
    'it is evidence',
  );
  const data = { lease: 'controller', holder: held.holder, term: held.token };
  t.match(records, [{ data, masked: [] }], 'which says whose term was to end');
});

t.test('a leader that ends in order hands over at once', async (t) => {
  // A candidate that is not told of the release asks after a third of the lease.
  const { leader, other, held } = await sides(t, ['--lease-ttl', '5m']);
  const startMs = Date.now();
  const ending = leader.stop('SIGTERM');
  await led(other, held.holder);
  const tookMs = Date.now() - startMs;
  t.ok(tookMs < 10_000, `another one led, and had written so, after ${tookMs} ms`);
  t.equal(await ending, 0);
});

t.test('oban-bg/oban#1488: of a leader that is killed another is made in time', async (t) => {
  const { leader, other, held } = await sides(t);
  const startMs = Date.now();
  await leader.stop('SIGKILL');
  await led(other, held.holder);
  const tookMs = Date.now() - startMs;
  t.ok(tookMs < 1.8 * TTL_MS, `another one led after ${tookMs} ms, before a second lease was over`);
});

t.test(
  'argoproj/argo-rollouts#2117: a leader stopped past its lease never leads in its old term',
  async (t) => {
    const { leader, other, held } = await sides(t);
    leader.signal('SIGSTOP');
    const next = await led(other, held.holder);
    leader.signal('SIGCONT');
    await eventually(() => leader.output.includes('is no longer the leader'), 10_000, 'it notices');
    await other.stop('SIGTERM');
    const later = await led(leader, next.holder);
    t.not(later.holder, held.holder, 'under a holder id of its own again');
    t.ok(later.token > next.token);
    // A stall can add terms, but never changes the order.
    const tokens = (await termsOf(leader)).map(({ token }) => token);
    const expected = new Set([later.token, next.token, held.token, ...tokens]);
    t.same(
      tokens,
      [...expected].sort((a, b) => b - a),
    );
  },
);

t.test(
  'on files the process leads from the start, and asking it to step down says so',
  async (t) => {
    const installation = newInstallation();
    const storage = ['--data-dir', join(installation.directory, 'data')];
    const server = await HaloServer.start(installation, storage);
    t.teardown(() => server.stop('SIGKILL'));
    const held = await led(server);
    t.ok(held.holder.startsWith(`${await idOf(server)}.`));
    t.equal(
      (await server.admin('POST', '/api/v1/leases/nothing/step-down')).json.code,
      'lease_unknown',
    );
    t.equal((await server.admin('GET', '/api/v1/leases/nothing/terms')).json.code, 'lease_unknown');
    t.equal((await server.admin('POST', '/api/v1/leases/controller/step-down')).status, 200);
    const next = await led(server, held.holder);
    t.ok(next.token > held.token, 'nobody else is there: it takes the lease again');
  },
);
