/** The work of one decision and one admission, as the runtime page states it. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { decide } from '#actors/decisions/decision-flow.js';
import { canonicalRequest } from '#policy/request/request.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { openDatabases } from '#test/fixtures/postgres/database.js';
import { decisionCall, NEEDS_APPROVAL } from '#test/fixtures/replicas/decision-replica.js';
import { type AdmittingServer, openAdmitting, type Work } from './fixtures/admitting-server.js';

const TRIES = 40;
const PAGE = readFileSync('docs/internals/runtime.md', 'utf8');

keepAlive(t);
const cluster = await openDatabases();
t.teardown(() => cluster.stop());

/** Background work, or a stall that forces a locking commit, only ever adds to the counts. */
async function leastWork(
  server: AdmittingServer,
  action: (index: number) => Promise<unknown>,
): Promise<Work> {
  const all: Work[] = [];
  for (let index = 0; index < TRIES; index += 1) all.push(await server.count(() => action(index)));
  const total = (work: Work): number => Object.values(work).reduce((sum, count) => sum + count);
  return all.reduce((least, work) => (total(work) < total(least) ? work : least));
}

/** The counts in the page's row, without the minimums in parentheses. */
function documented(row: string): Partial<Work> {
  const line = PAGE.split('\n').find((one) => one.startsWith(`| ${row} |`)) ?? '';
  const [hops, statements, commits, fsyncs] = line
    .split('|')
    .slice(2)
    .map((cell) => Number.parseInt(cell, 10) || 0);
  return { hops, statements, commits, fsyncs } as Partial<Work>;
}

for (const backend of ['files', 'PostgreSQL']) {
  t.test(`the work of a lone request on ${backend}`, async (t) => {
    const database = backend === 'files' ? undefined : await cluster.database();
    const server = await openAdmitting(t, database);
    // The database syncs its log once for each commit.
    const seen = (work: Work): Work => (database ? { ...work, fsyncs: work.commits } : work);
    for (const changes of [{}, NEEDS_APPROVAL]) {
      const { request, caller } = decisionCall(changes);
      const input = { request: canonicalRequest(request), caller };
      const work = await leastWork(server, () => decide(server.ask, input));
      t.strictSame(seen(work), documented(`Decision, ${backend}`), JSON.stringify(changes));
    }
    const work = await leastWork(server, async (index) => {
      const admission = await server.admit(`call ${index}`);
      if (!admission.admitted) throw new Error(JSON.stringify(admission));
    });
    t.strictSame(seen(work), documented(`Admission, ${backend}`));
    t.equal((await server.decisions()).length, 3 * TRIES, 'each decision is stored once');
  });
}
