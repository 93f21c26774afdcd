import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';

const range = {
  from: 'first sequence number',
  to: 'last sequence number',
  lastHash: 'hash of the last record',
  file: 'name of the archive',
  sha256: 'SHA-256 of that file',
};
const REPEATED = 'Retention repeats it automatically.';

export const retentionAuditEvents = {
  'audit.archived': {
    when: 'Audit records were written to an archive, and may now leave the live log.',
    by: ['server'],
    data: range,
    sentence: 'Audit records {from} to {to} were archived in {file}',
    restore: { harmless: REPEATED },
  },
  'audit.archive-deleted': {
    when: 'An archive reached the age at which it is deleted.',
    by: ['server'],
    data: range,
    sentence: 'Audit records {from} to {to} were deleted',
    restore: { harmless: REPEATED },
  },
  'audit.archives-moved': {
    when: 'An operator accepted that consecutive archives are no longer in the archive directory.',
    by: ['admin', 'user'],
    data: {
      from: range.from,
      to: range.to,
      lastHash: range.lastHash,
      archives: 'number of archives',
      reason: 'where they are now',
    },
    sentence: '{by} moved the archives of audit records {from} to {to}: {reason}',
    restore: {
      harmless: 'Retention reports the archives as missing until they are accepted again.',
    },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof retentionAuditEvents> {}
}
