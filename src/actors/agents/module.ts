/**
 * Declares the agents module, which issues short-lived access tokens to agents, such as in exchange
 * for a CI job’s token, and revokes them. The declaration lists what the module stores and what it
 * records in the audit log.
 */

import { defineModule } from '#storage/writes/module.js';
import { agentAuditEvents } from './audit-events.js';
import { agents } from './contract.js';
import { workloadsFile } from './settings.js';

export const agentsModule = defineModule({
  contract: agents,
  settings: [workloadsFile],
  stored: { journal: ['revocations'], documents: ['token-replay'] },
  auditEvents: agentAuditEvents,
  // Each write lists the audit events that it records.
  writes: {
    exchange: ['agent-token.issued'],
    issuePersonal: ['agent-token.issued'],
    revoke: ['agent-token.revoked'],
  },
});
