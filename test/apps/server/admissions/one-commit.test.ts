/** An admission commits its decision with its hold, and loses neither if the hold fails. */
import pg from 'pg';
import t, { type Test } from 'tap';
import { budgets } from '#actors/budgets/contract.js';
import { decide } from '#actors/decisions/decision-flow.js';
import { killList } from '#actors/kill-list/contract.js';
import { canonicalRequest } from '#policy/request/request.js';
import type { AskMessage } from '#runtime/actors/protocol.js';
import { failure } from '#runtime/failure.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { openDatabases } from '#test/fixtures/postgres/database.js';
import { until } from '#test/fixtures/postgres/stores.js';
import { decisionCall } from '#test/fixtures/replicas/decision-replica.js';
import { type AdmittingServer, LIMIT, openAdmitting } from './fixtures/admitting-server.js';

keepAlive(t);
const cluster = await openDatabases();
t.teardown(() => cluster.stop());

function onEachBackend(name: string, body: (t: Test, server: AdmittingServer) => Promise<void>) {
  t.test(`${name}: files`, async (t) => body(t, await openAdmitting(t)));
  t.test(`${name}: PostgreSQL`, async (t) =>
    body(t, await openAdmitting(t, await cluster.database())),
  );
}

async function heldOf({ ask }: AdmittingServer): Promise<number> {
  return (await ask(budgets).explain({ budget: 'spend', subject: 'ann' })).held;
}

async function resultsOf(server: AdmittingServer): Promise<string[]> {
  return (await server.decisions()).map(([, decision]) => decision);
}

function isHold({ actor, kind }: AskMessage): boolean {
  return actor === budgets.name && kind === 'hold';
}

onEachBackend('an allowed call is stored under the ref that it returns', async (t, server) => {
  const admission = await server.admit('one', { tokens: 7 });
  t.strictSame(Object.keys(admission.decision ?? {}), ['decision', 'reasons', 'ref']);
  t.strictSame(await server.decisions(), [[admission.decision?.ref, 'allow']]);
  t.equal(await heldOf(server), 7);
});

onEachBackend('a denied call is stored and holds nothing', async (t, server) => {
  const admission = await server.admit('one', { tool: 'wipe' });
  matches(t, admission, { admitted: false, code: 'policy_denied' });
  t.strictSame(await server.decisions(), [[admission.decision?.ref, 'deny']]);
  t.equal(await heldOf(server), 0);
});

onEachBackend('the decision of a call that a full budget rejects is stored', async (t, server) => {
  matches(t, await server.admit('one', { tokens: LIMIT + 1 }), { code: 'budget_exhausted' });
  t.strictSame(await resultsOf(server), ['allow']);
});

onEachBackend('a gateway may fail open only on a stored decision', async (t, server) => {
  server.watch.beforeAsk = (message) => (isHold(message) ? failure('overloaded') : undefined);
  matches(t, await server.admit('one'), { admitted: false, code: 'budgets_unavailable' });
  t.strictSame(await resultsOf(server), ['allow']);

  server.watch.beforeAsk = ({ kind }) =>
    kind === 'hold' || kind === 'decide' ? failure('store_unavailable') : undefined;
  matches(t, await server.admit('two'), { admitted: false, code: 'store_unavailable' });
});

t.test('a hold that times out is not followed by a second whole timeout', async (t) => {
  const server = await openAdmitting(t);
  server.watch.beforeAsk = async (message) => {
    if (isHold(message)) return new Promise(() => undefined);
    if (message.kind === 'decide') await admitting;
    return undefined;
  };
  const admitting = server.admit('one');
  matches(t, await admitting, { admitted: false, code: 'outcome_unknown' });
  // After its own timeout, the actor would discard the decision.
  await until('the decision is stored', async () => (await resultsOf(server)).length > 0);
  t.strictSame(await resultsOf(server), ['allow']);
});

onEachBackend('a call that is denied after a lost response keeps no hold', async (t, server) => {
  server.watch.beforeAsk = async (message) => {
    if (!isHold(message)) return undefined;
    delete server.watch.beforeAsk;
    await server.ask(budgets).hold(message.payloads[0] as never);
    const kill = { kind: 'agent', id: 'bot', reason: 'test', by: adminParty('root') };
    await server.ask(killList).kill(kill);
    return failure('outcome_unknown');
  };
  matches(t, await server.admit('one', { tokens: 7 }), { code: 'policy_denied' });
  t.strictSame(await resultsOf(server), ['allow', 'deny']);
  t.equal(await heldOf(server), 0);
});

t.test('replicas that admit concurrently grant exactly the budget', async (t) => {
  const database = await cluster.database();
  const replicas = [await openAdmitting(t, database), await openAdmitting(t, database)];
  const callsOf = async (server: AdmittingServer, name: string): Promise<number> => {
    let admitted = 0;
    while ((await server.admit(`${name} ${admitted}`, { tokens: 10 })).admitted) admitted += 1;
    return admitted;
  };
  const counts = await Promise.all([0, 1, 2, 3].map((at) => callsOf(replicas[at % 2]!, `${at}`)));
  t.equal(
    counts.reduce((sum, count) => sum + count),
    LIMIT / 10,
  );
  t.equal(await heldOf(replicas[0]!), LIMIT);
  t.equal((await resultsOf(replicas[0]!)).length, LIMIT / 10 + counts.length);
});

t.test('decisions do not wait while an admission waits for its budget', async (t) => {
  const database = await cluster.database();
  const server = await openAdmitting(t, database);
  await server.admit('first');
  const locker = new pg.Client(database.url);
  await locker.connect();
  t.teardown(() => locker.end());
  await locker.query(
    "BEGIN; SELECT FROM halo_documents WHERE kind = 'budget-use/spend' FOR UPDATE",
  );
  const waiting = server.admit('second');
  const blocked = `SELECT FROM pg_stat_activity
    WHERE datname = current_database() AND wait_event_type = 'Lock'`;
  await until('the hold waits', async () => (await database.sql(blocked)).length > 0);

  const { request, caller } = decisionCall();
  const decided = await decide(server.ask, { request: canonicalRequest(request), caller });
  t.equal(decided.decision, 'allow');
  matches(t, await server.admit('denied', { tool: 'wipe' }), { code: 'policy_denied' });
  t.equal((await database.sql(blocked)).length, 1, 'the hold is still waiting');
  await locker.query('COMMIT');
  matches(t, await waiting, { admitted: true });
});
