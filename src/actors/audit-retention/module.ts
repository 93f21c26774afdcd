import { defineModule } from '#storage/writes/module.js';
import { retentionAuditEvents } from './audit-events.js';
import { retention } from './contract.js';

export const retentionModule = defineModule({
  contract: retention,
  settings: [],
  stored: { documents: ['audit-archive', 'audit-archive-index', 'retention'] },
  auditEvents: retentionAuditEvents,
  writes: { acceptMoved: ['audit.archives-moved'] },
});
