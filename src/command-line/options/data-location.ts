/**
 * Options that locate storage for commands that run without a server. Kept separate from the code
 * that opens it (`one-shot.ts`), so that other commands need not load that.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { policyDirectoryOf } from '../files/setup-policy.js';
import { UsageError } from '../program/exit-codes.js';
import type { GivenOptions, OptionSpec } from './option-table.js';
import { parsePath } from './option-values.js';

/** The key file that a server generates in its data directory. */
export const SIGNING_KEY_NAME = 'signing-key.pem';
/**
 * The file of published checkpoints, in the data directory. With PostgreSQL, this is a suffix of
 * the signing key's path.
 */
export const CHECKPOINTS_NAME = 'published-checkpoints.json';

const GROUP = 'Without a server:';

/** Options that select direct storage access instead of a server. */
export const DATA_OPTIONS = [
  { name: 'data-dir', value: 'DIR', group: GROUP, help: 'Data directory of a stopped server' },
  { name: 'database-url-file', value: 'FILE', group: GROUP, help: 'File with the PostgreSQL URL' },
  { name: 'database-insecure-tls', group: GROUP, help: 'Same as for `halo-server serve`' },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export const KEY_OPTION = {
  name: 'signing-key-file',
  value: 'FILE',
  group: GROUP,
  help: 'Same as for `halo-server serve`',
} as const satisfies OptionSpec<string>;

/** The options of commands that evaluate policy and write audit records without a server. */
export const ONE_SHOT_OPTIONS = [
  ...DATA_OPTIONS,
  KEY_OPTION,
  { name: 'policy-dir', value: 'DIR', group: GROUP, help: 'Same as for `halo-server serve`' },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export type DataLocation =
  { readonly dataDir: string } | { readonly urlFile: string; readonly insecureTls: boolean };

export interface OneShotLocation {
  readonly where: DataLocation;
  readonly signingKeyFile: string;
  readonly policyDir: string | undefined;
}

/** Returns the storage that the options name, or undefined if the command should call a server. */
export function dataLocation(given: GivenOptions<string>): DataLocation | undefined {
  const dataDir = givenPath(given, 'data-dir');
  const urlFile = givenPath(given, 'database-url-file');
  if (urlFile === undefined) return dataDir === undefined ? undefined : { dataDir };
  if (dataDir !== undefined) throw new UsageError('specify only one storage location');
  return { urlFile, insecureTls: given.on('database-insecure-tls') };
}

/** Returns the storage, key and policy to use, or undefined if the command should call a server. */
export function oneShotLocation(given: GivenOptions<string>): OneShotLocation | undefined {
  const where = dataLocation(given);
  const keyFile = givenPath(given, 'signing-key-file');
  const policyDir = givenPath(given, 'policy-dir');
  if (where === undefined) {
    if (keyFile === undefined && policyDir === undefined) return undefined;
    throw new UsageError('--signing-key-file and --policy-dir require direct access to storage');
  }
  const signingKeyFile = keyFile ?? keyFileIn(where);
  if (signingKeyFile === undefined) throw new UsageError('a database requires --signing-key-file');
  return { where, signingKeyFile, policyDir: policyDir && policyDirectoryOf(policyDir) };
}

/** The server's default signing key path. PostgreSQL has no default. */
function keyFileIn(where: DataLocation): string | undefined {
  return 'dataDir' in where ? join(where.dataDir, SIGNING_KEY_NAME) : undefined;
}

export function givenPath(given: GivenOptions<string>, name: string): string | undefined {
  const text = given.text(name);
  return text === undefined ? undefined : parsePath(`--${name}`, text);
}

/** The server's default path for its record of published checkpoints. */
export function checkpointFileOf(where: DataLocation, signingKeyFile: string): string {
  return 'dataDir' in where
    ? join(where.dataDir, CHECKPOINTS_NAME)
    : `${signingKeyFile}.${CHECKPOINTS_NAME}`;
}

/** The files needed to end an export with a signed checkpoint. */
export interface AuditKey {
  readonly signingKeyFile: string;
  readonly checkpointFile: string;
}

/** The specified key, or else the data directory's. Undefined if there is neither. */
export function auditKey(where: DataLocation, given: GivenOptions<string>): AuditKey | undefined {
  const own = keyFileIn(where);
  const named = givenPath(given, 'signing-key-file');
  const signingKeyFile = named ?? (own !== undefined && existsSync(own) ? own : undefined);
  if (signingKeyFile === undefined) return undefined;
  const checkpointFile = givenPath(given, 'checkpoint-file');
  return {
    signingKeyFile,
    checkpointFile: checkpointFile ?? checkpointFileOf(where, signingKeyFile),
  };
}
