import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import { CHANGES_NOTHING } from '../../../writes/redo.js';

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
    sentence: 'Replica {replica} loaded changed admin tokens',
    restore: CHANGES_NOTHING,
  },
  'server.started': {
    when: 'A replica started serving.',
    by: ['replica'],
    data: { replica: 'replica ID', version: 'Halos version', backend: '`file` or `postgres`' },
    sentence: 'Replica {replica} started with version {version}',
    restore: CHANGES_NOTHING,
  },
  'server.stopped': {
    when: 'A replica shut down gracefully. A killed replica records nothing.',
    by: ['replica'],
    data: { replica: 'replica ID', version: 'Halos version', backend: '`file` or `postgres`' },
    sentence: 'Replica {replica} stopped',
    restore: CHANGES_NOTHING,
  },
  'store.restored': {
    when: 'A running replica detected that storage was restored, or `halo restore` did that.',
    by: ['replica', 'admin'],
    data: {
      replica: 'replica ID, or `halo restore`',
      before: 'previous epoch',
      epoch: 'new epoch',
    },
    sentence: 'Storage was restored, as {replica} reported',
    restore: CHANGES_NOTHING,
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof replicaAuditEvents> {}
}
