import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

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
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof retentionAuditEvents> {}
}
