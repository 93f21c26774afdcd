/** A provider that prefers HTTP/2, as the real ones do, is called over HTTP/1.1. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createSecureServer } from 'node:http2';
import { type AddressInfo, connect, type Server } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import t, { type Test } from 'tap';
import { Upstream } from '#apps/gateway/http/upstream.js';
import { selfSigned } from '../../fixtures/http/certificate.js';

const HOST = '127.0.0.1';

async function listen(t: Test, server: Server): Promise<number> {
  await once(server.listen(0, HOST), 'listening');
  t.teardown(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Returns the port of a provider that responds with the HTTP version of the request. */
function startProvider(t: Test): Promise<number> {
  const { certificate: cert, key } = selfSigned(HOST);
  const trusted = getCACertificates('default');
  setDefaultCACertificates([cert]);
  t.teardown(() => setDefaultCACertificates(trusted));
  const provider = createSecureServer({ cert, key, allowHTTP1: true }, (request, response) => {
    response.writeHead(200, { 'content-type': 'text/plain' }).end(request.httpVersion);
  });
  return listen(t, provider);
}

async function startProxy(t: Test, providerPort: number) {
  const proxy = createServer().on('connect', (_, client) => {
    const provider = connect(providerPort, HOST).on('error', () => client.destroy());
    client.on('error', () => provider.destroy()).write('HTTP/1.1 200 OK\r\n\r\n');
    client.pipe(provider).pipe(client);
  });
  return { url: `http://${HOST}:${await listen(t, proxy)}`, key: null };
}

for (const route of ['directly', 'through a proxy']) {
  t.test(`a response that arrives ${route} keeps its headers`, async (t) => {
    const port = await startProvider(t);
    const proxy = route === 'directly' ? undefined : await startProxy(t, port);
    const url = `https://${HOST}:${port}`;
    const upstream = new Upstream({ url, key: null, keyHeader: 'authorization', proxy });
    t.teardown(() => upstream.close());
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const received = { firstHeader: [] as string[], body: '' };
    upstream.forward(
      { method: 'GET', url: '/', headers: {}, rawHeaders: [] },
      { path: '/', body: null, credential: 'unused' },
      {
        onHeaders(_, raw) {
          received.firstHeader = [`${raw[0]}`, `${raw[1]}`];
          return true;
        },
        onData(chunk) {
          received.body += chunk;
          return true;
        },
        onComplete: resolve,
        onError: reject,
      },
    );
    await promise;
    t.strictSame(received, { firstHeader: ['content-type', 'text/plain'], body: '1.1' });
  });
}
