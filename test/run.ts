/**
 * The test runner. `npm test` runs the files that need nothing but Node, `--system` those named
 * `*.system.test.ts`, and `--long` those named `*.long.test.ts` and the randomized tests with more
 * rounds. Words as arguments select the files whose paths contain one of them.
 *
 * It uses tap's library rather than its command, which loads tracing into every process and thread
 * that a test starts and so doubles the start-up cost of each server.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { report } from '@tapjs/reporter';
import t from 'tap';
import { IS_PORTABLE } from './fixtures/http/tested-front.js';
import { SHARED_PORT, startCluster } from './fixtures/postgres/database.js';
import { cpuSeconds } from './runner/cpu-time.js';
import { MORE_ROUNDS } from './runner/more-rounds.js';
import type { FileResult } from './runner/run-files.js';

/**
 * CI has two cores, and a test file spends half its time waiting on leases, processes or disk.
 * A system test runs several servers, so three fill the cores, and a fourth would only starve them.
 */
const JOBS = process.argv.includes('--system') ? 3 : 4;
/** Enough files to pay for loading the modules once, and few enough to balance the jobs. */
const FILES_PER_PROCESS_MAX = 12;
/**
 * The only limit on a whole process. It detects a hang (a leaked handle, a lost response), so it is
 * far above what the slowest file takes while it shares the machine.
 */
const FILE_TIMEOUT_SECONDS = Number(process.env['TAP_TIMEOUT'] ?? 1_200);

/** These take the longest, so they start first and none is left running at the end. */
const SLOWEST = [
  'actors/releases/company-small.long',
  'actors/releases/company-large.long',
  'load/run.long',
  'load/profiles-run.long',
  'load/profiles-scale.long',
  'load/profiles-calls.long',
  'actors/audit-export/server.system',
  'storage/file-crash.system',
  'apps/server/evidence-rounds.system',
  'apps/server/random-rounds.system',
  'actors/decisions/commands.system',
  'docs/quickstart.system',
  'docs/tutorial.system',
  'apps/server/thread-faults.system',
  'apps/server/shutdown-bounds.system',
  'apps/server/lifecycle.system',
  'apps/console/journeys.system',
  'storage/contract-file-thread.system',
  'storage/contract-file',
  'actors/leader/servers.system',
].map((name) => `${name}.test.js`);

/** These measure the heap or change the state of their process, so they do not share one. */
const OWN_PROCESS = [
  'actors/sessions/memory',
  'runtime/supervisor',
  'storage/postgres-connection',
  'storage/postgres-listener-memory',
].map((name) => `${name}.test.js`);

/** These assert on real time, so they run last, with no other file. */
const ALONE = [
  'actors/audit-export/hanging-sink',
  'actors/gateways/hints',
  'actors/gateways/push/listener',
  'actors/leader/handover',
  'actors/budgets/replicas',
  'apps/halo/halo-chaos',
  'deploy/proxy-nginx-limiter',
  'deploy/proxy-nginx-servers',
  'faults/short-run',
  'policy/watch',
  'apps/server/burst',
  'apps/server/database-faults',
  'apps/server/database-load',
  'apps/server/evidence-stop',
  'apps/server/half-open',
  'apps/server/shutdown-deadline',
  'apps/server/stopped-moments',
  'apps/server/unready',
  'apps/server/upgrade-drill',
  'apps/shadow/shutdown',
  'storage/postgres-stopped-client',
  'storage/postgres-timing',
]
  .map((name) => `${name}.system.test.js`)
  .concat(
    ['actors/releases/servers', 'load/open-loop', 'apps/server/burst', 'apps/gateway/denials'].map(
      (name) => `${name}.long.test.js`,
    ),
  );

/** These depend on the front end, so they run on the portable one even beside a native one. */
const ON_BOTH_FRONTS = [
  'http/front/contract',
  'http/front/contract-timeouts',
  'http/front/contract-web-sockets',
  'http/attack-body-length',
  'http/connection-places',
  'http/early-answers',
  'http/limits',
  'http/old-clients',
  'http/raw-sockets',
  'http/frequent-requests',
  'http/shutdown',
  'http/streamed-responses',
  'http/upgrade-offers',
  'actors/gateways/push/protocol',
  'actors/gateways/push/upgrade',
].map((name) => `${name}.test.js`);

const folder = fileURLToPath(new URL('./', import.meta.url));
const sources = fileURLToPath(new URL('../../test/', import.meta.url));
const words = process.argv.slice(2).filter((word) => !word.startsWith('--'));
const flags = process.argv.slice(2).filter((word) => word.startsWith('--'));
if (flags.length > 1 || flags.some((flag) => flag !== '--system' && flag !== '--long'))
  throw new Error('Usage: run.js [--system | --long] [WORD…]');
const tier = flags[0]?.slice(2);
const tierOf = (name: string): string | undefined => /\.(system|long)\.test\.js$/.exec(name)?.[1];
const moreRounds = (name: string) =>
  tier === 'long' ? MORE_ROUNDS[name.replace(/\.test\.js$/, '')] : undefined;

function isSelected(name: string): boolean {
  if (words.length > 0 && !words.some((word) => name.includes(word))) return false;
  if (words.length > 0 && tier === undefined) return true;
  return tierOf(name) === tier || moreRounds(name) !== undefined;
}

const NODE_ARGUMENTS = [
  // Source maps cost a third of a second per process, so they are enabled only when files are
  // selected by name.
  ...(words.length > 0 ? ['--enable-source-maps'] : []),
];
/** Lists the sources, because `dist` can still contain the output of a file that has moved. */
const all = readdirSync(sources, { recursive: true, encoding: 'utf8' })
  .filter((name) => name.endsWith('.test.ts'))
  .map((name) => name.replace(/\.ts$/, '.js'))
  .sort();
// A renamed file must not silently drop out of these lists.
const unknown = [...SLOWEST, ...OWN_PROCESS, ...ALONE, ...ON_BOTH_FRONTS].filter(
  (name) => !all.includes(name),
);
if (unknown.length > 0) throw new Error(`test/run.ts lists missing files: ${unknown.join(', ')}`);
const names = all.filter(isSelected);

/** The test files and environment variables of one process. */
interface Job {
  readonly title: string;
  readonly files: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
}

/** Neighbors in path order share a process, so the same selection always forms the same groups. */
function jobsOf(files: readonly string[], variables: Job['variables'] = {}, suffix = ''): Job[] {
  const separate = [...SLOWEST, ...OWN_PROCESS, ...ALONE];
  const isSeparate = (name: string) =>
    tier === 'long' || tierOf(name) !== undefined || separate.includes(name);
  const groups = files.filter(isSeparate).map((name) => [name]);
  const sharing = files.filter((name) => !isSeparate(name));
  const size = Math.min(FILES_PER_PROCESS_MAX, Math.ceil(sharing.length / JOBS));
  for (let at = 0; at < sharing.length; at += size) groups.push(sharing.slice(at, at + size));
  return groups.map((group) => ({
    title: (group.length === 1 ? `${group[0]}` : `${group[0]} to ${group.at(-1)}`) + suffix,
    files: group,
    variables: { ...variables, ...moreRounds(group[0] ?? '') },
  }));
}

const isAlone = (job: Job): boolean => job.files.some((name) => ALONE.includes(name));
function rank(job: Job): number {
  if (isAlone(job)) return 3;
  if (job.files.some((name) => SLOWEST.includes(name))) return 0;
  return job.files.length > 1 ? 1 : 2;
}
const onBothFronts = IS_PORTABLE ? [] : names.filter((name) => ON_BOTH_FRONTS.includes(name));
const jobs = [
  ...jobsOf(names),
  ...jobsOf(onBothFronts, { HALO_TEST_FRONT: 'portable' }, ', portable'),
].sort((one, other) => rank(one) - rank(other));

/** On a terminal, the output uses tap's reporter. Otherwise it is plain TAP. */
const isTerminal = process.stdout.isTTY === true;
/** The reporter reads only one setting, whether to print comments, so a stub is enough. */
type Configuration = Parameters<typeof report>[2];
if (isTerminal) await report('base', t, { get: () => false } as unknown as Configuration);

/** Enough for four concurrent files, each with several replicas. */
const SHARED_CONNECTIONS_MAX = 400;
/** Its databases live for seconds, so vacuuming them is wasted work. */
const SHARED_OPTIONS = { maxConnections: SHARED_CONNECTIONS_MAX, settings: ['autovacuum = off'] };
// If the shared server cannot start, each file that needs one starts its own and reports the error.
const shared =
  names.length > 1 ? await startCluster(SHARED_OPTIONS).catch(() => undefined) : undefined;
if (shared !== undefined) {
  process.env[SHARED_PORT] = String(shared.server.port);
  t.teardown(() => shared.stop());
}

/** An environment variable that marks every process started by this run. */
const MARK = 'HALO_TEST_RUN';
process.env[MARK] = String(process.pid);

// With this variable, every Node process parses all certificates at startup. Tests use only
// loopback.
delete process.env['NODE_EXTRA_CA_CERTS'];

const options = {
  buffered: true,
  stdio: isTerminal ? 'pipe' : 'inherit',
  timeout: FILE_TIMEOUT_SECONDS * 1_000,
  env: {
    ...process.env,
    TAP_TIMEOUT: String(FILE_TIMEOUT_SECONDS),
    TAP_SAVE_FIXTURE: '1',
    // A test that cannot run is reported as skipped, except in CI.
    ...(process.env['CI'] === 'true' ? { TAP_FAIL_SKIP: '1' } : {}),
  },
} as const;
/** Kills processes that test files left running, as after a timeout. Returns their number. */
function killLeftoverProcesses(): number {
  const marked = readdirSync('/proc').filter((pid) => {
    if (!/^\d+$/.test(pid) || pid === String(process.pid)) return false;
    try {
      const environment = readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
      return environment.includes(`${MARK}=${process.pid}`);
    } catch {
      // The process belongs to another user, or has exited.
      return false;
    }
  });
  for (const pid of marked) process.kill(Number(pid), 'SIGKILL');
  return marked.length;
}

/**
 * Replaces tap's own cleanup, which removes a `t.testdir()` before the test's teardown. That fails
 * if a server is still writing there, and tap then skips the teardown that would stop the server.
 */
function removeTestDirectories(): void {
  const fixtures = join('.tap', 'fixtures');
  const own = names.map((name) => `test-${name.replaceAll('/', '-')}`);
  for (const entry of existsSync(fixtures) ? readdirSync(fixtures) : []) {
    if (!own.some((name) => entry.includes(name))) continue;
    rmSync(join(fixtures, entry), { recursive: true, force: true, maxRetries: 5 });
  }
}

const scratch = mkdtempSync(join(tmpdir(), 'halo-test-run-'));
const resultsFile = join(scratch, 'results');

/** Prints the CPU and wall time of each file, most expensive last, and names the failed files. */
function printResults(): void {
  const lines = existsSync(resultsFile) ? readFileSync(resultsFile, 'utf8').trim().split('\n') : [];
  const results = lines
    .map((line) => JSON.parse(line) as FileResult)
    .sort((one, other) => one.cpuSeconds - other.cpuSeconds);
  const row = (cpu: number, wall: number, name: string) =>
    `# ${cpu.toFixed(1).padStart(7)} ${wall.toFixed(1).padStart(7)}  ${name}\n`;
  process.stdout.write(
    [
      '#   CPU s  wall s  file\n',
      ...results.map((file) => row(file.cpuSeconds, file.wallSeconds, file.name)),
      row(cpuSeconds(), process.uptime(), 'total, with the runner and the shared PostgreSQL'),
      ...results.filter(({ isOk }) => !isOk).map(({ name }) => `# failed file: ${name}\n`),
    ].join(''),
  );
}

const waiting = new Set<string>();
const failed: string[] = [];
t.on('subtestEnd', ({ name, results }) => {
  waiting.delete(name);
  if (results?.ok !== true) failed.push(name);
});
process.once('exit', () => {
  printResults();
  rmSync(scratch, { recursive: true, force: true });
  const left = process.platform === 'linux' ? killLeftoverProcesses() : 0;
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
t.plan(jobs.length);
for (const job of jobs) {
  waiting.add(job.title);
  const program = [`${folder}runner/run-files.js`, resultsFile, ...job.files];
  // tap would otherwise add its tracing to NODE_OPTIONS.
  const command = ['-u', 'NODE_OPTIONS', process.execPath, ...NODE_ARGUMENTS, ...program];
  // Each job gets its own options object, because tap writes the file's name and result into it.
  const env = { ...options.env, ...job.variables };
  void t.spawn('env', command, { ...options, env, buffered: !isAlone(job) }, job.title);
}
