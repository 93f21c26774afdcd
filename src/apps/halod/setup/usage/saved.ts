/** The device's usage token. It is saved, so that a client never waits for the server. */
import { join } from 'node:path';
import { operation, type ResponseOf } from '#client/api/operations.js';
import { tableOrEmpty } from '#coding-agents/settings/read-settings.js';
import { isSame } from '#coding-agents/settings/table.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import type { Device } from '../../device.js';
import type { StateDirectory } from '../../state.js';
import type { Surroundings } from '../installations.js';

/** It has no token unless the policy asks for usage. */
export type SavedUsage = Omit<ResponseOf<'GET /api/v1/seat-usage/token'>, 'enabled'>;

function tokenFile(state: StateDirectory): string {
  return join(state.path, 'usage-token.json');
}

export function savedUsage(state: StateDirectory): Promise<SavedUsage> {
  return tableOrEmpty(tokenFile(state));
}

/** If it throws, as with a replica of release 1.2, what was saved stays. */
export async function refreshUsage(
  device: Device,
  { state, host }: Surroundings,
  timeoutMs?: number,
): Promise<SavedUsage> {
  const call = operation('GET /api/v1/seat-usage/token');
  const { enabled: _, ...usage } = await device.call(call, timeoutMs);
  if (!isSame(usage, await savedUsage(state))) {
    await replacePrivateFile(tokenFile(state), JSON.stringify(usage), host.random);
  }
  return usage;
}
