import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import { apiPath, ONLY_GRANTS, type RedoEvent } from '../../../writes/redo.js';

const WHAT = {
  request: 'request ID',
  user: 'user who needs access',
  kind: '`role`, or another kind',
  item: 'requested item',
} as const;

const endAgain: RedoEvent = ({ text, isByServer }) => {
  // The server applies the same limits again.
  if (isByServer) return undefined;
  const path = apiPath('requests', text('request'), 'end');
  return {
    target: text('request'),
    what: `revoke ${text('kind')} ${text('item')} from ${text('user')}`,
    call: { method: 'post', path, body: { reason: text('reason') } },
  };
};

export const requestAuditEvents = {
  'access-request.made': {
    when: 'Temporary access was requested.',
    by: ['user', 'device', 'admin'],
    data: {
      ...WHAT,
      seconds: 'duration, counted from approval',
      reason: 'stated reason',
      raise: 'for more budget: `subject`, `amount` and `unit`; otherwise null',
    },
    sentence: '{user} requested {kind} {item}',
    restore: ONLY_GRANTS,
  },
  'access-request.approved': {
    when: 'An access request was approved.',
    by: ['user', 'admin'],
    data: { ...WHAT, endsAt: 'expiration time', reason: 'stated reason' },
    sentence: '{by} approved {kind} {item} for {user}',
    restore: ONLY_GRANTS,
  },
  'access-request.denied': {
    when: 'An access request was denied.',
    by: ['user', 'admin'],
    data: { ...WHAT, reason: 'stated reason' },
    sentence: '{by} denied {kind} {item} to {user}',
    restore: 'The request is pending again, which grants nothing.',
  },
  'access-request.ended': {
    when: 'Temporary access was revoked, expired, or ended by deprovisioning the user.',
    by: ['user', 'device', 'admin', 'server'],
    data: { ...WHAT, reason: 'stated reason' },
    sentence: '{by} ended the access of {user} to {kind} {item}',
    restore: endAgain,
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof requestAuditEvents> {}
}
