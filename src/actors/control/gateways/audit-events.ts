import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

const GATEWAY = 'gateway ID';
const GATEWAY_NAME = 'gateway name';
const OLD_UNTIL = 'end of the overlap; null if there was none';

export const gatewayAuditEvents = {
  'gateway.created': {
    when: 'A gateway was created and issued a token.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME },
  },
  'gateway.rotated': {
    when: 'A gateway’s token was rotated.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME, oldWorksUntil: OLD_UNTIL },
  },
  'gateway.reissued': {
    when: 'A retried request replaced the token from the first response.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME },
  },
  'gateway.voided': {
    when: 'An unused token was voided: its creator was deprovisioned or their admin role expired.',
    by: ['server'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME, createdBy: 'the user who created the token' },
  },
  'gateway.removed': {
    when: 'A gateway was permanently removed.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof gatewayAuditEvents> {}
}
