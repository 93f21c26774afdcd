/**
 * The test runner. `runner/selection.ts` describes its arguments.
 *
 * It does not use tap's command, which loads tracing into every process and thread that a test
 * starts and so doubles the start-up cost of each server.
 */

import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { SHARED_PORT, startCluster } from './fixtures/postgres/database.js';
import { killLeftoverProcesses, markProcesses, removeTestDirectories } from './runner/cleanup.js';
import { checkFront } from './runner/expected-front.js';
import { planJobs, processesOf } from './runner/jobs.js';
import { type RunJob, readConditions, resuming } from './runner/passed-jobs.js';
import { plainReport, tapReport } from './runner/report.js';
import { countFinishedFiles, hasPassed, type JobResult, runJob } from './runner/run-job.js';
import { runJobs } from './runner/schedule.js';
import { isBasic, listTestFiles, readSelection, suiteOf } from './runner/selection.js';

const folder = fileURLToPath(new URL('./', import.meta.url));
const selection = readSelection(process.argv.slice(2));
checkFront();
const jobs = planJobs(selection);
const names = [...new Set(jobs.flatMap((job) => job.files))];
// A mistyped word must not pass because another word has selected files.
const everyFile = listTestFiles();
const mistyped = selection.words.find((word) => !everyFile.some((name) => name.includes(word)));
if (names.length === 0 || mistyped !== undefined) {
  console.error(`No test file matches ${mistyped ?? process.argv.slice(2).join(' ')}.`);
  process.exit(1);
}
// `npm test` does not build the other suites' files unless it has linked their packages.
const isBuilt = (name: string): boolean =>
  existsSync(`${folder}node_modules`) && existsSync(folder + name);
if (names.some((name) => !isBasic(name) && !isBuilt(name))) runScript('build:all');
// A pass is recorded for the sources, so the compiled files must not be older.
else if (selection.resumeFolder !== undefined) runScript('build');

function runScript(name: string): void {
  console.error(`Running npm run ${name} first.`);
  execFileSync('npm', ['run', '--silent', name], { stdio: ['ignore', 2, 2] });
}

/**
 * The only limit on a whole process. It detects a hang (a leaked handle, a lost response), so it is
 * far above what the slowest file takes while it shares the machine.
 */
const TIMEOUT_SECONDS = { quick: 1_200, slow: 1_200, system: 1_200, long: 2_700, machine: 7_200 };
const FILE_TIMEOUT_SECONDS = Number(
  process.env['TAP_TIMEOUT'] ?? Math.max(...names.map((name) => TIMEOUT_SECONDS[suiteOf(name)])),
);

/** Enough for the nine files that can run at once, each with several replicas. */
const SHARED_CONNECTIONS_MAX = 900;
/** Its databases live for seconds, so vacuuming them is wasted work. */
const SHARED_OPTIONS = { maxConnections: SHARED_CONNECTIONS_MAX, settings: ['autovacuum = off'] };
// If the shared server cannot start, each file that needs one starts its own and reports the error.
const shared =
  names.length > 1 ? await startCluster(SHARED_OPTIONS).catch(() => undefined) : undefined;
if (shared !== undefined) process.env[SHARED_PORT] = String(shared.server.port);

markProcesses();
// With this variable, every Node process parses all certificates at startup. Tests use only
// loopback.
delete process.env['NODE_EXTRA_CA_CERTS'];

const options = {
  scratch: mkdtempSync(join(tmpdir(), 'halo-test-run-')),
  timeoutSeconds: FILE_TIMEOUT_SECONDS,
  // Source maps cost a third of a second per process, so they are enabled only when files are
  // selected by name.
  hasSourceMaps: selection.words.length > 0,
  hasTimedJobs: jobs.some(({ lane }) => lane === 'timed'),
};
const report = selection.isTap ? tapReport : plainReport;
const results: JobResult[] = [];

const runAfresh: RunJob = (job) => runJob(job, options);
const run =
  selection.resumeFolder === undefined
    ? runAfresh
    : resuming(selection.resumeFolder, () => readConditions('.'), runAfresh);

/** A process reports its files when it ends, so a run could otherwise be silent for minutes. */
const SILENCE_MAX_MS = 20_000;
let reportedFiles = 0;
const progressTimer = setInterval(() => {
  const finishedFiles = countFinishedFiles(options);
  if (finishedFiles > reportedFiles) process.stdout.write(report.progress(finishedFiles));
  reportedFiles = finishedFiles;
}, SILENCE_MAX_MS);

/** Also runs on an interruption. Otherwise it precedes the exit, which could cut a pipe short. */
function finish(): void {
  process.off('exit', finish);
  clearInterval(progressTimer);
  const leftovers = killLeftoverProcesses();
  process.stdout.write(report.end({ jobs, results, leftovers }));
  rmSync(options.scratch, { recursive: true, force: true });
  removeTestDirectories(names);
  if (results.length < jobs.length || !results.every(hasPassed)) process.exitCode ||= 1;
}

process.on('exit', finish);
// Signals from the terminal do not reach the jobs' sessions, so the exit handler must stop them.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.once(signal, () => process.exit(128 + constants.signals[signal]));

process.stdout.write(report.start(jobs));
await runJobs(jobs, {
  processes: processesOf(selection),
  run: async (job) => {
    const result = await run(job);
    results.push(result);
    process.stdout.write(report.job(result, results.length));
    reportedFiles = countFinishedFiles(options);
    progressTimer.refresh();
  },
});
await shared?.stop();
finish();
