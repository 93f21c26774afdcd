import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

const BY_SERVICE = ['directory-service'];
const ID = 'SCIM ID';
const GENERATION = 'the user’s generation; credentials from older generations are invalid';

export const directoryAuditEvents = {
  'user.deprovisioned': {
    when: 'A user was deprovisioned, which revokes everything issued to them.',
    by: ['admin', 'user', 'directory-service'],
    data: { user: 'user name', generation: GENERATION, reason: 'stated reason' },
  },
  'user.reinstated': {
    when: 'A user was reinstated. Previously issued credentials stay revoked.',
    by: ['admin', 'user', 'directory-service'],
    data: { user: 'user name', generation: GENERATION, reason: 'stated reason' },
  },
  'user.signed-out': {
    when: 'All of a user’s sessions were ended. The user can sign in again.',
    by: ['admin', 'user'],
    data: { user: 'user name', signedOut: 'sign-out counter; older sessions are invalid' },
  },
  'user.provisioned': {
    when: 'A SCIM client created a user.',
    by: BY_SERVICE,
    data: { user: 'user name', id: 'SCIM ID' },
  },
  'user.renamed': {
    when: 'A SCIM client renamed a user. The old name is deprovisioned.',
    by: BY_SERVICE,
    data: { user: 'user name', before: 'previous name' },
  },
  'user.name-linked': {
    when: 'A known identity appeared under another name. Revocations now apply to all its names.',
    by: ['user', 'directory-service', 'server'],
    data: { user: 'the new name', names: 'the names that the identity already had' },
  },
  'user.relinked': {
    when: 'A user name was released from its identity, and its sessions and devices were ended.',
    by: ['admin', 'user'],
    data: {
      user: 'the name',
      before: '`issuer` and `subject` of the old identity; null: it had none',
      to: 'the same of the new identity; null: the next one that signs in',
      reason: 'the reason given',
    },
  },
  'directory-group.created': {
    when: 'A SCIM client created a group.',
    by: BY_SERVICE,
    data: { group: 'group name', id: ID },
  },
  'directory-group.renamed': {
    when: 'A SCIM client renamed a group.',
    by: BY_SERVICE,
    data: { group: 'group name', id: ID, before: 'previous name' },
  },
  'directory-group.members-changed': {
    when: 'A SCIM client added or removed group members.',
    by: BY_SERVICE,
    data: {
      group: 'group name',
      id: ID,
      added: 'up to 100 users per record',
      removed: 'up to 100 users per record',
    },
  },
  'directory-group.deleted': {
    when: 'A SCIM client deleted a group.',
    by: BY_SERVICE,
    data: { group: 'group name', id: ID },
  },
  'directory.required-set': {
    when: 'The requirement that users be provisioned through SCIM was turned on or off.',
    by: ['admin', 'user'],
    data: { required: 'whether unprovisioned users are denied' },
  },
  'directory.mass-removal': {
    when: 'SCIM clients removed over 10% of a directory of 50 or more users in 10 minutes.',
    by: ['server'],
    data: { removed: 'number of removed users', of: 'total number of users' },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof directoryAuditEvents> {}
}
