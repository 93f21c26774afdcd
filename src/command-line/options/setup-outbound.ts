/**
 * Gives a command that works on a setup, such as `halo prices update`, the same proxy and private
 * CA as the setup's server.
 */
import { join, resolve } from 'node:path';
import type { OutboundClient } from '#http/outbound/client.js';
import { ENVIRONMENT_FILE } from '../api/local-server.js';
import { readAssignments } from '../files/environment-file.js';
import { hasCode, readText, whyUnreadable } from '../files/private-file.js';
import type { Variables } from './outbound-options.js';
import { openOutboundFrom } from './outbound-settings.js';

export interface SetupOutbound {
  readonly outbound: OutboundClient;
  /** For the message of a failed request, if the setup's settings could not be read. */
  readonly note: string | undefined;
}

/**
 * Reads the `HALO_OUTBOUND_…` variables. As for `halo up`, the environment overrides `server.env`.
 */
export async function setupOutbound(
  directory: string,
  environment: Variables,
): Promise<SetupOutbound> {
  const path = join(directory, ENVIRONMENT_FILE);
  const saved: Record<string, string> = {};
  let note: string | undefined;
  try {
    for (const { name, value } of readAssignments(await readText(path), environment)) {
      if (!name.startsWith('HALO_OUTBOUND_') || environment[name]) continue;
      saved[name] = value && name.endsWith('_FILE') ? resolve(directory, value) : value;
    }
  } catch (error) {
    // Not fatal: the user may be allowed to write the prices but not to read the server's settings.
    if (!hasCode(error, 'ENOENT')) note = `${path} was ignored: ${whyUnreadable(error)}`;
  }
  return { outbound: await openOutboundFrom({ ...environment, ...saved }), note };
}
