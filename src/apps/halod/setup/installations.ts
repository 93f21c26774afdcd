/**
 * Finds a coding agent's installations: the settings directories in which it is set up for Halos. A
 * user can have several, which a variable selects. Each has a record of what setup wrote.
 */
import { hash } from 'node:crypto';
import { join } from 'node:path';
import type { CodingAgent } from '#coding-agents/names.js';
import { type Environment, movedDirectory, variableValue } from '#coding-agents/parts/files.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { namesIn, tableOrEmpty } from '#coding-agents/settings/read-settings.js';
import { isSame, valueAt } from '#coding-agents/settings/table.js';
import { homeOf } from '../home.js';
import type { Host } from '../host.js';
import type { StateDirectory } from '../state.js';
import { filesOf } from './machine.js';
import { ownSettings } from './own-settings.js';
import { readRecord, type SetupRecord } from './record.js';

/** The digits of a path's hash in a file name, enough to tell one user's directories apart. */
const DIGEST_LENGTH = 12;

/**
 * The state directory, environment and system with which `halod` inspects or changes the device.
 */
export interface DeviceContext {
  readonly state: StateDirectory;
  readonly environment: Environment;
  readonly host: Host;
}

export interface Installation extends SetupRecord {
  readonly client: CodingAgent;
  /** The client's main settings file. */
  readonly file: string;
  /** The setup's record. Undefined if the settings were copied here, or have outlived it. */
  readonly recordFile: string | undefined;
}

/**
 * Returns the path of a setup's record. Each settings directory has its own, so that setting up a
 * second one does not revert the first.
 */
export function recordFileOf(
  client: CodingAgent,
  state: StateDirectory,
  environment: Environment,
): string {
  const { files } = SETUP_PARTS[client];
  const directory = movedDirectory(files, environment);
  const usual = variableValue(files, files.userFiles(homeOf(environment), {}).file);
  const isUsual = directory === undefined || directory === usual;
  const suffix = isUsual ? '' : `-${hash('sha256', directory).slice(0, DIGEST_LENGTH)}`;
  return join(state.path, `setup-${client}${suffix}.json`);
}

/**
 * Where the record's copy is, for the client's main settings file. Every starter policy keeps
 * agents from reading and writing a directory named `.halod`.
 */
export function copyFileOf(client: CodingAgent, file: string, environment: Environment): string {
  const name = `undo-${client}-${hash('sha256', file).slice(0, DIGEST_LENGTH)}.json`;
  return join(homeOf(environment), '.local', 'state', '.halod', name);
}

/** Lists the installations that `halod setup` has configured, and `--undo` has not removed. */
export async function recordedInstallations(
  client: CodingAgent,
  state: StateDirectory,
): Promise<Installation[]> {
  const isRecord = new RegExp(`^setup-${client}(-[0-9a-f]+)?\\.json$`);
  const found: Installation[] = [];
  for (const name of namesIn(state.path).filter((one) => isRecord.test(one))) {
    const recordFile = join(state.path, name);
    const record = await readRecord(recordFile).catch(() => undefined);
    const file = record?.applied[0]?.file;
    if (record && file !== undefined) found.push({ ...record, client, file, recordFile });
  }
  return found;
}

/**
 * Lists the recorded installations, and the current settings file if it runs `halod` unrecorded.
 */
export async function installationsOf(
  client: CodingAgent,
  { state, environment }: DeviceContext,
): Promise<Installation[]> {
  const recorded = await recordedInstallations(client, state);
  const { file } = filesOf(client, environment);
  if (recorded.some((one) => one.file === file)) return recorded;
  const table = await tableOrEmpty(file);
  const applied = ownSettings(file, table, state.path).filter(
    ({ path, value, isItem }) => isItem || (!!value && isSame(valueAt(table, path), value)),
  );
  if (applied.length === 0) return recorded;
  return [...recorded, { client, file, applied, recordFile: undefined }];
}
