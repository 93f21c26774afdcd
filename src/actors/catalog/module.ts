/**
 * Declares the catalog module: its settings, its stored data and the audit events of each write.
 */

import { defineModule } from '#storage/writes/module.js';
import { configAuditEvents } from './audit-events.js';
import { catalogs } from './contract.js';
import { unlimitedFile } from './settings.js';

export const catalogModule = defineModule({
  contract: catalogs,
  settings: [unlimitedFile],
  stored: {
    documents: [
      'gateway-catalog',
      'recorded-config',
      'gateway-prices',
      'rejected-features',
      'unbudgeted-calls',
    ],
  },
  auditEvents: configAuditEvents,
  writes: {
    publish: 'It describes a gateway’s files, and allows nothing.',
    noteStatus: 'It describes a gateway’s prices and rejections, and allows nothing.',
    noteUnbudgeted: 'It only leads to a warning in the overview.',
    notePolicy: ['config.changed'],
    noteSettings: ['config.changed'],
  },
});
