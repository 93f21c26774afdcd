import { defineModule } from '#storage/writes/module.js';
import { configAuditEvents } from './audit-events.js';
import { catalogs } from './contract.js';

export const catalogModule = defineModule({
  contract: catalogs,
  settings: [],
  stored: {
    documents: ['gateway-catalog', 'recorded-config', 'gateway-prices', 'rejected-features'],
  },
  auditEvents: configAuditEvents,
  writes: {
    publish: 'It describes a gateway’s files, and allows nothing.',
    noteStatus: 'It describes a gateway’s prices and rejections, and allows nothing.',
    notePolicy: ['config.changed'],
    noteSettings: ['config.changed'],
  },
});
