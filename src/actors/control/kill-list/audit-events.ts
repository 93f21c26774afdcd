import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

const TARGET = '`kind` and `id`';
const VERSION = 'resulting kill list version';
const EPOCH = 'epoch of that version';
const KILL = 'the removed entry: `reason`, `by`, `at`, `expiresAt`';

export const killListAuditEvents = {
  'kill-list.killed': {
    when: 'A kill was created, copied to a user’s new name, or given another expiration.',
    by: ['admin', 'user', 'server'],
    data: {
      target: TARGET,
      reason: 'stated reason',
      expiresAt: 'expiration time, or null',
      replaced: 'the previous entry (`reason`, `by`, `at`, `expiresAt`), or null',
      version: VERSION,
      epoch: EPOCH,
    },
  },
  'kill-list.lifted': {
    when: 'A kill was lifted.',
    by: ['admin', 'user'],
    data: { target: TARGET, lifted: KILL, version: VERSION, epoch: EPOCH },
  },
  'kill-list.expired': {
    when: 'A kill expired.',
    by: ['server'],
    data: { target: TARGET, lifted: KILL, version: VERSION, epoch: EPOCH },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof killListAuditEvents> {}
}
