/**
 * The test runner: each test file in a process of its own, four at a time. `npm test` runs the
 * files that need nothing but Node, and `--system` those named `*.system.test.ts`. With words as
 * arguments it runs the files of both kinds whose paths contain one of them.
 *
 * It uses tap's library rather than its command, which loads tracing into every process and thread
 * that a test starts and so doubles the start-up cost of each server.
 */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { report } from '@tapjs/reporter';
import t from 'tap';
import { SHARED_PORT, startCluster } from './fixtures/postgres/database.js';
import { LATE_WASM_OPTIMIZATION } from './fixtures/programs/halo-server.js';

/** CI has two cores, and a file waits for half of its time: for a lease, a process, a disk. */
const JOBS = 4;
/**
 * The only limit on a whole file. It detects a hang (a leaked handle, a lost response), so it is
 * far above what the slowest file takes while it shares the machine.
 */
const FILE_TIMEOUT_SECONDS = Number(process.env['TAP_TIMEOUT'] ?? 1_200);

/** Those that take most of a minute or more begin first, so that none is alone at the end. */
const LONG = [
  'faults/short-run.system',
  'load/run.system',
  'load/profiles-run.system',
  'load/profiles-scale.system',
  'load/profiles-calls.system',
  'actors/audit/export/server.system',
  'storage/file-crash.system',
  'server/evidence-rounds.system',
  'simulation/short-run.system',
  'server/random-rounds.system',
  'actors/control/decisions/commands.system',
  'docs/readme.system',
  'server/thread-faults.system',
  'server/shutdown-bounds.system',
  'server/lifecycle.system',
  'console/journeys.system',
  'deploy/container.system',
  'storage/contract-file',
  'actors/replicas/leader/servers',
].map((name) => `${name}.test.js`);

/** These test what an idle server can do, so they run last, with no other file. */
const ALONE = ['server/burst.system.test.js'];

/** What the portable front end emulates is in these; they take ten seconds of processor time. */
const ON_BOTH_FRONTS = [
  'http/connection-places',
  'http/early-answers',
  'http/limits',
  'http/old-clients',
  'http/raw-sockets',
  'http/frequent-requests',
  'http/shutdown',
  'actors/control/gateways/push/protocol',
  'actors/control/gateways/push/upgrade',
].map((name) => `${name}.test.js`);

const folder = fileURLToPath(new URL('./', import.meta.url));
const sources = fileURLToPath(new URL('../../test/', import.meta.url));
const wantsSystem = process.argv.includes('--system');
const words = process.argv.slice(2).filter((word) => word !== '--system');
const isSelected = (name: string): boolean =>
  words.length === 0
    ? name.endsWith('.system.test.js') === wantsSystem
    : words.some((word) => name.includes(word));
const NODE_ARGUMENTS = [
  '--enable-source-maps',
  LATE_WASM_OPTIMIZATION,
  // The same for JavaScript: most test processes end before optimized code pays off.
  '--interrupt-budget=2000000',
  `--import=${new URL('./fixtures/without-async-hooks.js', import.meta.url).href}`,
];
/** By the sources: what was compiled of a file that has moved since is still in `dist`. */
const all = readdirSync(sources, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => name.replace(/\.ts$/, '.js'));
// Otherwise a renamed file would silently lose its run on the portable front end.
const unknown = [...LONG, ...ALONE, ...ON_BOTH_FRONTS].filter((name) => !all.includes(name));
if (unknown.length > 0) throw new Error(`test/run.ts lists missing files: ${unknown.join(', ')}`);
const names = all
  .filter(isSelected)
  .sort((one, other) => Number(LONG.includes(other)) - Number(LONG.includes(one)));

/** At a terminal, what `tap` shows there; to anything else, plain TAP. */
const isWatched = process.stdout.isTTY === true;
/** All that the reporter wants to know of a configuration is whether it should print comments. */
type Configuration = Parameters<typeof report>[2];
if (isWatched) await report('base', t, { get: () => false } as unknown as Configuration);

/** Four files at once, each with some replicas and their connections. */
const SHARED_CONNECTIONS_MAX = 400;
// Where it cannot be started, each file that needs one says why.
const shared =
  names.length > 1
    ? await startCluster({ maxConnections: SHARED_CONNECTIONS_MAX }).catch(() => undefined)
    : undefined;
if (shared !== undefined) {
  process.env[SHARED_PORT] = String(shared.server.port);
  t.teardown(() => shared.stop());
}

/** By this in their environment the processes are known that a run has started. */
const MARK = 'HALO_TEST_RUN';
process.env[MARK] = String(process.pid);

const options = {
  buffered: true,
  stdio: isWatched ? 'pipe' : 'inherit',
  timeout: FILE_TIMEOUT_SECONDS * 1_000,
  env: { ...process.env, TAP_TIMEOUT: String(FILE_TIMEOUT_SECONDS), TAP_SAVE_FIXTURE: '1' },
} as const;
/** Ends what files have left running, such as those that ran out of time; says how many. */
function endLeftProcesses(): number {
  const marked = readdirSync('/proc').filter((pid) => {
    if (!/^\d+$/.test(pid) || pid === String(process.pid)) return false;
    try {
      const environment = readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
      return environment.includes(`${MARK}=${process.pid}`);
    } catch {
      // Not ours, or gone since.
      return false;
    }
  });
  for (const pid of marked) process.kill(Number(pid), 'SIGKILL');
  return marked.length;
}

/**
 * In place of the library, which removes a `t.testdir()` before the test's teardown: that fails if
 * a server still writes there, and the teardown that would stop the server is then left out.
 */
function removeTestDirectories(): void {
  const fixtures = join('.tap', 'fixtures');
  const own = names.map((name) => `test-${name.replaceAll('/', '-')}`);
  for (const entry of existsSync(fixtures) ? readdirSync(fixtures) : []) {
    if (!own.some((name) => entry.includes(name))) continue;
    rmSync(join(fixtures, entry), { recursive: true, force: true, maxRetries: 5 });
  }
}

const waiting = new Set<string>();
const failed: string[] = [];
t.on('subtestEnd', ({ name, results }) => {
  waiting.delete(name);
  if (results?.ok !== true) failed.push(name);
});
process.once('exit', () => {
  const left = process.platform === 'linux' ? endLeftProcesses() : 0;
  if (left > 0) process.stdout.write(`# ${left} processes were left running, and were ended\n`);
  if (failed.length > 0) process.stdout.write(`# failed: ${failed.join(', ')}\n`);
  removeTestDirectories();
  if (waiting.size === 0) return;
  process.stdout.write(`# did not run: ${[...waiting].join(', ')}\n`);
  process.exitCode = 1;
});

// Linux divides CPU time between sessions first and between threads second. In a session of its
// own, a file with one busy thread is not starved by a file that runs a cluster under load.
if (process.platform === 'linux') {
  t.on('spawn', (file) =>
    file.on('preprocess', (spawn) => Object.assign(spawn, { detached: true })),
  );
  // Signals from the terminal do not reach other sessions, so the exit handler must stop them.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => process.exit(128 + constants.signals[signal]));
}

t.jobs = JOBS;
t.setTimeout(0);
if (names.length === 0) t.bailout(`No test file is named like ${words.join(' or ')}.`);
const again = names.filter((name) => ON_BOTH_FRONTS.includes(name));
t.plan(names.length + again.length);

function start(name: string, title: string, settings: Readonly<Record<string, string>>): void {
  waiting.add(title);
  if (!existsSync(folder + name)) return;
  // The library would still put the tracing into NODE_OPTIONS.
  const command = ['-u', 'NODE_OPTIONS', process.execPath, ...NODE_ARGUMENTS, folder + name];
  // A copy each: the library notes the name and the outcome of a file in what it is given.
  const env = { ...options.env, ...settings };
  void t.spawn('env', command, { ...options, env, buffered: !ALONE.includes(name) }, title);
}

for (const name of names) if (!ALONE.includes(name)) start(name, name, {});
for (const name of again) start(name, `${name}, portable`, { HALO_TEST_FRONT: 'portable' });
for (const name of names) if (ALONE.includes(name)) start(name, name, {});
