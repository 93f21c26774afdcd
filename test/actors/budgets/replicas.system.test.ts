/** Budgets of three server processes on one PostgreSQL. Each test has subjects of its own. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { holdLocks } from '../../fixtures/postgres/held-locks.js';
import { start } from '../../fixtures/programs/child.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import {
  afterOutage,
  eventually,
  type HaloResponse,
  pause,
} from '../../fixtures/programs/halo-server.js';

keepAlive(t);

const GATEWAY = fileURLToPath(new URL('./fixtures/holding-gateway.js', import.meta.url));
/** Enough for a database to recover on a busy machine. */
const WITHIN_MS = 60_000;
const BUDGETS = `budgets:
  - {name: spend, unit: microusd, period: 1h, limit: 1000000}
  - {name: ten, unit: requests, period: 1d, limit: 10}
`;

const RENAMED = '  - {name: renamed, unit: requests, period: 1d, limit: 10}';

const policyDir = t.testdir({ 'budgets.yaml': BUDGETS + RENAMED });
const policy = ['--policy-dir', policyDir];
const { servers, cluster, database, add, stop } = await startHaloCluster(3, {}, policy);
t.teardown(stop);
const first = servers[0]!;
const { token } = await first.createGateway('edge');

function post(replica: number, path: string, body: unknown): Promise<HaloResponse> {
  return servers[replica % 3]!.call('POST', `/api/v1/${path}`, { token, body });
}

/** Set by the test that kills the database. */
let hasOutage = false;

/** During the outage, retries a 503 on the next replica, as a gateway does. */
async function postOk(replica: number, path: string, body: unknown) {
  const endMs = Date.now() + WITHIN_MS;
  for (let at = replica; ; at += 1) {
    const { status, json, text } = await post(at, path, body);
    if (status === 200) return json;
    if (!hasOutage || status !== 503 || Date.now() > endMs) throw new Error(text);
    await pause(250);
  }
}

function hold(number: number, subject: string, ...budgets: string[]) {
  const items = budgets.map((budget) => ({ budget, subject, amount: 1 }));
  return postOk(number, 'holds', { id: `${subject}-${number}`, items });
}

async function usedOf(budget: string, subject: string): Promise<number> {
  return (await postOk(1, `budgets/${budget}/check`, { subject })).used;
}

const WRITERS = `pg_stat_activity JOIN pg_locks USING (pid)
  WHERE relation = 'halo_documents'::regclass AND mode = 'RowExclusiveLock'`;

/** Waits until `count` transactions that write documents are blocked on a lock. */
function waiting(count: number): Promise<number> {
  const query = `SELECT pid FROM ${WRITERS} AND wait_event_type = 'Lock'`;
  return eventually(async () => (await database.sql(query)).length >= count, WITHIN_MS, 'a lock');
}

/**
 * Waits until a batch's commit waits for a standby. A replica's status is a document too, but only
 * a batch blocks other writers.
 */
function batchAwaitsStandby(): Promise<number> {
  const query = `SELECT pid FROM ${WRITERS} AND wait_event = 'SyncRep'
    AND pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM pg_stat_activity)`;
  return eventually(async () => (await database.sql(query)).length > 0, WITHIN_MS, 'a commit');
}

/** Holds a lock until the replicas wait for it, so that they race regardless of scheduling. */
async function concurrently<Answer>(count: number, send: (number: number) => Promise<Answer>) {
  const release = await holdLocks(t, database.ownerUrl, 'LOCK halo_documents IN SHARE MODE');
  const [responses] = await Promise.all([
    Promise.all(Array.from({ length: count }, (_, number) => send(number))),
    waiting(Math.min(count, servers.length)).finally(release),
  ]);
  return responses;
}

t.test('a limit of 10 allows 10 of 200 concurrent holds on three replicas', async (t) => {
  const beforeMs = Date.now();
  const answers = await concurrently(200, (number) => hold(number, 'many', 'spend', 'ten'));
  const made = answers.filter(({ allowed }) => allowed);
  t.equal(made.length, 10);
  t.equal(await usedOf('ten', 'many'), 10);
  t.equal(await usedOf('spend', 'many'), 10, 'a denial charges no other budget');
  const { refusedBy } = answers.find(({ allowed }) => !allowed);
  matches(t, refusedBy, [{ budget: 'ten', subject: 'many', limit: 10, used: 10, resetAt: /Z$/ }]);
  const madeMs = Date.parse(made[0].expiresAt) - 900_000;
  t.ok(beforeMs <= madeMs && madeMs <= Date.now(), 'a hold lasts 900 s by default');
});

t.test('a batch sent to two replicas concurrently counts once', async (t) => {
  const records = [{ budget: 'spend', subject: 'twice', amount: 7, at: new Date().toISOString() }];
  const answers = await concurrently(2, (at) => postOk(at, 'usage', { batchId: 'twice', records }));
  t.strictSame(answers.map(({ applied }) => applied).sort(), [false, true]);
  t.equal(await usedOf('spend', 'twice'), 7);
});

t.test('rows are locked in a fixed order, regardless of item order', async (t) => {
  await hold(0, 'order', 'spend', 'ten');
  const lock = (budget: string): string => `SELECT id FROM halo_documents
    WHERE kind = 'budget-use/${budget}' AND id = 'order' FOR UPDATE SKIP LOCKED`;
  const release = await holdLocks(t, database.url, lock('spend'));
  const made = hold(1, 'order', 'ten', 'spend');
  await waiting(1);
  t.equal((await database.sql(lock('ten'))).length, 1, 'a waiter locks no later row');
  await release();
  matches(t, await made, { allowed: true });
});

t.test('a limit lowered under load applies on every replica immediately', async (t) => {
  let sentCount = 0;
  let allowed = 0;
  let sentSince = 0;
  let isLowered = false;
  const load = Array.from({ length: 12 }, async () => {
    while (sentSince < 30) {
      sentCount += 1;
      if (isLowered) sentSince += 1;
      if ((await hold(sentCount, 'busy', 'spend')).allowed) allowed += 1;
    }
  });
  await eventually(() => allowed >= 30, WITHIN_MS, 'load');
  const lower = { limit: 20, reason: 'too much' };
  const { json } = await first.admin('PUT', '/api/v1/budgets/spend/limits/busy', lower);
  isLowered = true;
  await Promise.all(load);
  matches(t, json, { limit: 20, used: allowed }, 'nothing is allowed after its commit');
  const checked = await postOk(2, 'budgets/spend/check', { subject: 'busy' });
  matches(t, checked, { allowed: false, limit: 20, used: allowed, remaining: 0, resetAt: /Z$/ });
});

t.test('a gateway killed with an open hold stays charged', async (t) => {
  const subject = 'killed';
  const gateway = start(t, process.execPath, [GATEWAY, first.url, token, subject]);
  const { id, allowed, expiresAt } = JSON.parse((await gateway.printed(/^\{.*\}/m))[0]);
  t.ok(allowed);
  t.equal(await gateway.stop('SIGKILL'), 'SIGKILL');
  await eventually(() => Date.now() > Date.parse(expiresAt) + 1, 5_000, 'the expiry');
  matches(t, await hold(1, subject, 'ten'), { allowed: false, refusedBy: [{ used: 10 }] });
  const other = await first.createGateway('other');
  const released = await first.call('DELETE', `/api/v1/holds/${id}`, { token: other.token });
  t.strictSame(released.json, { released: false }, 'another gateway cannot release it');
  const records = [{ budget: 'ten', subject, amount: 4, at: expiresAt, hold: id }];
  t.strictSame(await postOk(2, 'usage', { batchId: id, records }), { applied: true, late: [id] });
  t.equal(await usedOf('ten', subject), 4);
});

t.test('replicas reject a restricted budget’s removal, until one starts with it', async (t) => {
  const running = [...servers];
  const untilAll = (what: string, path: string, isExpected: (text: string) => boolean) => {
    const haveIt = async () =>
      (await Promise.all(running.map((one) => one.admin('GET', path)))).every(
        ({ status, text }) => status === 200 && isExpected(text),
      );
    return eventually(haveIt, WITHIN_MS, what);
  };
  await first.admin('PUT', '/api/v1/budgets/renamed/limits/sam', { limit: 0, reason: 'On leave.' });
  writeFileSync(join(policyDir, 'budgets.yaml'), BUDGETS);
  await untilAll('the rejection', '/v1/status', (text) => text.includes('name_vanished'));
  t.equal((await postOk(2, 'budgets/renamed/check', { subject: 'sam' })).limit, 0);
  const started = await add();
  await untilAll('the new policy', '/api/v1/budgets', (text) => !text.includes('renamed'));
  await untilAll('the problem', '/api/v1/overview', (text) => text.includes('override_orphaned'));
  await started.stop();
});

t.test('usage stays exact across a database crash, and outages grant nothing', async (t) => {
  const subject = 'ann';
  const at = new Date().toISOString();
  const batch = (number: number) => {
    const record = { budget: 'spend', subject, amount: number, at };
    const other = { ...record, subject: `other-${number % 7}` };
    return { batchId: `b${number}`, records: [record, other] };
  };
  const report = (from: number, length: number) =>
    Promise.all(Array.from({ length }, (_, i) => postOk(i, 'usage', batch(from + i))));
  await report(0, 100);
  hasOutage = true;
  // The worst moment to crash: a commit that waits for a standby is on disk but unacknowledged.
  await database.sql("ALTER SYSTEM SET synchronous_standby_names = 'nobody'");
  await database.sql('SELECT pg_reload_conf()');
  // The checkpointer publishes that setting to the backends before it runs a checkpoint.
  await database.sql('CHECKPOINT');
  const rest = report(100, 100);
  await batchAwaitsStandby();
  await database.sql('ALTER SYSTEM RESET synchronous_standby_names');
  await cluster.server.kill();
  const duringOutage = [
    post(0, 'holds', { id: 'h', items: [{ budget: 'spend', subject, amount: 1 }] }),
    post(1, 'budgets/spend/check', { subject }),
    post(2, 'usage', batch(199)),
    first.call('DELETE', '/api/v1/holds/h', { token }),
  ];
  for (const { status } of await Promise.all(duringOutage)) t.equal(status, 503);
  await cluster.server.restart();
  const unanswered = (await rest).filter(({ applied }) => !applied).length;
  t.ok(unanswered > 0, `${unanswered} batches committed without a response`);
  t.equal(await usedOf('spend', subject), (199 * 200) / 2);
  const list = (query: string) => first.admin('GET', `/api/v1/budgets/spend?limit=7${query}`);
  const page = (await afterOutage(() => list(''))).json;
  const last = (await list(`&cursor=${page.next}`)).json;
  t.equal(last.next, undefined);
  const others = [...page.items, ...last.items].filter((one) => one.subject.startsWith('other-'));
  t.equal(others.length, 7);
  t.equal(
    others.reduce((sum, { used }) => sum + used, 0),
    (199 * 200) / 2,
  );
});
