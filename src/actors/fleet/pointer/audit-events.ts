/** The audit events for accepting, rejecting and discarding a release pointer. */

import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { CHANGES_NOTHING } from '#storage/writes/redo.js';

export const pointerAuditEvents = {
  'release-pointer.accepted': {
    when: 'The controller verified and stored a new release pointer.',
    by: ['server'],
    data: {
      channel: 'release channel',
      sequence: 'its sequence number',
      version: 'its version',
      digest: 'its digest',
      previous: 'older digests that it still accepts',
      expiresAt: 'when it expires',
      signer: 'public key that signed it',
    },
    sentence: 'Halos accepted release {version} on channel {channel}',
    restore: { harmless: 'The pointer is fetched again.' },
  },
  'release-pointer.rejected': {
    when: 'The registry served a pointer that was rejected. A repeated rejection is recorded once.',
    by: ['server'],
    data: { channel: 'release channel', code: 'cause, such as `bad_signature`', detail: 'message' },
    sentence: 'Halos rejected a release pointer: {code}',
    restore: { harmless: CHANGES_NOTHING },
  },
  'release-pointer.discarded': {
    when: 'A key was removed from `posture.yaml`, so its pointer and sequence were discarded.',
    by: ['server'],
    data: { channel: 'release channel', signer: 'the public key', sequence: 'its last sequence' },
    sentence: 'Halos discarded the release pointer of a removed key',
    restore: { harmless: 'The server discards it again.' },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof pointerAuditEvents> {}
}
