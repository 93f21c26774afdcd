/** Audit events for mandates. Redemptions are `decision.made` events. */

import { operation } from '#client/api/operations.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { ONLY_GRANTS, type Repeat, repeatOf } from '#storage/writes/redo.js';

export function mandateRevocation(id: string, reason: string): Repeat {
  const request = operation('POST /api/v1/mandates/{id}/revoke', {
    path: { id },
    body: { reason },
  });
  return repeatOf('revoke', id, request);
}

export const mandateAuditEvents = {
  'mandate.registered': {
    when: 'A signed mandate was registered.',
    by: ['admin', 'user', 'device'],
    data: {
      mandate: 'mandate ID',
      signer: 'the user who signed it',
      publicKey: 'the key that verified it',
      digest: 'SHA-256 of its claims as canonical JSON',
      principal: '`type` and `id` of the agent',
      user: 'the user whom the agent must act for, or null',
      actions: 'action IDs',
      resources: '`type` and `id` of each resource',
      uses: 'number of uses',
      budget: '`field` and `limit`, or null',
      expiresAt: 'when it expires',
    },
    sentence: '{signer} signed a mandate for {principal.id}',
    restore: { harmless: ONLY_GRANTS },
  },
  'mandate.revoked': {
    when: 'A mandate was revoked.',
    by: ['admin', 'user', 'device'],
    data: { mandate: 'mandate ID', signer: 'the user who signed it', reason: 'stated reason' },
    sentence: '{by} revoked a mandate signed by {signer}',
    restore: { repeated: ({ text }) => [mandateRevocation(text('mandate'), text('reason'))] },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof mandateAuditEvents> {}
}
