/** Divides the selected test files among processes, in the order in which those start. */
import { MORE_ROUNDS } from './more-rounds.js';
import { listTestFiles, type Selection, suiteOf } from './selection.js';
import { ALWAYS_QUICK, SLOW } from './slow-files.js';
import { ALONE, OWN_PROCESS, SLOWEST, TIMED } from './special-files.js';

/** About a minute of CPU time, which pays for loading and compiling the modules once. */
const FILES_PER_PROCESS_MAX = { system: 5, slow: 10, quick: 60 };
/** The last groups shrink to this share of the limit, so that the processes end together. */
const SMALLEST_GROUP_SHARE = 0.3;

/** The test files and environment variables of one process. */
export interface Job {
  readonly title: string;
  readonly files: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  /** How it shares the machine: see `TIMED` and `ALONE`. */
  readonly lane: 'shared' | 'timed' | 'alone';
}

/**
 * How many processes always run at once. CI has two cores, and a test file spends half its time
 * waiting on leases, processes or disk. A system test runs several servers, so it needs more CPU.
 */
export function processesOf({ suites }: Selection): number {
  return suites.includes('system') ? 3 : 4;
}

export function planJobs(selection: Selection): Job[] {
  const all = listTestFiles();
  // A renamed file must not silently drop out of these lists.
  const listed = [...SLOWEST, ...OWN_PROCESS, ...TIMED, ...ALONE, ...SLOW, ...ALWAYS_QUICK];
  const missing = listed.filter((name) => !all.includes(name));
  if (missing.length > 0) throw new Error(`A list in test/runner names missing files: ${missing}`);
  const names = all.filter((name) => isSelected(name, selection));
  const { part, parts } = selection.shard;
  return jobsOf(names, selection)
    .sort((one, other) => rankOf(one) - rankOf(other))
    .filter((_, at) => at % parts === part - 1);
}

function isSelected(name: string, { suites, words }: Selection): boolean {
  if (words.length > 0 && !words.some((word) => name.includes(word))) return false;
  if (suites.length === 0 || suites.includes(suiteOf(name))) return true;
  return suites.includes('long') && Object.keys(longVariablesOf(name)).length > 0;
}

/** The long suite repeats the other suites' files that have more rounds. */
function longVariablesOf(name: string): Job['variables'] {
  return MORE_ROUNDS[name.replace(/\.test\.js$/, '')] ?? {};
}

function jobsOf(names: readonly string[], selection: Selection): Job[] {
  const separate = [...SLOWEST, ...OWN_PROCESS, ...TIMED, ...ALONE];
  const isLong = (name: string) => selection.suites.includes('long') || suiteOf(name) === 'long';
  const isSeparate = (name: string) =>
    isLong(name) || suiteOf(name) === 'machine' || separate.includes(name);
  const jobs = names
    .filter(isSeparate)
    .map((name) => jobOf([name], isLong(name) ? longVariablesOf(name) : {}));
  for (const [suite, sizeMax] of Object.entries(FILES_PER_PROCESS_MAX)) {
    const sharing = names.filter((name) => !isSeparate(name) && suiteOf(name) === suite);
    jobs.push(...groupsOf(sharing, sizeMax, processesOf(selection)).map((files) => jobOf(files)));
  }
  return jobs;
}

/** Neighbors in path order share a process, so the same selection always forms the same groups. */
function groupsOf(names: readonly string[], sizeMax: number, processes: number): string[][] {
  const remaining = [...names];
  const groups: string[][] = [];
  while (remaining.length > 0) {
    const size = Math.max(remaining.length / processes, sizeMax * SMALLEST_GROUP_SHARE);
    groups.push(remaining.splice(0, Math.ceil(Math.min(size, sizeMax))));
  }
  return groups;
}

function jobOf(files: readonly string[], variables: Job['variables'] = {}): Job {
  const title = files.length === 1 ? `${files[0]}` : `${files[0]} to ${files.at(-1)}`;
  return { title, files, variables, lane: laneOf(files) };
}

function laneOf(files: readonly string[]): Job['lane'] {
  if (files.some((name) => ALONE.includes(name))) return 'alone';
  return files.some((name) => TIMED.includes(name)) ? 'timed' : 'shared';
}

function rankOf({ files, lane }: Job): number {
  if (lane !== 'shared') return 3;
  if (files.some((name) => SLOWEST.includes(name))) return 0;
  return files.length > 1 ? 1 : 2;
}
