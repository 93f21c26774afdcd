/** A webhook as an effect. The receiver deduplicates by event ID. */
import type { Effect } from '#storage/writes/effect.js';
import { postWebhook, type WebhookEnvironment, type WebhookTarget } from './webhook.js';

/** The payload is the JSON request body. */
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
