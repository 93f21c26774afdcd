import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

export const replicaAuditEvents = {
  'admin-tokens.changed': {
    when: 'A replica reloaded its admin tokens and found changes.',
    by: ['replica'],
    data: {
      replica: 'replica ID',
      added: 'names of new tokens',
      replaced: 'names of changed tokens',
      removed: 'names of removed tokens',
    },
  },
  'server.started': {
    when: 'A replica started serving.',
    by: ['replica'],
    data: { replica: 'replica ID', version: 'Halos version', backend: '`file` or `postgres`' },
  },
  'server.stopped': {
    when: 'A replica shut down gracefully. A killed replica records nothing.',
    by: ['replica'],
    data: { replica: 'replica ID', version: 'Halos version', backend: '`file` or `postgres`' },
  },
  'store.restored': {
    when: 'A running replica detected that storage was restored to an earlier state.',
    by: ['replica'],
    data: {
      replica: 'replica ID',
      before: 'previous epoch',
      epoch: 'new epoch',
    },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof replicaAuditEvents> {}
}
