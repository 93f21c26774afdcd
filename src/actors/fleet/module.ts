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
  writes: {
    putReport: 'Reports are status, not actions; a decision records the posture that it used.',
    recordPointer: ['release-pointer.accepted', 'release-pointer.rejected'],
    discardPointerKeys: ['release-pointer.discarded'],
  },
});
