/**
 * The private folder of one CI job. It holds the job's tokens, the hook's journal, and the record
 * that `halod setup` leaves for `halod finish`.
 */
import { mkdirSync, rmSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import type { CodingAgent } from '#coding-agents/names.js';
import type { Environment } from '#coding-agents/parts/files.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import { parseObject } from '#runtime/json.js';
import { type Given, jobDirectoryOf, STATE_NAME } from '../device-options.js';
import { textOf } from '../hook/project.js';
import type { Host } from '../host.js';
import { StateDirectory } from '../state.js';

export const GITHUB = 'github-actions';
const RECORD = 'setup-job.json';
const JOURNAL = 'hook-journal.jsonl';
/** The largest record that is read, which is far more than the paths of every client. */
const RECORD_BYTES_MAX = 256 * 1024;

export interface JobClientSetup {
  readonly hasHook: boolean;
  /** The client's settings directory, which also has its transcripts. */
  readonly settingsDirectory: string;
}

/** What `halod finish` must know about the job's setup. */
export interface JobRecord {
  readonly fingerprint: string | undefined;
  readonly startedAtMs: number;
  /** The directory in which setup ran. */
  readonly directory: string;
  /** The workload's `options`. */
  readonly options: readonly string[];
  readonly clients: { readonly [Name in CodingAgent]?: JobClientSetup };
  readonly isFinished?: boolean;
}

export class JobFolder {
  readonly state: StateDirectory;
  readonly journalPath: string;

  /** `path` holds the job's settings, and is undefined if those are in the home directory. */
  private constructor(
    parent: string,
    readonly path: string | undefined,
    private readonly host: Host,
  ) {
    this.state = new StateDirectory(join(parent, STATE_NAME), host);
    this.journalPath = join(this.state.path, JOURNAL);
  }

  static at(path: string, host: Host): JobFolder {
    return new JobFolder(path, path, host);
  }

  /** Uses `RUNNER_TEMP`, which is private to a runner and is emptied before and after each job. */
  static onGitHub({ RUNNER_TEMP: path = '' }: Environment, host: Host): JobFolder | undefined {
    return isAbsolute(path) ? new JobFolder(path, undefined, host) : undefined;
  }

  /**
   * Returns the job's folder, or undefined if it has only a state directory that others can share.
   */
  static of(given: Given, environment: Environment, host: Host): JobFolder | undefined {
    const path = jobDirectoryOf(given);
    if (path !== undefined) return JobFolder.at(path, host);
    return given.text('workload') === GITHUB ? JobFolder.onGitHub(environment, host) : undefined;
  }

  create(): void {
    mkdirSync(this.state.path, { recursive: true, mode: 0o700 });
  }

  /** Reads the record of the job's setup. Undefined before setup. */
  record(): JobRecord | undefined {
    const saved = parseObject(textOf(join(this.state.path, RECORD), RECORD_BYTES_MAX) ?? '');
    return Array.isArray(saved?.['options']) ? (saved as unknown as JobRecord) : undefined;
  }

  async saveRecord(record: JobRecord): Promise<void> {
    const text = JSON.stringify(record);
    await replacePrivateFile(join(this.state.path, RECORD), text, this.host.random);
  }

  /** Removes the record and the journal of an earlier job. */
  clear(): void {
    for (const name of [RECORD, JOURNAL]) rmSync(join(this.state.path, name), { force: true });
  }
}
