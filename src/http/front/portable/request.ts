import type { IncomingMessage } from 'node:http';
import type { HttpRequest } from '../front-library.js';

/**
 * Adapts a request of Node's `http`. Unlike a native request, it stays readable after its handler,
 * but callers must not rely on that.
 */
export class PortableRequest implements HttpRequest {
  private readonly url: string;
  private readonly query: string;

  constructor(private readonly message: IncomingMessage) {
    // Proxies may send an absolute URL (RFC 9112 §3.2.2).
    const target = (message.url ?? '').replace(/^https?:\/\/[^/?]*/i, '');
    const at = target.indexOf('?');
    this.url = at === -1 ? target || '/' : target.slice(0, at) || '/';
    this.query = at === -1 ? '' : target.slice(at + 1);
  }

  getMethod(): string {
    return (this.message.method ?? '').toLowerCase();
  }

  getUrl(): string {
    return this.url;
  }

  getQuery(): string {
    return this.query;
  }

  getHeader(lowerCaseName: string): string {
    const value = this.message.headers[lowerCaseName];
    return Array.isArray(value) ? (value[0] ?? '') : (value ?? '');
  }

  forEach(each: (name: string, value: string) => void): void {
    const { rawHeaders } = this.message;
    for (let at = 0; at + 1 < rawHeaders.length; at += 2) {
      each((rawHeaders[at] ?? '').toLowerCase(), rawHeaders[at + 1] ?? '');
    }
  }
}
