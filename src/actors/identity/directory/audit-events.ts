import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import { apiPath, CHANGES_NOTHING, type RedoEvent } from '../../../writes/redo.js';

const BY_SERVICE = ['directory-service'];
const ID = 'SCIM ID';
const GENERATION = 'the user’s generation; credentials from older generations are invalid';

const BY_SCIM = 'The identity provider provisions it again.';

function changeUser(verb: 'deprovision' | 'reinstate'): RedoEvent {
  return ({ text }) => ({
    target: `user/${text('user')}`,
    what: `${verb} ${text('user')}`,
    call: {
      method: 'post',
      path: apiPath('users', text('user'), verb),
      body: { reason: text('reason') },
    },
  });
}

const provisionAgain: RedoEvent = ({ text }) => ({
  target: `group/${text('id')}`,
  what: `group ${text('group')}`,
  advice: 'must be provisioned again by the identity provider',
});

export const directoryAuditEvents = {
  'user.deprovisioned': {
    when: 'A user was deprovisioned, which revokes everything issued to them.',
    by: ['admin', 'user', 'directory-service'],
    data: { user: 'user name', generation: GENERATION, reason: 'stated reason' },
    sentence: '{by} deprovisioned {user}',
    restore: changeUser('deprovision'),
  },
  'user.reinstated': {
    when: 'A user was reinstated. Previously issued credentials stay revoked.',
    by: ['admin', 'user', 'directory-service'],
    data: { user: 'user name', generation: GENERATION, reason: 'stated reason' },
    sentence: '{by} reinstated {user}',
    restore: changeUser('reinstate'),
  },
  'user.signed-out': {
    when: 'All of a user’s sessions were ended. The user can sign in again.',
    by: ['admin', 'user'],
    data: { user: 'user name', signedOut: 'sign-out counter; older sessions are invalid' },
    sentence: '{by} signed {user} out everywhere',
    restore: ({ text }) => ({
      target: `sessions of ${text('user')}`,
      what: `end the sessions of ${text('user')}`,
      call: { method: 'post', path: apiPath('sessions', 'revoke'), body: { user: text('user') } },
    }),
  },
  'user.provisioned': {
    when: 'A SCIM client created a user.',
    by: BY_SERVICE,
    data: { user: 'user name', id: 'SCIM ID' },
    sentence: '{by} provisioned {user}',
    restore: BY_SCIM,
  },
  'user.renamed': {
    when: 'A SCIM client renamed a user. The old name is deprovisioned.',
    by: BY_SERVICE,
    data: { user: 'user name', before: 'previous name' },
    sentence: '{by} renamed {before} to {user}',
    restore: BY_SCIM,
  },
  'user.name-linked': {
    when: 'A known identity appeared under another name. Revocations now apply to all its names.',
    by: ['user', 'directory-service', 'server'],
    data: { user: 'the new name', names: 'the names that the identity already had' },
    sentence: '{user} was linked to a known identity',
    restore: 'The next sign-in links the name again.',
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
    sentence: '{by} released {user} from its identity',
    restore: ({ text }) => {
      const target = `the sign-in of ${text('user')}`;
      return { target, what: target, advice: 'must be relinked again: halo user relink' };
    },
  },
  'directory-group.created': {
    when: 'A SCIM client created a group.',
    by: BY_SERVICE,
    data: { group: 'group name', id: ID },
    sentence: '{by} created group {group}',
    restore: BY_SCIM,
  },
  'directory-group.renamed': {
    when: 'A SCIM client renamed a group.',
    by: BY_SERVICE,
    data: { group: 'group name', id: ID, before: 'previous name' },
    sentence: '{by} renamed group {before} to {group}',
    restore: provisionAgain,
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
    sentence: '{by} changed the members of {group}',
    restore: provisionAgain,
  },
  'directory-group.deleted': {
    when: 'A SCIM client deleted a group.',
    by: BY_SERVICE,
    data: { group: 'group name', id: ID },
    sentence: '{by} deleted group {group}',
    restore: provisionAgain,
  },
  'directory.required-set': {
    when: 'The requirement that users be provisioned through SCIM was turned on or off.',
    by: ['admin', 'user'],
    data: { required: 'whether unprovisioned users are denied' },
    sentence: '{by} set the SCIM provisioning requirement to {required}',
    restore: 'It is a setting, which an administrator sets again.',
  },
  'directory.mass-removal': {
    when: 'SCIM clients removed over 10% of a directory of 50 or more users in 10 minutes.',
    by: ['server'],
    data: { removed: 'number of removed users', of: 'total number of users' },
    sentence: 'SCIM clients removed {removed} of {of} users within 10 minutes',
    restore: CHANGES_NOTHING,
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof directoryAuditEvents> {}
}
