import { defineModule } from '#storage/writes/module.js';
import { findingAuditEvents } from '../findings/audit-events.js';
import { configAuditEvents } from './audit-events.js';
import { catalogs } from './contract.js';

export const catalogModule = defineModule({
  contract: catalogs,
  settings: [],
  stored: { documents: ['gateway-catalog', 'recorded-config', 'open-findings', 'closed-findings'] },
  auditEvents: { ...configAuditEvents, ...findingAuditEvents },
  writes: {
    publish: 'It describes a gateway’s files, and allows nothing.',
    notePolicy: ['config.changed'],
    noteSettings: ['config.changed'],
    noteFinding: ['finding.opened'],
    closeFinding: ['finding.closed'],
  },
});
