/**
 * Declares the catalog module: its settings, its stored data and the audit events of each write. A
 * catalog is what a gateway publishes about itself: its URL, models and MCP servers. `halod setup`
 * and the console read it.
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
  // Each write lists the audit events that it records. A sentence instead of a list is the reason
  // why that write needs no audit event.
  writes: {
    publish: 'It describes a gateway’s files, and allows nothing.',
    noteStatus: 'It describes a gateway’s prices and rejections, and allows nothing.',
    noteUnbudgeted: 'It only leads to a warning in the overview.',
    notePolicy: ['config.changed'],
    noteSettings: ['config.changed'],
  },
});
