import { defineModule } from '#storage/writes/module.js';
import { requestAuditEvents } from './audit-events.js';
import { requests } from './contract.js';
import { requestsFile } from './settings.js';

export const requestsModule = defineModule({
  contract: requests,
  settings: [requestsFile],
  stored: {
    journal: ['requests'],
    documents: ['access-request-proposal', 'access-request-proposal-job', 'request-notice'],
  },
  auditEvents: requestAuditEvents,
  writes: {
    create: ['access-request.made'],
    approve: ['access-request.approved', 'budget.limit-set'],
    grantException: ['access-request.made', 'access-request.approved'],
    deny: ['access-request.denied'],
    end: ['access-request.ended', 'budget.limit-set', 'budget.limit-removed'],
    endOver: ['access-request.ended'],
  },
});
