/**
 * Declares the edits module, which lets administrators change the YAML files of teams, roles and
 * budgets from the console. The declaration lists what the module stores and what it records in the
 * audit log.
 */

import { defineModule } from '#storage/writes/module.js';
import { editAuditEvents } from './audit-events.js';
import { edits } from './contract.js';

export const editsModule = defineModule({
  contract: edits,
  settings: [],
  stored: {
    documents: [
      'policy-edit',
      'policy-edit-ended',
      'policy-edit-overrides',
      'policy-edit-proposal',
      'policy-edit-proposal-job',
    ],
  },
  auditEvents: editAuditEvents,
  // Each write lists the audit events that it records. A sentence instead of a list is the reason
  // why that write needs no audit event.
  writes: {
    request: ['policy.edit-requested'],
    end: ['policy.edit-ended'],
    forgetOverrides: 'The budgets actor records the end of each override.',
  },
});
