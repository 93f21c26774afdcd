/**
 * The request headers that the server reads. Code cannot read any other, because the bundled
 * proxies pass only the headers that they list. After you add a name,
 * `test/deploy/proxy-headers.test.ts` fails until you have decided what each proxy does with it.
 */
export const REQUEST_HEADERS = [
  'accept',
  'accept-encoding',
  'authorization',
  'connection',
  'content-encoding',
  'content-length',
  'content-type',
  'cookie',
  'expect',
  'forwarded',
  'halo-process',
  'host',
  'idempotency-key',
  'if-none-match',
  'origin',
  'referer',
  'sec-fetch-mode',
  'sec-fetch-site',
  'sec-websocket-key',
  'sec-websocket-protocol',
  'sec-websocket-version',
  'traceparent',
  'transfer-encoding',
  'upgrade',
  'user-agent',
  'x-forwarded-for',
  'x-forwarded-host',
  'x-forwarded-method',
  'x-forwarded-proto',
  'x-forwarded-uri',
  'x-halo-client',
  'x-model-base-url',
  'x-original-uri',
  'x-original-url',
  'x-request-id',
] as const;

export type RequestHeader = (typeof REQUEST_HEADERS)[number];
