/** Each action in `ACT_CASES` is recorded with its change, on every backend. */
import t, { type Test } from 'tap';
import type { AuditEventKindName } from '#storage/writes/audit-event-kinds.js';
import { AUDIT_EVENT_KINDS } from '../../fixtures/audit/event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { openDatabases } from '../../fixtures/postgres/database.js';
import {
  openOnFiles,
  openOnModel,
  openOnPostgres,
  type RecordedEvent,
  type RecordingReplica,
} from '../../fixtures/replicas/recording-replica.js';
import { ACT_CASES, type ActCase } from './fixtures/act-cases.js';

keepAlive(t);
const cluster = await openDatabases();
t.teardown(() => cluster.stop());

/** Matches a secret or its digest, neither of which may appear in an event. */
const SECRET = /halo_[a-z]+_|[0-9A-Za-z_-]{43}/;

async function check(test: Test, replica: RecordingReplica, act: ActCase): Promise<void> {
  const beginMs = await replica.nowMs();
  const expected = await act.play(replica);
  const endMs = await replica.nowMs();
  const events = (await replica.recorded()).slice(-expected.length);
  const seen = events.map(({ kind, by, data }) => ({ kind, by, data }));
  test.strictSame(seen, expected, 'who did what, on whom, and why');
  for (const event of events) {
    checkForm(test, event);
    const atMs = Date.parse(event.at);
    test.ok(atMs >= beginMs && atMs <= endMs + 1, 'when, on the store’s clock');
  }
}

function checkForm(test: Test, { kind, by, data, masked, ref }: RecordedEvent): void {
  const described = AUDIT_EVENT_KINDS[kind as AuditEventKindName];
  test.strictSame(Object.keys(data).sort(), Object.keys(described.data).sort(), `data of ${kind}`);
  test.ok((described.by as readonly string[]).includes(by.type), `who may have done ${kind}`);
  test.strictSame(masked, [], 'no field is masked');
  test.notMatch(JSON.stringify({ by, data }), SECRET, 'no secret and no digest of one');
  test.match(ref, /^ev_/);
}

for (const act of ACT_CASES) {
  t.test(`${act.name}: audit event on the model`, async (t) => {
    await check(t, await openOnModel(t), act);
  });
  t.test(`${act.name}: audit event with the file backend`, async (t) => {
    await check(t, await openOnFiles(t), act);
  });
  t.test(`${act.name}: audit event on PostgreSQL`, async (t) => {
    await check(t, await openOnPostgres(t, await cluster.database()), act);
  });
}
