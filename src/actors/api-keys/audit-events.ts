/** Audit events for API keys. They hold key IDs, never keys. */

import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { apiCall } from '#storage/writes/redo.js';

const MODELS = 'patterns of the models that it may call; null for all';

export const apiKeyAuditEvents = {
  'api-key.created': {
    when: 'An API key was created, or a repeated request replaced its secret.',
    by: ['admin', 'user'],
    data: {
      key: 'key ID',
      user: 'the user whom it calls as',
      name: 'name',
      audiences: 'audiences',
      postureExempt: 'whether it is exempt from `requirePosture`',
      expiresAt: 'expiration time',
      models: MODELS,
    },
    sentence: '{by} created the API key {name} for {user}',
    restore: {
      reported: ({ text }) => [
        {
          target: text('key'),
          what: `${text('key')} of ${text('user')}`,
          advice: 'must be created again',
          grants: true,
        },
      ],
    },
  },
  'api-key.rotated': {
    when: 'An API key got a new secret.',
    by: ['admin', 'user'],
    data: {
      key: 'key ID',
      user: 'its user',
      name: 'name',
      expiresAt: 'expiration time',
      models: MODELS,
      oldSecretExpiresAt: 'when the old secret stops working; null if at once',
    },
    sentence: '{by} rotated the API key {name} of {user}',
    restore: {
      reported: ({ text }) => [
        {
          target: text('key'),
          what: `${text('key')} of ${text('user')}`,
          advice: 'has its old secret back, and must be rotated again',
        },
      ],
    },
  },
  'api-key.revoked': {
    when: 'An API key was revoked.',
    by: ['admin', 'user'],
    data: { key: 'key ID', user: 'its user', name: 'name' },
    sentence: '{by} revoked the API key {name} of {user}',
    restore: {
      repeated: ({ text }) => [
        {
          target: text('key'),
          what: `revoke ${text('key')}`,
          calls: [apiCall('delete', ['api-keys', text('key')])],
        },
      ],
    },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof apiKeyAuditEvents> {}
}
