/** Audit events for API keys. They hold key IDs, never keys. */

import { SECOND_MS } from '#runtime/time/units.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { apiCall, type RedoEvent } from '#storage/writes/redo.js';

const MODELS = 'patterns of the models that it may call; null for all';

/** The whole seconds from `nowMs` until an event's time. It is 0 for a past or an empty time. */
function secondsUntil(time: string, nowMs: number): number {
  return Math.max(0, Math.floor((Date.parse(time) - nowMs) / SECOND_MS)) || 0;
}

/**
 * The new secret is lost, but the replaced one must end when it would have. The key's expiry and
 * models are set again too, because a rotation can narrow them.
 */
const rotateAgain: RedoEvent = ({ text, data, nowMs }) => {
  const overlapFrom = (atMs: number): number => secondsUntil(text('oldSecretExpiresAt'), atMs);
  const body = (atMs: number) => ({
    overlapSeconds: overlapFrom(atMs),
    ttlSeconds: Math.max(1, secondsUntil(text('expiresAt'), atMs)),
    models: data['models'] ?? undefined,
  });
  // A redo skips a change that has been made since the restore, and compares them by `what`. A new
  // rotation with an overlap must not count as the repetition of one whose overlap has ended.
  const overlap = overlapFrom(nowMs) > 0 ? ', whose old secret works until its overlap ends' : '';
  return [
    {
      target: text('key'),
      what: `${text('key')} of ${text('user')}${overlap}`,
      calls: [apiCall('post', ['api-keys', text('key'), 'rotate'], body)],
      advice: 'needs a new secret: halo key rotate',
      ifGone: 'must be created again',
    },
  ];
};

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
          needsAcceptance: false,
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
    restore: { repeated: rotateAgain },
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
