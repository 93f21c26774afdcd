/** Access requests on real replicas: decided once on any replica, and sent to one webhook. */
import { createHmac } from 'node:crypto';
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { showStatus } from '#apps/halo/status.js';
import type { Api } from '#command-line/api/api.js';
import { checkSession, seedSessions } from '#load/data/sessions.js';
import { matches } from '../../fixtures/match.js';
import { WebhookReceiver } from '../../fixtures/mocks/webhook-receiver.js';
import { type Replicas, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import {
  eventually,
  type HaloResponse,
  type HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';

const SECRET = 'what-the-webhook-is-signed-with-in-tests';
const APPROVER_TOKEN = 'another-token-for-tests-of-40-characters';
const ITEMS = ['payments', 'ledger', 'website'];
const SOON_MS = 30_000;

let halo: Replicas;
let receiver: WebhookReceiver;
t.before(async () => {
  receiver = await WebhookReceiver.start();
  const { directory } = newInstallation();
  const policies = join(directory, 'policies');
  mkdirSync(policies);
  const secretFile = join(directory, 'secret');
  writeFileSync(secretFile, SECRET);
  const listed = ITEMS.map((item) => `  - {kind: repository, item: ${item}, seconds: 600}\n`);
  const webhook = `{url: "${receiver.url}", secretFile: "${secretFile}", allowPrivate: true}`;
  const text = `requests:\n  - {kind: role, item: viewer}\n${listed.join('')}webhook: ${webhook}\n`;
  writeFileSync(join(policies, 'requests.yaml'), text);
  // The default lease TTL: a stall would end a short term, and the next would repeat a delivery.
  halo = await startReplicas(0, ['--policy-dir', policies]);
  appendFileSync(halo.installation.tokenFile, `boss:approver:${APPROVER_TOKEN}\n`);
  await Promise.all([halo.add(), halo.add()]);
});
t.teardown(() => Promise.all([halo?.stop(), receiver?.close()]));

function requestAccess(
  server: HaloServer,
  item: string,
  others: object = {},
): Promise<HaloResponse> {
  const body = { kind: 'repository', item, reason: 'a release', user: 'ann', ...others };
  return server.admin('POST', '/api/v1/requests', body);
}

function decide(server: HaloServer, id: string, verb: string): Promise<HaloResponse> {
  const path = `/api/v1/requests/${id}/${verb}`;
  return server.call('POST', path, { token: APPROVER_TOKEN, body: { reason: 'fine' } });
}

function eventsOf(calls: WebhookReceiver['calls'], id: string): unknown[] {
  return calls
    .map(({ headers }) => headers['x-halo-event-id'])
    .filter((event) => String(event).startsWith(id));
}

t.test('of concurrent duplicate requests or decisions, one succeeds', async (t) => {
  const [one, two] = halo.servers as [HaloServer, HaloServer];
  for (const item of ITEMS) {
    const attempts = await Promise.all([requestAccess(one, item), requestAccess(two, item)]);
    const [created, duplicate] = attempts.sort((first, second) => first.status - second.status);
    t.equal(created?.status, 201);
    const { id } = created?.json ?? {};
    matches(t, duplicate, { status: 409, json: { code: 'request_pending', id } });
    const words = Array.from({ length: 20 }, (_, at) => (at % 2 === 0 ? 'approve' : 'deny'));
    const responses = await Promise.all(
      words.map((word, at) => decide(at % 4 < 2 ? one : two, id, word)),
    );
    const done = responses.filter(({ status }) => status === 200);
    t.equal(done.length, 1);
    const { status } = done[0]?.json ?? {};
    for (const { json, status: code } of responses) {
      if (code !== 200)
        matches(t, json, { code: 'already_decided', decision: { status, by: 'boss' } });
    }
    await eventually(() => eventsOf(receiver.accepted, id).length === 1, SOON_MS);
    const { headers, body } = receiver.accepted.at(-1) ?? { headers: {}, body: '' };
    t.equal(headers['x-halo-event-id'], `${id}.${status}`);
    matches(t, JSON.parse(body), {
      event: `access-request.${status}`,
      request: { id, item, status },
    });
    const signed = `${String(headers['x-halo-timestamp'])}.${body}`;
    const signature = createHmac('sha256', SECRET).update(signed).digest('hex');
    t.equal(headers['x-halo-signature'], `v1=${signature}`);
  }
});

t.test('a device requests access for its user, and sees no other requests', async (t) => {
  const [one, two] = halo.servers as [HaloServer, HaloServer];
  const { id: device, credential: token } = await one.enroll('carl');
  const body = { kind: 'repository', item: 'payments', reason: 'a nightly build' };
  const created = await two.call('POST', '/api/v1/requests', { token, body });
  matches(t, created, { status: 201, json: { user: 'carl', askedBy: device, status: 'pending' } });
  const forEve = await two.call('POST', '/api/v1/requests', {
    token,
    body: { ...body, user: 'eve' },
  });
  t.equal(forEve.status, 422);
  const { json } = await one.call('GET', '/api/v1/requests', { token });
  t.strictSame(json.items, [created.json]);
  const path = `/api/v1/requests/${created.json.id}`;
  t.equal(
    (await one.call('POST', `${path}/approve`, { token, body: { reason: 'r' } })).status,
    401,
  );
  const back = await one.call('POST', `${path}/end`, { token, body: { reason: 'not needed' } });
  matches(t, back, { status: 200, json: { status: 'ended', endedBy: device } });
  t.equal(
    (await one.admin('POST', '/api/v1/requests', body)).status,
    422,
    'a token must specify the user',
  );
});

t.test('a role applies on every replica from its approval to its end', async (t) => {
  const [, databaseUrlFile = ''] = halo.storage(halo.database.ownerUrl);
  const [person] = await seedSessions({ backend: 'postgres', databaseUrlFile }, 1);
  const { user = '', secret = '' } = person ?? {};
  const rolesAt = async (server: HaloServer): Promise<string | null> =>
    (await checkSession(server.url, secret)).headers.get('x-halo-roles');
  /** Repeats the check, so that every HTTP thread caches the session. */
  const assertEverywhere = async (expected: string): Promise<void> => {
    for (const server of halo.servers) {
      for (let times = 0; times < 5; times += 1) t.equal(await rolesAt(server), expected);
    }
  };
  const [one, two] = halo.servers as [HaloServer, HaloServer];
  const give = async (seconds: number): Promise<string> => {
    const what = { kind: 'role', user, seconds };
    const { id } = (await requestAccess(one, 'viewer', what)).json;
    t.equal((await decide(two, id, 'approve')).status, 200);
    return id;
  };
  await assertEverywhere('');
  const id = await give(600);
  await assertEverywhere('viewer');
  t.equal((await decide(one, id, 'end')).status, 200);
  await assertEverywhere('');
  const approvedMs = Date.now();
  const short = await give(2);
  await eventually(async () => (await rolesAt(one)) === '', SOON_MS);
  t.ok(Date.now() - approvedMs >= 2_000, 'the role applied until its expiry');
  await eventually(() => eventsOf(receiver.accepted, short).length === 2, SOON_MS, 'the end event');
  await assertEverywhere('');
});

t.test('an ended event names another grant that continues the access', async (t) => {
  const [one] = halo.servers as [HaloServer];
  const ids: string[] = [];
  for (const item of ['ledger', 'ledger', 'website']) {
    ids.push((await requestAccess(one, item, { user: 'rita' })).json.id);
    await decide(one, ids.at(-1) ?? '', 'approve');
  }
  const end = async (id = ''): Promise<Record<string, unknown>> => {
    await decide(one, id, 'end');
    const find = () =>
      receiver.accepted.find(({ headers }) => headers['x-halo-event-id'] === `${id}.ended`);
    await eventually(() => find() !== undefined, SOON_MS);
    return JSON.parse(find()?.body ?? '');
  };
  matches(t, await end(ids[0]), { accessContinues: true, continuedBy: ids[1] });
  matches(t, await end(ids[1]), { accessContinues: false, continuedBy: undefined });
});

t.test('every replica reports a failing webhook, and its recovery', async (t) => {
  const [one] = halo.servers as [HaloServer];
  const problemAt = async (server: HaloServer): Promise<{ detail: string } | undefined> => {
    const { json } = await server.admin('GET', '/api/v1/overview');
    return json.problems.find(({ code }: { code: string }) => code === 'delivery_failing');
  };
  receiver.responseMode = 401;
  const { id } = (await requestAccess(one, 'ledger', { user: 'sam' })).json;
  await decide(one, id, 'deny');
  // These are snapshots, which lag and omit a thread that is slow to respond.
  const shows = (read: () => Promise<string | undefined>, pattern: RegExp) =>
    t.resolves(
      eventually(async () => pattern.test((await read()) ?? ''), SOON_MS),
      `${pattern}`,
    );
  for (const server of halo.servers)
    await shows(async () => (await problemAt(server))?.detail, /^1 waiting.*status 401/);
  const metrics = async () => (await fetch(`${one.metricsUrl}/metrics`)).text();
  await shows(metrics, /^halo_delivery_backlog\{destination="access-request-webhook"\} 1$/m);
  const api = {
    call: async (name: string) => (await one.admin('GET', name.slice('GET '.length))).json,
  } as unknown as Api;
  const status = async () => (await showStatus(api)).text;
  await shows(status, /access-request-webhook +1 waiting.*failing: .*401/);
  receiver.responseMode = 204;
  await eventually(() => eventsOf(receiver.accepted, id).length === 1, 3 * SOON_MS, 'a retry');
  await eventually(async () => (await problemAt(one)) === undefined, SOON_MS);
});

t.test('the next leader delivers a notification after the leader is killed', async (t) => {
  const [one] = halo.servers as [HaloServer];
  const { json } = await one.admin('GET', '/api/v1/leases');
  const { holder } = json.items.find(({ lease }: { lease: string }) => lease === 'controller');
  const ids = await Promise.all(
    halo.servers.map(async (server) => (await server.admin('GET', '/v1/status')).json.replica),
  );
  const leader = halo.servers[ids.findIndex((id) => holder.startsWith(`${id}.`))] as HaloServer;
  const other = halo.servers.find((server) => server !== leader) as HaloServer;
  receiver.responseMode = 'swallow';
  const { id } = (await requestAccess(other, 'payments', { user: 'bob' })).json;
  t.equal((await decide(other, id, 'approve')).status, 200);
  await eventually(() => eventsOf(receiver.calls, id).length === 1, SOON_MS, 'the first attempt');
  await leader.stop('SIGKILL');
  receiver.responseMode = 204;
  // Saves waiting for the TTL.
  await halo.database.sql(`UPDATE halo_leases SET expires_at = now() WHERE holder = '${holder}'`);
  await eventually(() => eventsOf(receiver.accepted, id).length === 1, SOON_MS, 'the second one');
  t.strictSame(eventsOf(receiver.calls, id), [`${id}.approved`, `${id}.approved`]);
  t.equal(new Set(receiver.calls.slice(-2).map(({ body }) => body)).size, 1, 'the same body');
  receiver.responseMode = 503;
  t.equal((await decide(other, id, 'end')).status, 200);
  await eventually(() => eventsOf(receiver.calls, id).length >= 3, SOON_MS, 'a failed attempt');
  receiver.responseMode = 204;
  await eventually(() => eventsOf(receiver.accepted, id).length === 2, SOON_MS, 'another attempt');
  t.equal(eventsOf(receiver.accepted, id).at(-1), `${id}.ended`);
});
