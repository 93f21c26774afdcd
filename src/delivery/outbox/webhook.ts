/** The `webhook` setting of a policy file, and the outbox destination that posts to it. */
import { isAbsolute } from 'node:path';
import { defaulted, type Infer, object, optional } from 'superstruct';
import { readWebhookSecret } from '#command-line/files/webhook-secret.js';
import type { OutboundClient } from '#http/outbound/client.js';
import { withTermTimeout } from '#runtime/leases/term-waiting.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { flag, text } from '#runtime/yaml/yaml-values.js';
import { type Effect, EffectRegistry } from '#storage/writes/effect.js';
import { type Intent, performFenced } from '#storage/writes/intents.js';
import { isWebhookAddress, webhookAddressExpected } from '../webhook-address.js';
import { webhookEffect } from '../webhook-effect.js';
import type { Destination, Job, OutboxEnvironment } from './outbox.js';

const ATTEMPT_MAX_MS = 15_000;
/** Some webhook URLs have hundreds of characters. */
const TEXT_LENGTH_MAX = 4_096;

/** Secrets are in files on each server, outside the policy directory. */
export const webhook = object({
  url: text(TEXT_LENGTH_MAX),
  /** Must be absolute, as must `previousSecretFile`. */
  secretFile: text(TEXT_LENGTH_MAX),
  /** Adds a second signature during a secret rotation. */
  previousSecretFile: optional(text(TEXT_LENGTH_MAX)),
  /** Allows private-network addresses and plain HTTP. */
  allowPrivate: defaulted(flag, false),
});
export type WebhookSettings = Infer<typeof webhook>;

export function checkWebhook(yaml: YamlReader, settings: WebhookSettings): void {
  const { url, allowPrivate } = settings;
  if (!isWebhookAddress(url, allowPrivate)) {
    yaml.atPath(['webhook', 'url'], `must be ${webhookAddressExpected(allowPrivate)}`);
  }
  for (const field of ['secretFile', 'previousSecretFile'] as const) {
    const file = settings[field];
    if (file === undefined || isAbsolute(file)) continue;
    yaml.atPath(['webhook', field], 'must be an absolute path that is the same on every server');
  }
}

export interface WebhookDeliveryEnvironment extends OutboxEnvironment {
  readonly outbound: OutboundClient;
}

/** An event whose `payload` is the JSON body, and whose `key` is its `x-halo-event-id`. */
export type WebhookJob = Job & Omit<Intent, 'kind'>;

/**
 * Returns the destination. `settings` is read for each attempt, so a change applies immediately.
 */
export function webhookDestination(
  environment: WebhookDeliveryEnvironment,
  queue: Pick<Destination<WebhookJob>, 'name' | 'kind' | 'jobOf'>,
  settings: () => WebhookSettings | undefined,
): Destination<WebhookJob> {
  return {
    ...queue,
    isConfigured: () => settings() !== undefined,
    deliver: async (job, term) => {
      const target = settings();
      const effects = new EffectRegistry(target ? [effectOf(target, environment)] : []);
      await performFenced({ store: environment.store, effects }, term, { ...job, kind: 'webhook' });
      return [];
    },
  };
}

function effectOf(
  settings: WebhookSettings,
  { clock, outbound }: WebhookDeliveryEnvironment,
): Effect {
  const { url, allowPrivate, secretFile, previousSecretFile } = settings;
  const send = async (key: string, payload: string, signal: AbortSignal): Promise<void> => {
    const secret = await readWebhookSecret(secretFile);
    const previousSecret =
      previousSecretFile === undefined ? null : await readWebhookSecret(previousSecretFile);
    const target = { url, allowPrivate, secret, previousSecret };
    await webhookEffect(target, { clock, outbound }).perform(key, payload, signal);
  };
  return {
    kind: 'webhook',
    lookUp: async () => 'unknown',
    perform: (key, payload, signal) => {
      const stop = new AbortController();
      const work = send(key, payload, stop.signal);
      return withTermTimeout(work, { clock, maxMs: ATTEMPT_MAX_MS, signal, stop });
    },
  };
}
