/** `halod status`: the saved state, with the current posture if the server is reachable. */
import { factsText } from '../../command-line/console.js';
import type { Device } from './device.js';
import { collectFacts, type Facts } from './facts.js';
import type { Host } from './host.js';
import { type Posture, postureIn, postureRows } from './posture.js';
import { isRejected } from './server-client.js';
import type { StateDirectory } from './state.js';

/** The output of `--json`. It contains no secret. */
export interface Status {
  readonly device: string;
  readonly user: string;
  readonly url: string;
  readonly state: 'active' | 'killed' | 'revoked' | 'unknown';
  readonly rotatedAt: string;
  readonly isRotating: boolean;
  readonly lastContactAt: string | null;
  readonly posture: Posture | null;
  readonly errors: readonly string[];
  readonly facts: Facts;
  readonly warnings: readonly string[];
}

/** Writes nothing, so it works while the daemon runs. */
export async function readStatus(
  device: Device,
  state: StateDirectory,
  host: Host,
): Promise<Status> {
  const { id, user, url, rotatedAtMs, nextCredential } = device.identity;
  const { reportedAtMs, posture = null, error, isRevoked } = state.contact(device.identity);
  const saved: Status = {
    device: id,
    user,
    url,
    state: isRevoked ? 'revoked' : 'unknown',
    rotatedAt: new Date(rotatedAtMs).toISOString(),
    isRotating: nextCredential !== undefined,
    lastContactAt: reportedAtMs === undefined ? null : new Date(reportedAtMs).toISOString(),
    posture,
    errors: error === undefined ? [] : [error],
    ...collectFacts(state.factsPath, host.version),
  };
  try {
    const current = postureIn(await device.call({ path: `${device.path}/posture` }));
    return { ...saved, state: 'active', posture: current };
  } catch (failure) {
    const errors = [...new Set([...saved.errors, (failure as Error).message])];
    if (!isRejected(failure, 'device_revoked', 'device_killed')) return { ...saved, errors };
    const blocked = failure.code === 'device_revoked' ? 'revoked' : 'killed';
    return { ...saved, state: blocked, posture: null, errors };
  }
}

export function statusText(status: Status): string {
  const { posture, state, isRotating } = status;
  const note = state === 'unknown' ? ' (at the last contact)' : '';
  return factsText([
    ['device', status.device],
    ['user', status.user],
    ['server', status.url],
    ['state', state],
    ['credential', `from ${status.rotatedAt}${isRotating ? ', rotation in progress' : ''}`],
    ['last contact', status.lastContactAt ?? 'never'],
    ...(posture === null ? [] : postureRows(posture, note)),
    ...status.errors.map((error) => ['error', error] as const),
    ...status.warnings.map((warning) => ['warning', warning] as const),
  ]);
}
