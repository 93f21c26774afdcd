/** Prepares a job's folder during setup, and points the job's later steps to it. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isWithin } from '#coding-agents/hooks/places.js';
import type { CodingAgent } from '#coding-agents/names.js';
import { type Environment, variableValue } from '#coding-agents/parts/files.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { realPathOf } from '../hook/disk.js';
import { repositoryOf } from '../hook/project.js';
import type { Host } from '../host.js';
import type { JobFolder, JobRecord } from '../job/folder.js';
import { JobTokens } from '../job/tokens.js';
import type { Workload } from '../workload.js';

const SCRIPT = 'env.sh';

/**
 * Returns the variables that move a client's settings into the job's folder. The client's directory
 * keeps its usual name, so that the rules about its settings apply.
 */
export function jobVariables(client: CodingAgent, path: string): Record<string, string> {
  // A line break would let the path set other variables.
  if (/[\r\n]/.test(path)) throw new UsageError('--job-dir must not contain a line break');
  const { files } = SETUP_PARTS[client];
  const directory = variableValue(files, files.userFiles(path, {}).file);
  return { HALO_JOB_DIR: path, [files.directoryVariable]: directory };
}

/**
 * Continues the record of this job, as for a second client or after a container's restart.
 * Otherwise it removes what an earlier job has left in the folder.
 */
export async function startJob(
  folder: JobFolder,
  workload: Workload,
  host: Host,
): Promise<JobRecord> {
  folder.create();
  const earlier = folder.record();
  const fingerprint = await workload.fingerprint().catch(() => undefined);
  const options = [...workload.options, '--state-dir', workload.state.path];
  const isSameJob = (fingerprint ?? earlier?.fingerprint) === earlier?.fingerprint;
  if (earlier && isSameJob && !earlier.isFinished) return { ...earlier, options };
  folder.clear();
  new JobTokens(workload, host).forget();
  const startedAtMs = Math.floor(host.clock.wallMs());
  return { fingerprint, startedAtMs, directory: host.directory(), options, clients: {} };
}

/** The warning for a folder in the job's checkout, where the agent's Git commands reach it. */
export function checkoutWarningOf({ path }: JobFolder, host: Host): string | undefined {
  const checkout = repositoryOf(realPathOf(host.directory()));
  if (path === undefined || checkout === undefined) return undefined;
  return isWithin(realPathOf(path), checkout)
    ? '--job-dir is in the checkout, where Git can commit or delete the job’s tokens. Move it out'
    : undefined;
}

/** Writes the variables to a script, and to `GITHUB_ENV`. Returns the instruction for the user. */
export function exportVariables(
  clients: readonly CodingAgent[],
  path: string,
  { GITHUB_ENV: gitHubFile }: Environment,
): string {
  const all = [...new Map(clients.flatMap((one) => Object.entries(jobVariables(one, path))))];
  const script = join(path, SCRIPT);
  const lines = all.map(([name, value]) => `export ${name}=${shellWord(value)}\n`);
  writeFileSync(script, lines.join(''), { mode: 0o600 });
  const loading = `. ${shellWord(script)}`;
  if (!gitHubFile) return `Before you start the agent, run: ${loading}`;
  appendFileSync(gitHubFile, all.map(([name, value]) => `${name}=${value}\n`).join(''));
  return `Later steps use these settings. To start the agent in this step, first run: ${loading}`;
}
