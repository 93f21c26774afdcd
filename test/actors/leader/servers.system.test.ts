/** Leases, their history and step-down requests on real replicas. */
import { join } from 'node:path';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { scrapeMetric } from '../../fixtures/programs/scrape-metric.js';
import {
  awaitLeader,
  controllerOf,
  idOf,
  type LeaseInfo,
  startLeaderAndFollower,
  termsOf,
} from './fixtures/leases.js';

t.test('all replicas report the same leases, and a step-down hands one over', async (t) => {
  // The default TTL: a stall would end a short term and add one to the history.
  const { leader, other, held } = await startLeaderAndFollower(t, []);
  for (const server of [leader, other]) {
    const { holder, token } = (await controllerOf(server)) as LeaseInfo;
    t.strictSame({ holder, token }, { holder: held.holder, token: held.token });
    matches(t, await termsOf(server), [{ token: held.token, holder: held.holder }]);
  }
  const metric = (name: string) => scrapeMetric(other, `${name}{lease="controller"}`);
  t.equal(await metric('halo_leader'), 0);
  const changesBefore = await metric('halo_leader_changes_total');
  const result = await other.admin('POST', '/api/v1/leases/controller/step-down');
  t.equal(result.status, 200);
  t.strictSame(result.json, { lease: 'controller', holder: held.holder, token: held.token });
  const isReleased = async (): Promise<boolean> => {
    const { token, remainingMs } = (await controllerOf(leader)) as LeaseInfo;
    return token !== held.token || remainingMs === 0;
  };
  await eventually(isReleased, 20_000, 'the release');
  // The old leader campaigns again after two seconds, and would win if the other one stalls.
  leader.signal('SIGSTOP');
  const next = await awaitLeader(other, held.holder);
  leader.signal('SIGCONT');
  t.ok(next.holder.startsWith(`${await idOf(other)}.`), 'the other replica leads');
  t.ok(next.token > held.token);
  t.equal(await metric('halo_leader'), 1);
  t.ok((await metric('halo_leader_changes_total')) > changesBefore, 'the change is counted');
  t.strictSame(
    (await termsOf(other)).map(({ token }) => token),
    [next.token, held.token],
    'newest first',
  );
  let records: unknown[] = [];
  await eventually(
    async () => {
      const { json } = await other.admin('GET', '/api/v1/audit?kind=leader.step-down-asked');
      records = json.items;
      return records.length === 1;
    },
    20_000,
    'the audit record',
  );
  const data = { lease: 'controller', holder: held.holder, term: held.token };
  matches(t, records, [{ data, masked: [] }], 'it names the ended term');
});

t.test('a file backend server leads from the start, and again after a step-down', async (t) => {
  const installation = newInstallation();
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const server = await HaloServer.start(installation, storage);
  t.teardown(() => server.stop('SIGKILL'));
  const held = await awaitLeader(server);
  t.ok(held.holder.startsWith(`${await idOf(server)}.`));
  t.equal(
    (await server.admin('POST', '/api/v1/leases/nothing/step-down')).json.code,
    'lease_unknown',
  );
  t.equal((await server.admin('GET', '/api/v1/leases/nothing/terms')).json.code, 'lease_unknown');
  t.equal((await server.admin('POST', '/api/v1/leases/controller/step-down')).status, 200);
  const next = await awaitLeader(server, held.holder);
  t.ok(next.token > held.token, 'the only replica reacquires the lease');
});
