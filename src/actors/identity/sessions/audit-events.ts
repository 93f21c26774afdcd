import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import { apiPath, ONLY_GRANTS, type RedoEvent } from '../../../writes/redo.js';

const SESSION = 'session ID';

const endAgain: RedoEvent = ({ text, isByServer }) => {
  // The server applies the same limits again.
  if (isByServer) return undefined;
  const sessionId = text('session');
  return {
    target: sessionId,
    what: `end ${sessionId} of ${text('user')}`,
    call: { method: 'post', path: apiPath('sessions', 'revoke'), body: { sessionId } },
  };
};

export const sessionAuditEvents = {
  'login-link.created': {
    when: 'A sign-in link was created.',
    by: ['admin', 'user'],
    data: {
      user: 'user that it signs in',
      groups: 'groups that it grants',
      expiresAt: 'expiration time',
    },
    sentence: '{by} created a sign-in link for {user}',
    restore: ONLY_GRANTS,
  },
  'login-link.used': {
    when: 'A user signed in with a link.',
    by: ['user'],
    data: { link: 'ref of its `login-link.created` event', session: SESSION, user: 'user name' },
    sentence: '{user} used a sign-in link',
    restore: ONLY_GRANTS,
  },
  'session.started': {
    when: 'A user signed in.',
    by: ['user'],
    data: {
      session: SESSION,
      user: 'user name',
      provider: 'issuer of the identity provider, or null',
    },
    sentence: '{user} signed in',
    restore: ONLY_GRANTS,
  },
  'sign-ins.extended': {
    when: 'All devices were allowed to work without a new sign-in for a time.',
    by: ['admin', 'user', 'server'],
    data: { until: 'expiration time', reason: 'stated reason' },
    sentence: '{by} extended the sign-ins of all users',
    restore: ONLY_GRANTS,
  },
  'session.ended': {
    when: 'A session was ended before it expired.',
    by: ['user', 'admin', 'identity-provider', 'server'],
    data: {
      session: SESSION,
      user: 'user name',
      how: '`signed-out`, `revoked`, `at-the-provider`, or `too-many` (oldest session evicted)',
    },
    sentence: '{by} ended a session of {user}',
    restore: endAgain,
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof sessionAuditEvents> {}
}
