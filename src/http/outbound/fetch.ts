/** The outbound client in the shape of `fetch`, for callers that need a `Response`. */
import type { IncomingMessage } from 'node:http';
import { pipeline, type Readable } from 'node:stream';
import { createBrotliDecompress, createUnzip } from 'node:zlib';
import type { OutboundClient } from './client.js';
import { ABORTED, codeOf, OutboundError } from './outbound-error.js';

/** The statuses with which `Response` rejects a body. */
const BODILESS_STATUSES = [204, 205, 304];

export interface FetchOptions {
  readonly method?: string | undefined;
  readonly headers?: Headers | Readonly<Record<string, string>> | undefined;
  /** Text or `URLSearchParams`. The caller sets the content type. */
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

/** A `fetch` that follows no redirect. It and the response's body reject with `OutboundError`. */
export type Fetch = (url: string, options: FetchOptions) => Promise<Response>;

export function fetchWith(client: OutboundClient): Fetch {
  return async (url, { method = 'GET', headers, body, signal = new AbortController().signal }) => {
    const given = Object.fromEntries(new Headers(headers));
    const response = await client.send({
      url: new URL(url),
      method,
      headers: { accept: '*/*', 'accept-encoding': 'gzip', ...given },
      body: body === undefined || body === null ? undefined : String(body),
      signal,
    });
    const { statusCode: status = 0 } = response;
    const isValid = status >= 200 && status < 600;
    const hasBody = isValid && !BODILESS_STATUSES.includes(status);
    if (!hasBody) response.destroy();
    if (!isValid) throw new OutboundError('INVALID_STATUS');
    const stream = hasBody ? streamOf(decoded(response), signal) : null;
    return new Response(stream, { status, headers: headersOf(response) });
  };
}

function headersOf({ headersDistinct }: IncomingMessage): [string, string][] {
  return Object.entries(headersDistinct).flatMap(([name, values = []]) =>
    values.map((value): [string, string] => [name, value]),
  );
}

/**
 * Decompresses a body. Object stores send a file in the encoding that it was stored in, whatever
 * was requested.
 */
function decoded(response: IncomingMessage): Readable {
  const encoding = response.headers['content-encoding']?.toLowerCase() ?? '';
  if (!/^(x-gzip|gzip|deflate|br)$/.test(encoding)) return response;
  const decoder = encoding === 'br' ? createBrotliDecompress() : createUnzip();
  // An error reaches the reader through the decoder.
  return pipeline(response, decoder, () => undefined);
}

/** Converts a body to a web stream, whose errors are `OutboundError`s. */
function streamOf(source: Readable, signal: AbortSignal): ReadableStream<Uint8Array> {
  const chunks = source[Symbol.asyncIterator]();
  return new ReadableStream({
    pull: async (controller) => {
      const { done, value } = await chunks.next().catch((error: unknown) => {
        throw new OutboundError(signal.aborted ? ABORTED : codeOf(error));
      });
      if (done) controller.close();
      else controller.enqueue(value as Buffer);
    },
    cancel: () => void source.destroy(),
  });
}
