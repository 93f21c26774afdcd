/** Writes a deprovisioning's explicit records for older versions; see `generations.ts`. */
import { SERVER } from '../../../writes/audit-event-kinds.js';
import type { DevicesDraft } from './draft.js';

/** Users and devices in one commit: the rest follows with the next round. */
const WRITTEN_AT_ONCE_MAX = 500;

/** Judged under the lock, so that of replicas that notice together one does it. */
export function revokeEnded(draft: DevicesDraft): number {
  let revoked = 0;
  let written = 0;
  for (const user of draft.unsettledUsers()) {
    const endings = draft.endingsOf(user).slice(0, WRITTEN_AT_ONCE_MAX - written);
    draft.evidence.recordAll(
      endings.map(({ id, reason }) => ({
        kind: 'device.revoked',
        by: SERVER,
        data: { device: id, user, reason },
      })),
    );
    draft.endTokens(user);
    for (const ending of endings) draft.revoke(ending);
    revoked += endings.length;
    written += 1 + endings.length;
    if (written >= WRITTEN_AT_ONCE_MAX) break;
  }
  return revoked;
}
