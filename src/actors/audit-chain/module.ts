/** Registers the audit chainer actor with the server, with the audit events that it records. */
import { defineModule } from '#storage/writes/module.js';
import { replicaAuditEvents } from './audit-events.js';
import { auditChainer } from './contract.js';

export const auditChainerModule = defineModule({
  contract: auditChainer,
  settings: [],
  stored: {},
  auditEvents: replicaAuditEvents,
  writes: {
    checkpoint: 'It appends its own record to the audit log.',
    rotateKey: 'It appends its own record to the audit log.',
    acceptRestore: 'It appends its own record to the audit log.',
    acceptLoss: ['store.loss-accepted'],
    noteExport: ['audit.exported'],
    noteTokens: ['admin-tokens.changed'],
  },
});
