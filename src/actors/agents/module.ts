/** Declares the agents module: its settings, its stored data and the audit events of each write. */

import { defineModule } from '#storage/writes/module.js';
import { agentAuditEvents } from './audit-events.js';
import { agents } from './contract.js';
import { workloadsFile } from './settings.js';

export const agentsModule = defineModule({
  contract: agents,
  settings: [workloadsFile],
  stored: { journal: ['revocations'], documents: ['token-replay'] },
  auditEvents: agentAuditEvents,
  writes: {
    exchange: ['agent-token.issued'],
    issuePersonal: ['agent-token.issued'],
    revoke: ['agent-token.revoked'],
  },
});
