/** Brute-force attempts on real replicas: one address on three, and 10,000 addresses on one. */
import { Agent, request } from 'node:http';
import t, { type Test } from 'tap';
import type { LimiterFacts } from '#actors/limiter/contract.js';
import { mintSecret } from '#identity/secrets.js';
import { systemRandom } from '#runtime/random.js';
import { fromAnotherAddress, TRUST_LOOPBACK } from '../../fixtures/http/another-address.js';
import { matches } from '../../fixtures/match.js';
import { type Replicas, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import type { HaloServer } from '../../fixtures/programs/halo-server.js';

const AUTH = '/api/v1/auth/device';

function failedAttempt(server: HaloServer, headers: Record<string, string>): Promise<number> {
  const token = mintSecret('device', systemRandom);
  return server.call('GET', AUTH, { token, headers }).then(({ status }) => status);
}

async function factsOf(server: HaloServer): Promise<LimiterFacts> {
  const status = await server.admin('GET', '/v1/status');
  return status.json.actors.find(({ name }: { name: string }) => name === 'limiter');
}

/** Reads a current metric value. The status page lags by up to half a second. */
async function metric(server: HaloServer, sample: string): Promise<number> {
  const text = await (await fetch(`${server.metricsUrl}/metrics`)).text();
  const line = text.split('\n').find((candidate) => candidate.startsWith(`${sample} `));
  return Number(line?.slice(sample.length));
}

async function storeErrors(halo: Replicas): Promise<number> {
  const each = halo.servers.map((server) => metric(server, 'halo_limiter_store_errors_total'));
  return (await Promise.all(each)).reduce((sum, errors) => sum + errors, 0);
}

/** The statuses of concurrent failed attempts from one address on all replicas. */
async function failOnAllReplicas(halo: Replicas, times: number): Promise<number[]> {
  const headers = fromAnotherAddress();
  const each = async (server: HaloServer): Promise<number[]> => {
    const statuses: number[] = [];
    for (let i = 0; i < times; i += 1) statuses.push(await failedAttempt(server, headers));
    return statuses;
  };
  return (await Promise.all(halo.servers.map(each))).flat();
}

/** Repeats the run if storage timed out under load, because only local budgets apply then. */
async function failWithHealthyStore(t: Test, halo: Replicas): Promise<number[]> {
  for (let attempt = 1; ; attempt += 1) {
    // The first failure opens a database connection, which may be slow.
    await Promise.all(halo.servers.map((server) => failedAttempt(server, fromAnotherAddress())));
    const before = await storeErrors(halo);
    const statuses = await failOnAllReplicas(halo, 20);
    const errors = (await storeErrors(halo)) - before;
    if (errors === 0 || attempt === 5) return statuses;
    t.comment(`the store was late ${errors} times`);
  }
}

const halo = await startReplicas(3, [...TRUST_LOOPBACK, '--front-threads', '1']);
t.teardown(() => halo.stop());

t.test('one address that brute-forces three replicas gets one budget', async (t) => {
  const statuses = await failWithHealthyStore(t, halo);
  const refused = statuses.filter((status) => status === 401).length;
  t.ok(refused >= 10 && refused <= 10 + 3, `${refused} times 401`);
  t.equal(statuses.filter((status) => status === 429).length, statuses.length - refused);
});

t.test('a device, a token and an administrator work from a blocked address', async (t) => {
  const [server] = halo.servers as [HaloServer];
  const headers = fromAnotherAddress();
  const device = await server.enroll();
  const minted = await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'ann' });
  for (let i = 0; i < 11; i += 1) {
    await failedAttempt(server, headers);
    const token = mintSecret('enroll', systemRandom);
    const body = { token, name: 'n', platform: 'p' };
    await server.call('POST', '/api/v1/enroll', { headers, body });
  }
  t.equal(await failedAttempt(server, headers), 429);
  const valid = await server.call('GET', AUTH, { token: device.credential, headers });
  t.equal(valid.status, 200);
  const body = { token: minted.json.token, name: 'n', platform: 'p' };
  t.equal((await server.call('POST', '/api/v1/enroll', { headers, body })).status, 201);
});

t.test('brute force from 10,000 addresses blocks no device', async (t) => {
  const [server] = halo.servers as [HaloServer];
  const device = await server.enroll();
  const agent = new Agent({ keepAlive: true, maxSockets: 64 });
  t.teardown(() => agent.destroy());
  const status = (token: string): Promise<number> =>
    new Promise((resolve, reject) => {
      const headers = { authorization: `Bearer ${token}`, ...fromAnotherAddress() };
      const outgoing = request(server.url + AUTH, { agent, headers }, (incoming) => {
        incoming.resume().on('end', () => resolve(incoming.statusCode ?? 0));
      });
      outgoing.on('error', reject).end();
    });
  const failures = () => metric(server, 'halo_limiter_failures_total{class="device"}');
  const before = await failures();
  const attempts: Promise<number>[] = [];
  const valid: Promise<number>[] = [];
  for (let i = 0; i < 10_000; i += 1) {
    attempts.push(status(mintSecret('device', systemRandom)));
    if (i % 20 === 0) valid.push(status(device.credential));
  }
  const statuses = await Promise.all(attempts);
  t.strictSame([...new Set(await Promise.all(valid))], [200], 'every valid one passed');
  t.ok(statuses.every((got) => got === 401 || got === 503));
  const rejected = statuses.filter((got) => got === 401).length;
  t.ok(rejected > 9_000, `${rejected} times 401`);
  t.equal((await failures()) - before, rejected, 'the metric counts each 401 exactly once');
});

t.test('the limiter’s counts appear in the metrics and on the status page', async (t) => {
  const [server] = halo.servers as [HaloServer];
  await server.call('GET', '/v1/status', { token: 'x', headers: fromAnotherAddress() });
  const value = (sample: string): Promise<number> => metric(server, `halo_${sample}`);
  t.ok((await value('limiter_failures_total{class="enrolment"}')) >= 11);
  t.ok((await value('limiter_failures_total{class="admin"}')) >= 1);
  t.equal(await value('limiter_failures_total{class="gateway"}'), 0);
  const tracked = await value('limiter_tracked_addresses');
  t.ok(tracked >= (await value('limiter_blocked_addresses')));
  for (const name of ['evicted', 'store_errors', 'writes_dropped']) {
    t.ok((await value(`limiter_${name}_total`)) >= 0, name);
  }
  t.ok((await value('http_failures_total{code="too_many_failures"}')) >= 1);
  t.equal(await value('actor_up{actor="limiter"}'), 1);
  matches(t, await factsOf(server), { state: 'running', failures: { gateway: 0 } });
});
