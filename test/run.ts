/**
 * The test runner. `npm test` runs the files that need nothing but Node, `--system` those named
 * `*.system.test.ts`, and `--long` those named `*.long.test.ts` and the randomized tests with more
 * rounds. Words as arguments select the files whose paths contain one of them, and
 * `--shard=2/3` runs the second of three parts.
 *
 * It uses tap's library rather than its command, which loads tracing into every process and thread
 * that a test starts and so doubles the start-up cost of each server.
 */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { report } from '@tapjs/reporter';
import t from 'tap';
import { SHARED_PORT, startCluster } from './fixtures/postgres/database.js';
import { COVERAGE_VARIABLES } from './runner/coverage/variables.js';
import { checkFront } from './runner/expected-front.js';
import { planJobs, processesOf } from './runner/jobs.js';
import { readSelection, suiteOf } from './runner/selection.js';
import { summaryOf } from './runner/summary.js';

const folder = fileURLToPath(new URL('./', import.meta.url));
const selection = readSelection(process.argv.slice(2));
const { words } = selection;
checkFront(process.env['EXPECTED_FRONT']);
const jobs = planJobs(selection);
const names = [...new Set(jobs.flatMap((job) => job.files))];
// `npm test` does not build the other suites' files unless it has linked their packages.
const isBuilt = (name: string): boolean =>
  existsSync(`${folder}node_modules`) && existsSync(folder + name);
if (names.some((name) => suiteOf(name) !== 'basic' && !isBuilt(name))) {
  execFileSync('npm', ['run', '--silent', 'build:all'], { stdio: 'inherit' });
}

/**
 * The only limit on a whole process. It detects a hang (a leaked handle, a lost response), so it is
 * far above what the slowest file takes while it shares the machine.
 */
const FILE_TIMEOUT_SECONDS = Number(
  process.env['TAP_TIMEOUT'] ?? (names.some((name) => suiteOf(name) === 'long') ? 3_600 : 1_200),
);

const NODE_ARGUMENTS = [
  // Source maps cost a third of a second per process, so they are enabled only when files are
  // selected by name.
  ...(words.length > 0 ? ['--enable-source-maps'] : []),
];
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
    // From Node 22 on, this saves a quarter of the time in which a process loads its modules.
    NODE_COMPILE_CACHE: join(folder, 'code-cache'),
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

const waiting = new Set<string>();
const failed: string[] = [];
t.on('subtestEnd', ({ name, results }) => {
  waiting.delete(name);
  if (results?.ok !== true) failed.push(name);
});
process.once('exit', () => {
  process.stdout.write(summaryOf(resultsFile));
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

const recording = Object.entries(COVERAGE_VARIABLES).map(([name, value]) => `${name}=${value}`);
t.jobs = processesOf(selection);
t.setTimeout(0);
if (names.length === 0) t.bailout(`No test file matches ${process.argv.slice(2).join(' ')}.`);
t.plan(jobs.length);
for (const job of jobs) {
  waiting.add(job.title);
  const program = [`${folder}runner/run-files.js`, resultsFile, ...job.files];
  // tap would otherwise add its tracing to NODE_OPTIONS.
  const command = [
    '-u',
    'NODE_OPTIONS',
    ...recording,
    process.execPath,
    ...NODE_ARGUMENTS,
    ...program,
  ];
  // Each job gets its own options object, because tap writes the file's name and result into it.
  const env = { ...options.env, ...job.variables };
  void t.spawn('env', command, { ...options, env, buffered: !job.isAlone }, job.title);
}
