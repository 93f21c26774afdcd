import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

const SESSION = 'session ID';

export const sessionAuditEvents = {
  'session.started': {
    when: 'A user signed in.',
    by: ['user'],
    data: {
      session: SESSION,
      user: 'user name',
      provider: 'issuer of the identity provider, or null',
    },
  },
  'session.ended': {
    when: 'A session was ended before it expired.',
    by: ['user', 'admin', 'identity-provider', 'server'],
    data: {
      session: SESSION,
      user: 'user name',
      how: '`signed-out`, `revoked`, `at-the-provider`, or `too-many` (oldest session evicted)',
    },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof sessionAuditEvents> {}
}
