/**
 * Posts a signed webhook request to a resolved and validated address, without following redirects.
 * The caller sets the timeout with an abort signal.
 */
import { createHmac } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { CodedError } from '../runtime/failure.js';
import type { Clock } from '../runtime/time/clock.js';
import { retryAfterMs } from '../runtime/time/retry-after.js';
import type { HostLookup } from './host-lookup.js';
import { sendPinned } from './pinned-request.js';

/** The same for every delivery attempt of an event. */
const EVENT_ID_HEADER = 'x-halo-event-id';
/** Seconds since the Unix epoch. The signature covers it. */
const TIMESTAMP_HEADER = 'x-halo-timestamp';
/** `v1=` and hex digits. During secret rotation there are two, separated by a comma. */
const SIGNATURE_HEADER = 'x-halo-signature';

export interface WebhookTarget {
  /** `https:`, or `http:` where private addresses are allowed. */
  readonly url: string;
  /** Null sends no signature. */
  readonly secret: string | null;
  /** Adds a second signature while receivers switch to the new secret. */
  readonly previousSecret: string | null;
  readonly allowPrivate: boolean;
}

export interface WebhookMessage {
  readonly eventId: string;
  readonly contentType: string;
  readonly body: string;
}

export interface WebhookEnvironment {
  readonly clock: Clock;
  readonly hosts: HostLookup;
}

const MS_PER_SECOND = 1_000;
/** Caps an implausible `Retry-After`. Callers also apply their own limit. */
const RETRY_AFTER_MAX_SECONDS = 86_400;

/**
 * Resolves on a 2xx response. Rejects with a `CodedError` of `HostLookup`, `webhook_unreachable`
 * (no response) or `webhook_refused` (any other status, including a redirect).
 */
export async function postWebhook(
  target: WebhookTarget,
  message: WebhookMessage,
  { clock, hosts }: WebhookEnvironment,
  signal: AbortSignal,
): Promise<void> {
  const url = new URL(target.url);
  const addresses = await hosts.find(url.hostname, target.allowPrivate);
  const timestamp = String(Math.floor(clock.wallMs() / MS_PER_SECOND));
  const body = Buffer.from(message.body);
  const headers = {
    host: url.host,
    'content-type': message.contentType,
    'content-length': String(body.length),
    'user-agent': 'halos',
    [EVENT_ID_HEADER]: message.eventId,
    [TIMESTAMP_HEADER]: timestamp,
    ...(target.secret !== null && { [SIGNATURE_HEADER]: signatures(target, timestamp, body) }),
  };
  const options = { method: 'POST', headers, signal };
  const response = await sendPinned(url, addresses, options, body).catch((cause: unknown) => {
    const code = (cause as { code?: unknown } | undefined)?.code;
    const why = typeof code === 'string' ? ` (${code})` : '';
    throw new CodedError('webhook_unreachable', `the webhook is unreachable${why}`, { cause });
  });
  // Only the status and headers matter, so the body is not read.
  response.destroy();
  checkStatus(response, clock.wallMs());
}

/** The value of `SIGNATURE_HEADER`: HMAC-SHA256 of `<timestamp>.<body>`. */
function signatures(
  { secret, previousSecret }: WebhookTarget,
  timestamp: string,
  body: Buffer,
): string {
  const sign = (key: string): string =>
    `v1=${createHmac('sha256', key).update(`${timestamp}.`).update(body).digest('hex')}`;
  return [secret, previousSecret].flatMap((key) => (key === null ? [] : sign(key))).join();
}

function checkStatus({ statusCode = 0, headers }: IncomingMessage, wallMs: number): void {
  if (statusCode >= 200 && statusCode < 300) return;
  const requestedSeconds = Math.ceil(
    (retryAfterMs(headers['retry-after'], wallMs) ?? 0) / MS_PER_SECOND,
  );
  const retryAfterSeconds = Math.min(requestedSeconds, RETRY_AFTER_MAX_SECONDS);
  throw new CodedError(
    'webhook_refused',
    `the webhook returned status ${statusCode}`,
    retryAfterSeconds > 0 ? { retryAfterSeconds } : {},
  );
}
