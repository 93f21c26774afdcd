/**
 * The audit events of gateways. Each `restore` rule says how to redo the event if restoring a
 * backup loses it.
 */

import { operation } from '#client/api/operations.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import type { Redo } from '#storage/writes/redo.js';
import { CHANGES_NOTHING, type RedoEvent } from '#storage/writes/redo.js';

const GATEWAY = 'gateway ID';
const GATEWAY_NAME = 'gateway name';
const OLD_UNTIL = 'end of the overlap; null if there was none';

/** Redoes a lost rotation. Its new token is lost, but the replaced one must not work again. */
const rotateAgain: RedoEvent = ({ text }) => [
  {
    target: text('gateway'),
    what: `gateway ${text('gateway')}`,
    calls: [
      operation('POST /api/v1/gateways/{id}/rotate', {
        path: { id: text('gateway') },
        body: { overlapSeconds: 0 },
      }),
    ],
    advice: 'needs a new token: halo gateway rotate',
    ifGone: 'must be created again',
  },
];

export const gatewayAuditEvents = {
  'gateway.created': {
    when: 'A gateway was created and issued a token.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME },
    sentence: '{by} created gateway {name}',
    restore: {
      reported: ({ text }) => [
        {
          target: text('gateway'),
          what: `gateway ${text('gateway')}`,
          advice: 'must be created again',
          grants: true,
          needsAcceptance: false,
        },
      ],
    },
  },
  'gateway.rotated': {
    when: 'A gateway’s token was rotated.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME, oldWorksUntil: OLD_UNTIL },
    sentence: '{by} rotated the token of gateway {name}',
    restore: { repeated: rotateAgain },
  },
  'gateway.reissued': {
    when: 'A retried request replaced the token from the first response.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME },
    sentence: '{by} replaced the token of gateway {name}',
    restore: { repeated: rotateAgain },
  },
  'gateway.voided': {
    when: 'An unused token was voided: its creator was deprovisioned or their admin role expired.',
    by: ['server'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME, createdBy: 'the user who created the token' },
    sentence: 'Halos voided the unused token of gateway {name}',
    restore: { harmless: 'The server voids an unused token again.' },
  },
  'gateway.outage': {
    when: 'A gateway process admitted model calls without a server, under its `onOutage` settings.',
    by: ['gateway'],
    data: {
      gateway: GATEWAY,
      name: GATEWAY_NAME,
      report: 'ID of the report',
      from: 'start of the first call, on the gateway’s clock',
      to: 'end of the last call',
      callers:
        'up to 100 callers, each with `user`, `agent`, `device`, `workload`, `apiKeyId`, `calls` ' +
        'and `microusd`',
      calls: 'number of calls',
      microusd: 'their cost, in millionths of a dollar',
    },
    sentence: 'Gateway {name} admitted {calls} model calls during an outage',
    restore: { harmless: CHANGES_NOTHING },
  },
  'gateway.process-forgotten': {
    when: 'An administrator stopped kills from awaiting a gateway process that had vanished.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME, process: 'process ID', host: 'its host name' },
    sentence: '{by} forgot the process of gateway {name} on {host}',
    restore: { harmless: 'Kills await the process again until it expires.' },
  },
  'gateway.removed': {
    when: 'A gateway was permanently removed.',
    by: ['admin', 'user'],
    data: { gateway: GATEWAY, name: GATEWAY_NAME },
    sentence: '{by} removed gateway {name}',
    restore: {
      repeated: ({ text }): Redo[] => [
        {
          target: text('gateway'),
          what: `remove gateway ${text('gateway')}`,
          calls: [operation('DELETE /api/v1/gateways/{id}', { path: { id: text('gateway') } })],
        },
      ],
    },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof gatewayAuditEvents> {}
}
