/** The audit events of the fleet module. */

import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { pointerAuditEvents } from './pointer/audit-events.js';

const reportAuditEvents = {
  'hook.outage': {
    when: 'A device reported tool calls that `hooks.onOutage` allowed unchecked in enforce mode.',
    by: ['device'],
    data: {
      device: 'device ID',
      user: 'its user',
      calls: 'number of calls since its last such report',
      lastAt: 'time of the last call, on the device’s clock',
    },
    sentence: 'A device of {user} ran tool calls unchecked during an outage: {calls}',
    restore: { harmless: 'The device reports its total again within a day.' },
  },
} as const satisfies AuditEventTable;

export const fleetAuditEvents = { ...reportAuditEvents, ...pointerAuditEvents };

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof reportAuditEvents> {}
}
