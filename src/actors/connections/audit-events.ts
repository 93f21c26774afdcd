/** Audit events for connections to MCP servers. They hold names and URLs, never tokens. */
import { operation } from '#client/api/operations.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import type { Redo } from '#storage/writes/redo.js';

export const connectionAuditEvents = {
  'connection.created': {
    when: 'A user connected their account at an MCP server, or connected it again.',
    by: ['user'],
    data: {
      user: 'the user',
      server: 'the name in `connections.yaml`',
      url: 'the MCP server’s URL',
      issuer: 'its authorization server',
      scope: 'the granted scopes, if known',
    },
    sentence: '{by} connected to {server}',
    restore: {
      reported: ({ text }) => [
        {
          target: `connection ${text('server')} ${text('user')}`,
          what: `the connection of ${text('user')} to ${text('server')}`,
          advice: 'must be made again',
          grants: true,
          needsAcceptance: false,
        },
      ],
    },
  },
  'connection.ended': {
    when: 'A user’s tokens for an MCP server were deleted.',
    by: ['admin', 'user', 'server'],
    data: {
      user: 'the user',
      server: 'the name in `connections.yaml`',
      cause: '`disconnected`, `deprovisioned`, `rejected` or `expired`',
    },
    sentence: '{by} ended the connection of {user} to {server} ({cause})',
    restore: {
      repeated: ({ text }): Redo[] => [
        {
          target: `connection ${text('server')} ${text('user')}`,
          what: `disconnect ${text('user')} from ${text('server')}`,
          calls: [
            operation('DELETE /api/v1/users/{user}/connections/{server}', {
              path: { user: text('user'), server: text('server') },
            }),
          ],
        },
      ],
    },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof connectionAuditEvents> {}
}
