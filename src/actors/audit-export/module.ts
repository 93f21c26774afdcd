import { defineModule } from '#storage/writes/module.js';
import { auditExport } from './contract.js';

export const auditExportModule = defineModule({
  contract: auditExport,
  settings: [],
  stored: {
    // A sink reports a restore if the storage epoch differs from the one in its cursor.
    documentsWithEpoch: ['audit-sink'],
  },
  auditEvents: {},
  writes: {},
});
