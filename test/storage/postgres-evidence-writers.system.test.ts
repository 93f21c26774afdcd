/** Writers number events without gaps, and acknowledged events are chained once despite crashes. */
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { seededRandom } from '#runtime/random.js';
import { type EvidenceDatabase, openEvidence, recordIn } from '../fixtures/audit/database.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { hasPgbouncer, startPgbouncer } from '../fixtures/postgres/pgbouncer.js';
import { codeOf, openStore, until } from '../fixtures/postgres/stores.js';
import { Child } from '../fixtures/programs/child.js';
import { READY_WITHIN_MS } from '../fixtures/programs/halo-server.js';
import { putValue } from '../fixtures/stored-values.js';
import { contend } from './contract/view.js';

/** Use `EVIDENCE_ROUNDS=100` for a long run. */
const ROUNDS = Number(process.env['EVIDENCE_ROUNDS'] ?? 4);
const REPLICAS = 3;
/** The most acknowledgments between two kills: enough for every process to be busy. */
const ACKNOWLEDGED_MAX = 120;
const seed = Number(process.env['SEED'] ?? Date.now() % 2 ** 31);

t.comment(`SEED=${seed}`);
const random = seededRandom(seed);
const cluster = await openDatabases();
t.teardown(() => cluster.stop());

/** Each writer's numbers in the outbox, by writer. */
async function numbers({ database }: EvidenceDatabase): Promise<Record<string, number[]>> {
  const rows = await database.sql(
    'SELECT writer, writer_count FROM halo_evidence_outbox ORDER BY id',
  );
  const found: Record<string, number[]> = {};
  for (const { writer, writer_count: count } of rows) {
    found[String(writer)] = [...(found[String(writer)] ?? []), Number(count)];
  }
  return found;
}

t.test('a rolled-back commit’s numbers are reused by the next one', async (t) => {
  const one = openEvidence(t, await cluster.database(), openStore);
  await one.record('a', 'b');
  await putValue(one.store, 'taken', 'v');
  const position = await one.store.position();
  const refused = one.store.commit({ streams: [], position }, () => ({
    kv: [{ op: 'add', key: 'taken', value: 'w', expiresAtMs: null }],
    evidence: [one.event('refused')],
  }));
  t.equal(await codeOf(() => refused), 'write_refused');
  const { ref } = one.event('twice');
  const same = [
    { ...one.event('x'), ref },
    { ...one.event('y'), ref },
  ];
  t.equal(await codeOf(() => recordIn(one.store, same)), 'write_refused', 'a ref is unique');
  await one.record('c');
  t.strictSame(Object.values(await numbers(one)), [[1, 2, 3]]);
  await one.settle();
  await one.record('d');
  await one.settle();
  t.strictSame(await one.chained(), ['a', 'b', 'c', 'd']);
});

t.test('a pending ref cannot be queued a second time', async (t) => {
  const one = openEvidence(t, await cluster.database(), openStore);
  const event = one.event('once');
  await recordIn(one.store, [event]);
  t.equal(await codeOf(() => recordIn(one.store, [event])), 'write_refused');
  await one.settle();
  t.strictSame(await one.chained(), ['once']);
});

t.test('after an unknown outcome a writer is never used again', async (t) => {
  for (const side of ['request', 'response'] as const) {
    const one = openEvidence(t, await cluster.database(), openStore);
    const proxy = await TcpProxy.start(cluster.server);
    t.teardown(() => proxy.stop());
    const store = one.another({ url: proxy.urlOf(one.database.url) });
    await recordIn(store, [one.event('before')]);
    const [writer = ''] = Object.keys(await numbers(one));
    const watch = (chunk: Buffer) =>
      (chunk.includes('COMMIT\0') ? 'cut' : 'pass') as 'cut' | 'pass';
    if (side === 'request') proxy.watch(watch);
    else proxy.watchResponses(watch);
    const unknown = one.event('unknown');
    t.equal(await codeOf(() => recordIn(store, [unknown])), 'outcome_unknown', side);
    proxy.heal();
    await until('it can write', async () => {
      await recordIn(store, [one.event('after')]);
      return true;
    });
    const found = await numbers(one);
    t.equal(Object.keys(found).length, 2, 'a separate writer');
    t.strictSame(found[writer], side === 'request' ? [1] : [1, 2], 'the old writer adds nothing');
    await one.settle();
    const isDone = side === 'response';
    t.strictSame(
      await one.chained(),
      isDone ? ['before', 'unknown', 'after'] : ['before', 'after'],
    );
    t.equal((await one.verified()).status, 'verified');
  }
});

t.test('concurrent units of work use separate writers', async (t) => {
  const one = openEvidence(t, await cluster.database(), openStore);
  await contend(40, (n) => one.record(`${n}a`, `${n}b`));
  const found = Object.values(await numbers(one));
  t.ok(found.length > 1 && found.length <= 4, `${found.length} writers for as many connections`);
  for (const counts of found) {
    t.strictSame(
      counts,
      counts.map((_, index) => index + 1),
      'contiguous, in id order',
    );
  }
  t.equal(await one.settle(), 80);
});

interface Replica {
  readonly child: Child;
  readonly acknowledged: string[];
  readonly complaints: string[];
}

function startReplica(one: EvidenceDatabase, url: string, pooled: boolean): Replica {
  const program = fileURLToPath(new URL('./fixtures/evidence-writer.js', import.meta.url));
  const env = {
    ...process.env,
    TEST_DATABASE_URL: url,
    TEST_SIGNING_KEY: one.pem,
    TEST_POOLED: pooled ? 'yes' : 'no',
  };
  const child = new Child(process.execPath, [program], {
    stdio: ['ignore', 'pipe', 'inherit'],
    env,
  });
  const replica: Replica = { child, acknowledged: [], complaints: [] };
  // A truncated line is not an acknowledgment.
  createInterface({ input: child.stdout }).on('line', (line) => {
    if (/^ev_[0-9a-f-]{36}$/.test(line)) replica.acknowledged.push(line);
    else if (line.startsWith('!')) replica.complaints.push(line);
  });
  return replica;
}

const kill = ({ child }: Replica) => child.stop('SIGKILL');

/** Kills random processes one after another, and replaces them. Stops the pooler at the end. */
async function killInTurn(
  t: Test,
  one: EvidenceDatabase,
  rounds: number,
  pooler?: Awaited<ReturnType<typeof startPgbouncer>>,
): Promise<void> {
  const url = pooler?.urlOf(one.database.url) ?? one.database.url;
  const all: Replica[] = [];
  let stopping: Promise<void> | undefined;
  const stopPooler = async (): Promise<void> => {
    stopping ??= pooler?.stop();
    await stopping;
  };
  t.teardown(() => Promise.all([...all.map(kill), stopPooler()]));
  const start = (): Replica => {
    const replica = startReplica(one, url, pooler !== undefined);
    all.push(replica);
    return replica;
  };
  const running = Array.from({ length: REPLICAS }, start);
  const total = (): number => all.reduce((sum, { acknowledged }) => sum + acknowledged.length, 0);
  await until(
    'all record',
    () => running.every(({ acknowledged }) => acknowledged.length > 0),
    READY_WITHIN_MS,
  );
  for (let round = 0; round < rounds; round += 1) {
    const wanted = total() + 1 + Math.floor(random.fraction() * ACKNOWLEDGED_MAX);
    await until(`${wanted} acknowledged`, () => total() >= wanted);
    const victim = Math.floor(random.fraction() * REPLICAS);
    await kill(running[victim]!);
    running[victim] = start();
  }
  await Promise.all(all.map(kill));
  t.strictSame(
    all.flatMap(({ complaints: errors }) => errors),
    [],
  );
  // A commit that a killed process had sent can take effect until its backend exits.
  await stopPooler();
  const sessions = `SELECT FROM pg_stat_activity
    WHERE datname = current_database() AND usename = 'halo_serving'`;
  await until('the backends exit', async () => (await one.database.sql(sessions)).length === 0);
  await until('the outbox is drained', () => one.settle().then(() => true));
  const rows = await one.database.sql('SELECT ref FROM halo_audit');
  const chained = new Set(rows.map(({ ref }) => String(ref)));
  const acknowledged = all.flatMap((replica) => replica.acknowledged);
  t.equal(chained.size, rows.length, 'each once');
  t.ok(acknowledged.length > rounds);
  t.strictSame(
    acknowledged.filter((ref) => !chained.has(ref)),
    [],
    `all ${acknowledged.length} acknowledged events`,
  );
  matches(t, await one.verified(), { status: 'verified', pending: 0, records: rows.length });
}

t.test('killing writers and chainers loses, duplicates and forks nothing', async (t) => {
  const one = openEvidence(t, await cluster.database(), openStore);
  await killInTurn(t, one, ROUNDS);
});

if (hasPgbouncer()) {
  t.test('killing writers behind a transaction pooler loses nothing', async (t) => {
    const one = openEvidence(t, await cluster.database(), openStore);
    const pooler = await startPgbouncer(cluster.server, ['halo_serving']);
    await killInTurn(t, one, 3, pooler);
  });
} else {
  reportMissing(t, 'pgbouncer');
}
