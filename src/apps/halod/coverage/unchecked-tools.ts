/**
 * For `halod finish`: finds the tools that a CI job's agent ran without the hook, by comparing the
 * agent's transcripts with the hook's journal. Unlike a gateway's check, this notices a single
 * command, and needs no gateway.
 *
 * A transcript is the agent's own log of a session. The journal is the hook's log of the calls that
 * it saw. A call that ran according to the first, and is missing from the second, is unchecked.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { isWithin } from '#coding-agents/hooks/places.js';
import { CODING_AGENTS, type CodingAgent } from '#coding-agents/names.js';
import { type Environment, settingsDirectory } from '#coding-agents/parts/files.js';
import type { Transcripts } from '#coding-agents/parts/setup.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { attempt } from '../attempt.js';
import { homeOf } from '../home.js';
import { realPathOf, statsOf } from '../hook/disk.js';
import type { JobFolder, JobRecord } from '../job/folder.js';
import { type Journal, recordsIn } from '../job/journal.js';

/** File times come from a clock that lags, and some file systems round them down. */
const FILE_TIME_LAG_MS = 2_000;

interface Search {
  readonly record: JobRecord;
  readonly journal: Journal;
  readonly transcripts: Transcripts;
  /** Other jobs also write transcripts there, so only those of this job's checkout count. */
  readonly isShared: boolean;
}

/** Returns how many tool calls ran without the hook. */
export async function countUncheckedTools(
  folder: JobFolder,
  record: JobRecord,
  journal: Journal,
  environment: Environment,
): Promise<number> {
  const unchecked = new Set<string>();
  for (const name of CODING_AGENTS) {
    const { transcripts } = SETUP_PARTS[name];
    const client = record.clients[name];
    if (!client?.hasHook || transcripts === undefined) continue;
    // An agent that was started without the job's variables uses the default directory.
    for (const directory of new Set([
      client.settingsDirectory,
      defaultSettingsDirectoryOf(name, environment),
    ])) {
      const isShared = folder.path === undefined || directory !== client.settingsDirectory;
      const search = { record, journal, transcripts, isShared };
      for (const file of filesSince(join(directory, transcripts.folder), record.startedAtMs)) {
        for (const id of await uncheckedIn(file, search)) unchecked.add(id);
      }
    }
  }
  return unchecked.size;
}

function defaultSettingsDirectoryOf(name: CodingAgent, environment: Environment): string {
  const { files } = SETUP_PARTS[name];
  return settingsDirectory(files, files.userFiles(homeOf(environment), {}).file);
}

function filesSince(folder: string, sinceMs: number): string[] {
  const names = attempt(() => readdirSync(folder, { recursive: true, encoding: 'utf8' })) ?? [];
  return names
    .filter((name) => name.endsWith('.jsonl'))
    .map((name) => join(folder, name))
    .filter((path) => {
      const stats = statsOf(path);
      return stats?.isFile() && stats.mtimeMs >= sinceMs - FILE_TIME_LAG_MS;
    });
}

/** Returns the IDs of the calls in one transcript that ran during this job without the hook. */
async function uncheckedIn(file: string, search: Search): Promise<string[]> {
  const { record, journal, transcripts, isShared } = search;
  const checkout = realPathOf(record.directory);
  const begun = new Set<string>();
  const finished: string[] = [];
  const scripts = new Set<string>();
  let isOfThisJob = !isShared;
  let firstMs = Infinity;
  let lastMs = 0;
  for await (const line of recordsIn(file)) {
    const { directory, calls, ran } = transcripts.read(line);
    isOfThisJob ||= directory !== undefined && isWithin(realPathOf(directory), checkout);
    const atMs = Date.parse(String(line['timestamp']));
    // A resumed session also has the calls of earlier jobs.
    if (!(atMs >= record.startedAtMs)) continue;
    firstMs = Math.min(firstMs, atMs);
    lastMs = Math.max(lastMs, atMs);
    for (const { id, isScript } of calls) {
      begun.add(id);
      if (isScript) scripts.add(id);
    }
    finished.push(...ran.filter((id) => begun.has(id)));
  }
  // Some calls are scripts, which invoke tools under IDs that the transcript does not show, and
  // need not invoke every tool that they name. So a script counts as checked if the hook ran at any
  // time during this transcript.
  const hadHook = journal.timesMs.some((atMs) => firstMs <= atMs && atMs <= lastMs);
  const wasChecked = (id: string): boolean => (scripts.has(id) ? hadHook : journal.calls.has(id));
  return isOfThisJob ? finished.filter((id) => !wasChecked(id)) : [];
}
