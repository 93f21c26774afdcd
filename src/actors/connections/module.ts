/** Declares the connections module: its settings, its stored data and each write's audit events. */

import { defineModule } from '#storage/writes/module.js';
import { connectionAuditEvents } from './audit-events.js';
import { connections } from './contract.js';
import { connectionsFile } from './settings.js';

const NOT_YET = 'It grants nothing until the user has connected.';
const SAME_GRANT = 'It maintains a grant whose creation is recorded.';

export const connectionsModule = defineModule({
  contract: connections,
  settings: [connectionsFile],
  stored: { documents: ['connections', 'connection-attempt', 'connection-client'] },
  auditEvents: connectionAuditEvents,
  writes: {
    register: NOT_YET,
    begin: NOT_YET,
    resume: NOT_YET,
    connect: ['connection.created'],
    disconnect: ['connection.ended'],
    purge: ['connection.ended'],
    end: ['connection.ended'],
    claim: SAME_GRANT,
    release: SAME_GRANT,
    refreshed: SAME_GRANT,
    reseal: SAME_GRANT,
  },
});
