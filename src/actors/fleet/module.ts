/**
 * Declares the fleet module, which collects the status reports of enrolled devices, and stores the
 * release pointer: a signed statement of the release that they must run. The declaration lists what
 * the module stores and what it records in the audit log.
 */

import { defineModule } from '#storage/writes/module.js';
import { fleet } from './contract.js';
import { pointerAuditEvents } from './pointer/audit-events.js';
import { profilesFile } from './profiles/settings.js';
import { postureFile } from './settings.js';

export const fleetModule = defineModule({
  contract: fleet,
  settings: [postureFile, profilesFile],
  stored: { journal: ['fleet'] },
  auditEvents: pointerAuditEvents,
  // Each write lists the audit events that it records. A sentence instead of a list is the reason
  // why that write needs no audit event.
  writes: {
    putReport: 'Reports are status, not actions; a decision records the posture that it used.',
    recordPointer: ['release-pointer.accepted', 'release-pointer.rejected'],
    discardPointerKeys: ['release-pointer.discarded'],
  },
});
