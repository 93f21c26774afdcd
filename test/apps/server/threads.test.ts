import t from 'tap';
import { ACTOR_THREADS_MAX, placeActors } from '#apps/server/contracts.js';
import { MODULES } from '#apps/server/modules.js';
import { actorThreadSpecs, frontThreadSpecs, serverThreadCounts } from '#apps/server/threads.js';
import { EXIT_USAGE, exitCodeOf } from '#command-line/program/exit-codes.js';
import { divideConnections } from '#startup/connection-budget.js';
import { usableCores } from '#startup/cores.js';
import { threadHeapMaxMib, usableMemoryBytes } from '#startup/heap.js';
import { matches } from '../../fixtures/match.js';

const defaults = { frontThreads: null, actorThreads: null, policyDir: null };
/** The default of `--database-max-conns`, and the most that the main thread reserves. */
const CONNECTIONS_DEFAULT = 16;
const RESERVED_MOST = 4;

t.test('the default options work on PostgreSQL with any number of cores', async (t) => {
  for (const cores of [1, 2, 8, 16, 31, 32, 64, 256]) {
    const { actors } = serverThreadCounts(defaults, cores);
    t.ok(actors <= ACTOR_THREADS_MAX, `${cores} cores: no more threads than actors`);
    const perActorThread = divideConnections(CONNECTIONS_DEFAULT, actors, RESERVED_MOST);
    t.ok(perActorThread >= 2, `${cores} cores: ${perActorThread} connections for each`);
  }
});

t.test('default thread counts respect a container’s CPU and memory limits', async (t) => {
  const cores = (mib: number, files: Record<string, string> = {}): number =>
    usableCores({
      cores: 64,
      memoryBytes: mib * 2 ** 20,
      read: (path) => files[path.replace('/sys/fs/cgroup', '')] ?? '',
    });
  t.strictSame([cores(100), cores(512), cores(2_048), cores(100_000)], [1, 2, 8, 64]);
  const v2 = { '/proc/self/cgroup': '0::/pod/app\n', '/pod/app/cpu.max': 'max 100000\n' };
  t.equal(cores(100_000, v2), 64);
  t.equal(cores(100_000, { ...v2, '/pod/cpu.max': '250000 100000\n' }), 3, 'a parent’s quota');
  const v1 = {
    '/proc/self/cgroup': '4:cpu,cpuacct:/docker/a\n',
    '/cpu/cpu.cfs_period_us': '100000\n',
  };
  t.equal(cores(100_000, { ...v1, '/cpu/cpu.cfs_quota_us': '400000\n' }), 4);
  t.equal(cores(100_000, { ...v1, '/cpu/cpu.cfs_quota_us': '-1\n' }), 64);
});

t.test('each actor runs on one thread, and decisions run apart from authentication', async (t) => {
  const names = MODULES.map(({ contract }) => contract.name).sort();
  for (const threads of [1, 2, 3, 64]) {
    const placed = placeActors(threads);
    const threadOf = (name: string) =>
      placed.findIndex((one) => one.some((actor) => actor === name));
    t.strictSame(placed.flat().sort(), names, `${threads} threads`);
    t.ok(
      placed.every((actors) => actors.length > 0),
      'every thread has an actor',
    );
    t.strictSame(['devices', 'decisions', 'kill-list'].map(threadOf), [
      0,
      1 % threads,
      2 % threads,
    ]);
  }
});

t.test('threads without an actor are not counted, even if requested', async (t) => {
  t.strictSame(serverThreadCounts({ ...defaults, frontThreads: 3, actorThreads: 64 }, 2), {
    front: 3,
    actors: ACTOR_THREADS_MAX,
  });
  t.strictSame(serverThreadCounts({ ...defaults, actorThreads: 1 }, 8), { front: 4, actors: 1 });
});

t.test('a server with a policy gets two actor threads if it has two cores', async (t) => {
  const deciding = { ...defaults, policyDir: '/policy' };
  t.strictSame(serverThreadCounts(defaults, 2), { front: 1, actors: 1 });
  t.strictSame(serverThreadCounts(deciding, 2), { front: 1, actors: 2 });
  t.strictSame(serverThreadCounts(deciding, 1), { front: 1, actors: 1 });
  t.strictSame(serverThreadCounts({ ...deciding, actorThreads: 1 }, 2), { front: 1, actors: 1 });
});

t.test('too few connections for the threads is a usage error', async (t) => {
  let error: unknown;
  try {
    divideConnections(4, 2, 2);
  } catch (thrown) {
    error = thrown;
  }
  matches(t, error, { code: 'usage', message: /at least 6/ });
  t.equal(exitCodeOf(error), EXIT_USAGE);
});

t.test('heap limits leave a quarter of the memory free, and each has a minimum', async (t) => {
  const gib = 1_024 ** 3;
  t.equal(threadHeapMaxMib(4 * gib, { front: 1, actors: 1 }), 1_536);
  t.equal(threadHeapMaxMib(64 * gib, { front: 16, actors: 4 }), 2_457);
  t.equal(threadHeapMaxMib(256 * gib, { front: 1, actors: 1 }), 4_096);
  t.equal(threadHeapMaxMib(gib / 2, { front: 1, actors: 1 }), 256);
  t.ok(usableMemoryBytes() > gib / 4 && Number.isSafeInteger(usableMemoryBytes()));
});

t.test('every thread has a heap limit, so that it fails before the process does', async (t) => {
  const settings = { logLevel: 'silent', heapMaxMib: 300, modules: {} as never };
  const specs = [
    ...actorThreadSpecs(2, {} as never, {} as never, settings),
    ...frontThreadSpecs(2, {} as never, () => ({ adminTokens: [], directoryTokens: [] }), settings),
  ];
  t.strictSame(
    specs.map(({ heapMaxMib }) => heapMaxMib),
    [300, 300, 300, 300],
  );
});
