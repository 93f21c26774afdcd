/** The spool preserves reported usage however a gateway exits. */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { BudgetClient, type BudgetsOptions } from '#client/budgets/budget-client.js';
import type { UsageEvent } from '#client/usage/usage-events.js';
import { seededRandom, systemRandom } from '#runtime/random.js';
import type { FastClock } from '../fixtures/fast-clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { type ScriptedBudgets, startScriptedBudgets } from '../fixtures/mocks/budgets.js';
import { run, start, succeeds } from '../fixtures/programs/child.js';
import { until } from '../fixtures/replicas/toy-actor.js';
import { steppedClock } from './fixtures/stepped-clock.js';

keepAlive(t);

const GATEWAY = fileURLToPath(
  new URL('../fixtures/programs/reporting-gateway.js', import.meta.url),
);
const use = (amount: number, budget = 'spend') => ({ budget, subject: 'ann', amount });

async function startServer(t: Test): Promise<ScriptedBudgets> {
  const server = await startScriptedBudgets();
  t.teardown(() => server.close());
  return server;
}

interface Opened {
  readonly budgets: BudgetClient;
  readonly events: UsageEvent[];
  readonly clock: FastClock;
}

function open(t: Test, url: string, folder: string, options: Partial<BudgetsOptions> = {}): Opened {
  const events: UsageEvent[] = [];
  const clock = steppedClock();
  const onEvent = (event: UsageEvent): unknown => events.push(event);
  const given = { url, folder, token: 'secret', onEvent, ...options };
  const budgets = new BudgetClient(given, clock, systemRandom);
  t.teardown(() => budgets.close({ timeoutMs: 0 }));
  return { budgets, events, clock };
}

/** The batch files in all parts of the spool directory. */
function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true })
    .map(String)
    .filter((name) => name.endsWith('.jsonl'));
}

t.test('unsent usage is sent by the next process that opens the spool', async (t) => {
  const server = await startServer(t);
  const folder = join(t.testdir(), 'made', 'here');
  server.fault = () => 'lost';
  const first = open(t, server.url, folder);
  first.budgets.report([use(1), use(2)]);
  await until(() => server.used() === 3);
  server.fault = () => 'cut';
  first.budgets.report([use(4), use(8, 'new')]);
  t.equal(await first.budgets.close({ timeoutMs: 500 }), 4);
  t.equal(first.budgets.counts.lost, 0);
  server.fault = () => undefined;
  t.equal(await open(t, server.url, folder).budgets.close(), 1, 'even if closed immediately');
  t.equal(server.used(), 7);
  server.known.add('new');
  t.equal(await open(t, server.url, folder).budgets.close(), 0);
  t.equal(server.used(), 15);
  t.strictSame([filesIn(folder), readdirSync(folder)], [[], []], 'nothing is left behind');
});

t.test('running processes that share a spool do not take each other’s batches', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  server.fault = () => ({ status: 503 });
  const clients = [1, 2, 3].map(() => open(t, server.url, folder));
  for (const { budgets } of clients) budgets.report([use(1)]);
  await until(() => server.requests.length > 6);
  t.strictSame(
    clients.map(({ budgets }) => budgets.counts.waiting),
    [1, 1, 1],
  );
  await clients[0]!.budgets.close({ timeoutMs: 0 });
  server.fault = () => undefined;
  await until(() => filesIn(folder).length === 0);
  t.equal(server.used(), 3, 'running processes adopt orphaned files');
});

t.test('a torn line, a damaged file or a newer format affects nothing else', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  const part = join(folder, 'part-0123456789abcdef');
  mkdirSync(part);
  const id = (number: number): string => `01a22ef2-e460-7250-a267-f7d60864ae5${number}`;
  const record = JSON.stringify({ ...use(1), at: new Date().toISOString() });
  const nowMs = Date.now();
  const file = (number: number, content: string): void => {
    const high = nowMs.toString(16).padStart(12, '0');
    const name = `${high.slice(0, 8)}-${high.slice(8)}${id(number).slice(13)}.jsonl`;
    writeFileSync(join(part, name), content);
  };
  file(1, `\n{"v":1}\n${record}\n${record}\n${record.slice(0, 40)}`);
  file(2, `\n{"v":1}\n${record.slice(0, 9)}\n{"v":1}\n${record}\n${'\0'.repeat(64)}`);
  file(3, `\n{"v":`);
  file(4, '');
  file(5, `\n{"v":2}\n${record}`);
  writeFileSync(join(part, 'notes.txt'), 'not ours');
  const { budgets, events } = open(t, server.url, folder);
  await until(() => budgets.counts.counted === 3);
  t.equal(server.used(), 3);
  await budgets.close();
  t.strictSame(events, []);
  const left = readdirSync(folder, { recursive: true }).map(String);
  t.equal(left.filter((name) => name.endsWith('.jsonl')).length, 1, 'the newer version’s file');
  t.ok(left.some((name) => name.endsWith('notes.txt')));
});

t.test('a record torn by a full disk damages no other record', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  server.fault = () => 'cut';
  const first = open(t, server.url, folder);
  const torn = (): void => {
    const [name = ''] = filesIn(folder);
    writeFileSync(join(folder, name), '\n{"budget":"sp', { flag: 'a' });
  };
  first.budgets.report([use(1)]);
  torn();
  first.budgets.report([use(2)]);
  await first.budgets.close({ timeoutMs: 0 });
  server.fault = () => undefined;
  t.equal(await open(t, server.url, folder).budgets.close(), 0);
  t.equal(server.used(), 3);
});

t.test('a truncated copy of a counted batch is not counted again', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  server.fault = () => 'lost';
  const first = open(t, server.url, folder);
  first.budgets.report([use(1), use(2)]);
  await until(() => server.used() === 3);
  await first.budgets.close({ timeoutMs: 0 });
  const file = join(folder, filesIn(folder)[0] ?? '');
  writeFileSync(file, readFileSync(file, 'utf8').slice(0, -9));
  server.fault = () => undefined;
  const second = open(t, server.url, folder);
  t.equal(await second.budgets.close(), 0);
  t.strictSame([server.used(), second.events], [3, []]);
});

t.test('rejected records count once after a crash while they are requeued', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  const first = open(t, server.url, folder);
  first.budgets.report([use(1, 'new')]);
  t.equal(await first.budgets.close(), 1);
  const [name = ''] = filesIn(folder);
  t.match(name, /\.1\.jsonl$/, 'a separate batch');
  const whole = name.replace('.1.jsonl', '.jsonl');
  writeFileSync(join(folder, whole), readFileSync(join(folder, name)));
  server.known.add('new');
  server.fault = () => {
    const isWhole = !server.requests.at(-1)!.body.batchId.includes('.');
    const refused = [{ index: 0, code: 'budget_unknown' }];
    return isWhole ? { status: 200, body: { applied: false, refused } } : undefined;
  };
  const second = open(t, server.url, folder);
  await until(() => second.budgets.counts.counted > 0 && filesIn(folder).length === 0);
  t.equal(server.used(), 1);
});

t.test('leftover batches are adopted only up to the queue’s capacity', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  server.fault = () => ({ status: 503 });
  for (let round = 0; round < 3; round += 1) {
    const { budgets } = open(t, server.url, `${folder}/${round}`);
    for (let count = 0; count < 10; count += 1) budgets.report([use(1)]);
    await budgets.close({ timeoutMs: 0 });
    const [part = ''] = readdirSync(`${folder}/${round}`);
    mkdirSync(join(folder, 'all', part), { recursive: true });
    const [name = ''] = filesIn(`${folder}/${round}`);
    writeFileSync(join(folder, 'all', name), readFileSync(join(folder, String(round), name)));
  }
  const { budgets, clock } = open(t, server.url, `${folder}/all`, { waitingBytesMax: 1_000 });
  // A flush first waits until the adoption has ended.
  await budgets.flush({ timeoutMs: 0 });
  t.equal(budgets.counts.waiting, 20);
  server.fault = () => undefined;
  clock.advance(60_000);
  await until(() => server.used() === 30);
});

t.test('a gateway on a full disk continues in memory and reports that once', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  // With a file size limit, a write is first short and then fails.
  const limited = `trap '' XFSZ; ulimit -f 2; exec "$@"`;
  const args = [process.execPath, GATEWAY, server.url, folder, 'secret', '1', '300'];
  const { out, err } = await run('sh', ['-c', limited, 'sh', ...args]);
  t.match(out, /\n300\n[\s\S]*closed with 0\n$/);
  t.equal(out.match(/"unsaved","reason":"EFBIG"/g)?.length, 1, err);
  t.equal(server.used(), 300);
  t.strictSame(filesIn(folder), []);
});

/** Runs the gateway on a private tmpfs with these mount options. */
async function onDisk(mountOptions: string, folder: string, url: string): Promise<string> {
  const script = `mount -t tmpfs -o ${mountOptions} none "$1" && shift && exec "$@"`;
  const gateway = [process.execPath, GATEWAY, url, folder, 'secret', '1', '300'];
  const args = ['-Urm', 'sh', '-c', script, 'sh', folder, ...gateway];
  return (await run('unshare', args)).out;
}

const canMount = succeeds('unshare', ['-Urm', 'mount', '-t', 'tmpfs', 'none', '/mnt']);
const skip = canMount ? false : 'this user may not mount anything, even for itself';

t.test('a disk that is full at the start, or later, stops no gateway', { skip }, async (t) => {
  for (const mountOptions of ['nr_inodes=1', 'nr_inodes=2', 'nr_inodes=3', 'size=8k']) {
    const server = await startServer(t);
    const out = await onDisk(mountOptions, t.testdir(), server.url);
    t.match(out, /"unsaved","reason":"ENOSPC"[\s\S]*\n300\n[\s\S]*closed with 0\n$/, mountOptions);
    t.equal(server.used(), 300);
  }
});

t.test('a gateway that only reports exits without close, and its usage is kept', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  const library = new URL('../../src/client/gateway.js', import.meta.url).href;
  const begin = `import { openBudgets } from '${library}';
    const budgets = openBudgets({ url: '${server.url}', token: 'x', folder: '${folder}' });
    const use = { budget: 'spend', subject: 'ann', amount: 1 };\n`;
  const runs = async (...lines: string[]): Promise<string> => {
    const script = begin + lines.join('\n');
    const { code, out } = await run(process.execPath, ['--input-type=module', '-e', script]);
    return `${code} ${out.trim()}`;
  };
  // After the start-up I/O, during which a stall would make the batch due.
  t.equal(await runs("process.once('beforeExit', () => budgets.report([use]));"), '0 ');
  t.equal(server.requests.length, 0, 'exit was not delayed');
  server.fault = (_, attempt) => (attempt < 3 ? { status: 503 } : undefined);
  const wait = 'console.log(await budgets.close());';
  t.equal(await runs('budgets.report([use]);', wait), '0 0', 'an explicit wait completes');
  t.equal(server.used(), 2);
  server.fault = () => ({ status: 503 });
  t.equal(await runs('console.log((await budgets.hold([use])).isAway);'), '0 true');
  server.fault = () => undefined;
  const primary = `import cluster from 'node:cluster';
    if (cluster.isPrimary) cluster.fork({ NODE_OPTIONS: '' });
    else { budgets.report([use]); await budgets.close(); process.disconnect(); }`;
  writeFileSync(join(folder, 'cluster.mjs'), `${begin}${primary}`);
  const { code, err } = await run(process.execPath, [join(folder, 'cluster.mjs')]);
  t.equal(code, 0, err);
  t.equal(server.used(), 3, 'a cluster worker has its own spool');
});

t.test('a gateway that is killed repeatedly loses nothing and counts once', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  const random = seededRandom(7);
  server.fault = () => {
    const chance = random.fraction();
    if (chance < 0.2) return 'lost';
    return chance < 0.3 ? 'cut' : undefined;
  };
  let printedCount = 0;
  for (let round = 0; round < 4; round += 1) {
    const args = [GATEWAY, server.url, folder, 'secret', String(printedCount + 1), '1000000'];
    const gateway = start(t, process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    const enough = server.requests.length + 1 + Math.floor(random.fraction() * 2);
    await until(() => gateway.out.split('\n').length > 130 && server.requests.length >= enough);
    await gateway.stop('SIGKILL');
    t.notMatch(gateway.out, /\{/, 'no event');
    printedCount = Number(gateway.out.trimEnd().split('\n').at(-1));
  }
  const { budgets } = open(t, server.url, folder);
  await until(() => server.used() >= printedCount && filesIn(folder).length === 0);
  await budgets.close();
  const uses = [...server.batches.values()].flat().map(({ subject }) => subject);
  t.ok(printedCount > 500, `${printedCount} uses`);
  const counted = new Set(uses);
  const all = Array.from({ length: printedCount }, (_, index) => `use-${index + 1}`);
  t.strictSame(
    all.filter((subject) => !counted.has(subject)),
    [],
  );
  t.ok(uses.length - printedCount <= 4, 'at most one unprinted record per kill');
});

t.test('a batch is reloaded from disk as sent, including its invalid records', async (t) => {
  const server = await startServer(t);
  const folder = t.testdir();
  server.fault = () => 'cut';
  const first = open(t, server.url, folder);
  first.budgets.report([use(1, ''), use(2)]);
  await first.budgets.close({ timeoutMs: 0 });
  t.equal(await open(t, server.url, folder).budgets.close({ timeoutMs: 0 }), 2);
});

t.test('usage that could not be spooled is written later or reported as lost', async (t) => {
  const server = await startServer(t);
  const root = t.testdir();
  server.fault = () => 'cut';
  for (const isMended of [true, false]) {
    const folder = join(root, String(isMended));
    const { budgets, events } = open(t, server.url, folder);
    await budgets.flush();
    renameSync(folder, `${folder}.away`);
    // A file blocks the path, because a missing folder would be recreated.
    writeFileSync(folder, '');
    budgets.report([use(1), use(2)]);
    if (isMended) rmSync(folder);
    budgets.report([use(4)]);
    await budgets.close({ timeoutMs: 0 });
    if (!isMended) rmSync(folder);
    const lost = events.filter(({ type }) => type === 'lost').length;
    const kept = await open(t, server.url, folder).budgets.close({ timeoutMs: 0 });
    t.strictSame([kept, lost], isMended ? [3, 0] : [0, 3]);
  }
});

t.test('a relative spool path is unaffected by a later chdir', async (t) => {
  const server = await startServer(t);
  const root = t.testdir({ elsewhere: {} });
  const before = process.cwd();
  process.chdir(root);
  const { budgets } = open(t, server.url, 'usage');
  process.chdir('elsewhere');
  budgets.report([use(1)]);
  process.chdir(before);
  t.equal(filesIn(root).length, 1);
  await budgets.close();
});
