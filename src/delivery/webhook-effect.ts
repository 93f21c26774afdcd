/**
 * Wraps a webhook as an `Effect`, the form in which a leader performs an outside action
 * (`storage/writes/intents.ts`). The receiver deduplicates by event ID.
 */
import type { Effect } from '#storage/writes/effect.js';
import { postWebhook, type WebhookEnvironment, type WebhookTarget } from './webhook.js';

/** Returns the effect, whose payload is the JSON request body. */
export function webhookEffect(target: WebhookTarget, environment: WebhookEnvironment): Effect {
  return {
    kind: 'webhook',
    // The receiver cannot be queried. It drops duplicates instead.
    lookUp: async () => 'unknown',
    perform: (key, payload, signal) =>
      postWebhook(
        target,
        { eventId: key, contentType: 'application/json', body: payload },
        environment,
        signal,
      ),
  };
}
