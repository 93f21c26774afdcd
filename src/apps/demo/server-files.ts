/** Writes the files that the demo's server starts with, and builds its options. */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readServeOptions, type ServeOptions } from '#apps/server/options.js';
import { systemRandom } from '#runtime/random.js';

/** The server's `--workload-files-dir`, in the demo's directory. */
export const WORKLOAD_FILES = 'workload-files';

/**
 * Writes the policy and the tokens. Text for the same policy file is appended. The environment is
 * ignored, so it cannot redirect the demo.
 */
export function prepareServer(
  directory: string,
  listen: string,
  policy: readonly (readonly [name: string, text: string])[],
): ServeOptions {
  const paths = {
    'data-dir': join(directory, 'data'),
    'policy-dir': join(directory, 'policy'),
    'workload-files-dir': join(directory, WORKLOAD_FILES),
    'ready-file': join(directory, 'ready.json'),
    'admin-token-file': join(directory, 'admin-token'),
    'scim-token-file': join(directory, 'scim-token'),
  };
  mkdirSync(paths['policy-dir']);
  mkdirSync(paths['workload-files-dir']);
  for (const [name, text] of policy) {
    writeFileSync(join(paths['policy-dir'], name), text, { flag: 'a' });
  }
  const newToken = (name: string): string =>
    `${name}:${Buffer.from(systemRandom.bytes(24)).toString('hex')}\n`;
  writeFileSync(paths['admin-token-file'], newToken('automation'), { mode: 0o600 });
  writeFileSync(paths['scim-token-file'], newToken('hr-system'), { mode: 0o600 });
  const values: Record<string, string> = {
    ...paths,
    listen,
    'metrics-listen': '127.0.0.1:0',
    'log-level': 'error',
  };
  const options = readServeOptions({
    text: (name) => values[name],
    on: (name) => name === 'dev' || name === 'policy-edits',
    origin: (name) => `--${name}`,
  });
  // Read in development mode to allow sign-in links; `dev: false` hides that mode's banner.
  return { ...options, dev: false, demo: true };
}

export function tokenIn(file: string | null): string {
  return (
    readFileSync(file ?? '', 'utf8')
      .trim()
      .split(':')[1] ?? ''
  );
}
