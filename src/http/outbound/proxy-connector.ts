/** Opens connections through a corporate proxy, with CONNECT. TLS stays end to end. */
import type { Socket } from 'node:net';
import { buildConnector, Client } from 'undici';

/** The same as for a direct connection. */
const CONNECT_MS = 10_000;

export interface ProxySettings {
  readonly url: string;
  /** `user:password`, a secret that changes with its file; null if the proxy needs none. */
  readonly key: string | null;
}

/** The library's own proxy agent merges repeated headers, and cannot change its password. */
export function proxyConnector(proxy: ProxySettings): buildConnector.connector {
  const secure = buildConnector({});
  return (target, done) => {
    const isTls = target.protocol === 'https:';
    const { hostname } = target;
    const host = /^[^[].*:|^:/.test(hostname) ? `[${hostname}]` : hostname;
    tunnel(proxy, `${host}:${target.port || (isTls ? 443 : 80)}`).then(
      (httpSocket) => (isTls ? secure({ ...target, httpSocket }, done) : done(null, httpSocket)),
      (error: Error) => done(error, null),
    );
  };
}

async function tunnel({ url, key }: ProxySettings, authority: string): Promise<Socket> {
  const client = new Client(url, { headersTimeout: CONNECT_MS });
  const headers = {
    host: authority,
    ...(key !== null && { 'proxy-authorization': `Basic ${Buffer.from(key).toString('base64')}` }),
  };
  try {
    const { socket, statusCode } = await client.connect({ path: authority, headers });
    if (statusCode === 200) return socket as Socket;
    socket.on('error', () => undefined).destroy();
    throw failure(`PROXY_${statusCode}`);
  } catch (error) {
    // Prefix the code: an undici pool would take one of its own codes as a reason to reconnect.
    const { code = 'ERROR' } = error as NodeJS.ErrnoException;
    throw code.startsWith('PROXY_') ? error : failure(`PROXY_${code}`);
  } finally {
    void client.destroy();
  }
}

function failure(code: string): Error {
  return Object.assign(new Error(`The proxy did not connect (${code}).`), { code });
}
