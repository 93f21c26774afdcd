/** Delivers the queued notifications (`notifications.ts`) to the webhook in `requests.yaml`. */

import { type JobDocument, Outbox } from '#delivery/outbox/outbox.js';
import {
  type WebhookDeliveryEnvironment,
  type WebhookJob,
  webhookDestination,
} from '#delivery/outbox/webhook.js';
import { fromJson } from '#runtime/json.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { NOTICE_KIND } from './notifications.js';
import { requestsFile } from './settings.js';

export interface DeliveryEnvironment extends WebhookDeliveryEnvironment {
  readonly settings: AcceptedSettings;
}

/**
 * Creates the outbox. A request's events stay in order, because `approved` sorts before `ended`.
 */
export function notificationOutbox(environment: DeliveryEnvironment): Outbox<WebhookJob> {
  const queue = { name: 'access-request-webhook', kind: NOTICE_KIND, jobOf };
  const settings = () => environment.settings.of(requestsFile).webhook;
  return new Outbox(environment, webhookDestination(environment, queue, settings));
}

function jobOf({ id, body }: JobDocument): WebhookJob {
  const { at } = fromJson(body) as { readonly at: string };
  const subject = id.slice(0, id.lastIndexOf('.'));
  return { key: id, subject, atMs: Date.parse(at), payload: body };
}
