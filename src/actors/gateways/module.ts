import { defineModule } from '#storage/writes/module.js';
import { gatewayAuditEvents } from './audit-events.js';
import { gateways } from './contract.js';

export const gatewaysModule = defineModule({
  contract: gateways,
  settings: [],
  stored: { journal: ['gateways'] },
  auditEvents: gatewayAuditEvents,
  writes: {
    create: ['gateway.created', 'gateway.reissued'],
    rotate: ['gateway.rotated', 'gateway.reissued'],
    remove: ['gateway.removed'],
    reportOutage: ['gateway.outage'],
    settleTokens: ['gateway.voided'],
  },
});
