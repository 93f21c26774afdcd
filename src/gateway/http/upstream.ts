/** A server that the gateway forwards to, with its connections and its key. */
import type { IncomingMessage } from 'node:http';
import { type Dispatcher, Pool } from 'undici';
import { requestHeaders } from './headers.js';
import { KeyMask } from './key-mask.js';

export interface UpstreamSettings {
  /** May have a path and a query. */
  readonly url: string;
  /** A secret, which changes with its file; null if the server needs none. */
  readonly key: string | null;
  /** Lowercase. `authorization` carries the key as a bearer token. */
  readonly keyHeader: string;
}

interface Forwarded {
  readonly path: string;
  readonly body: Buffer | null;
  readonly credential: string;
  /** A header that is sent with this value instead of the client's. */
  readonly replaced?: readonly [name: string, value: string] | undefined;
}

/** Follows no redirect and repeats no request. */
export class Upstream {
  private masked = { key: null as string | null, mask: new KeyMask(null) };
  private readonly pool: Pool;
  private readonly path: string;
  private readonly query: URLSearchParams;
  private readonly search: string;

  constructor(private readonly settings: UpstreamSettings) {
    const url = new URL(settings.url);
    // Admission ends silent calls; the library's own timeouts would do so after five minutes.
    this.pool = new Pool(url.origin, { headersTimeout: 0, bodyTimeout: 0 });
    this.path = url.pathname.replace(/\/+$/, '');
    this.query = url.searchParams;
    this.search = url.search;
  }

  /** Hides the current key. Read it in the same event-loop iteration as the call to `forward`. */
  get mask(): KeyMask {
    const { key } = this.settings;
    if (key !== this.masked.key) this.masked = { key, mask: new KeyMask(key) };
    return this.masked.mask;
  }

  /** Sends the body below the upstream URL, with the client's method, query and headers. */
  forward(
    request: IncomingMessage,
    { path, body, credential, replaced }: Forwarded,
    handlers: Dispatcher.DispatchHandlers,
  ): void {
    const { key, keyHeader } = this.settings;
    const headers = requestHeaders(request, credential, keyHeader);
    if (replaced !== undefined) {
      const at = headers.findIndex((name, index) => index % 2 === 0 && name === replaced[0]);
      headers.splice(at < 0 ? headers.length : at, 2, ...replaced);
    }
    // The server must parse the body as the gateway did, whatever the client declared.
    if (body !== null) headers.push('content-type', 'application/json');
    if (key !== null)
      headers.push(keyHeader, keyHeader === 'authorization' ? `Bearer ${key}` : key);
    const method = request.method as Dispatcher.HttpMethod;
    const target = `${this.path}${path}` || '/';
    const search = this.searchFor(request.url ?? '', credential);
    this.pool.dispatch({ method, path: target + search, headers, body }, handlers);
  }

  close(): Promise<void> {
    return this.pool.destroy();
  }

  /** The client cannot override a parameter of the configured URL. */
  private searchFor(url: string, credential: string): string {
    const start = url.indexOf('?');
    if (start < 0) return this.search;
    const passes = (pair: string): boolean => {
      const [name = '', value = ''] = [...new URLSearchParams(pair)][0] ?? [];
      return !this.query.has(name) && !`${name}=${value}`.includes(credential);
    };
    const given = url.slice(start + 1).split('&');
    const pairs = [this.search.slice(1), ...given.filter(passes)].filter((pair) => pair !== '');
    return pairs.length === 0 ? '' : `?${pairs.join('&')}`;
  }
}
