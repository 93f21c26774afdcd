/** The options that all commands share to locate the enrolled device and its CA. */
import { X509Certificate } from 'node:crypto';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { Device } from './device.js';
import type { Host } from './host.js';
import { ServerClient } from './server-client.js';
import { StateDirectory } from './state.js';

export type Given = GivenOptions<string>;

export const SHARED = [
  { name: 'state-dir', value: 'DIR', help: 'State directory (default: ~/.halod)' },
  { name: 'ca-file', value: 'FILE', help: 'PEM certificates of a private CA; enroll saves them' },
];

export const JOB_DIR_OPTION = {
  name: 'job-dir',
  value: 'DIR',
  help: 'The folder for the settings and tokens of this job alone',
};

export const WORKLOAD_OPTIONS = [
  {
    name: 'workload',
    value: 'SOURCE',
    help: 'Without a device: exchange the token from github-actions, or from this file',
  },
  { name: 'url', value: 'URL', help: 'With --workload: the Halos server' },
  JOB_DIR_OPTION,
];

/**
 * The state directory's default name. Every starter policy keeps agents out of such a directory.
 */
export const STATE_NAME = '.halod';

/**
 * Returns `--job-dir` as an absolute path. It is ignored without `--workload`, so that no variable
 * moves a device's state.
 */
export function jobDirectoryOf(given: Given): string | undefined {
  const path = given.text('workload') === undefined ? undefined : given.text('job-dir');
  return path === undefined ? undefined : resolve(parsePath(given.origin('job-dir'), path));
}

export function stateOf(given: Given, host: Host): StateDirectory {
  const path = given.text('state-dir') ?? join(jobDirectoryOf(given) ?? homedir(), STATE_NAME);
  return new StateDirectory(resolve(parsePath(given.origin('state-dir'), path)), host);
}

export async function deviceOf(
  given: Given,
  { environment }: Console,
  host: Host,
  stop?: AbortSignal,
): Promise<Device> {
  const state = stateOf(given, host);
  const identity = state.requireIdentity();
  const ca = (await caOf(given)) ?? identity.ca;
  const client = new ServerClient({ url: identity.url, ca, environment, stop }, host);
  return new Device(identity, client, state, host, given.text('ca-file'));
}

/**
 * Reads `--ca-file`, and validates it, because Node silently ignores a `ca` that is no certificate.
 */
export async function caOf(given: Given): Promise<string | undefined> {
  const path = given.text('ca-file');
  if (path === undefined) return undefined;
  const origin = given.origin('ca-file');
  const text = await readText(parsePath(origin, path)).catch((error: unknown) => {
    throw new UsageError(`${origin}: cannot read ${path} as PEM (${whyUnreadable(error)})`);
  });
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [''];
  try {
    return blocks.map((block) => new X509Certificate(block).toString()).join('');
  } catch {
    throw new UsageError(`${origin}: ${path} must contain PEM certificates`);
  }
}
