/** Requests over TLS inside a proxy's tunnel. A client runs in a thread, so that it can stall. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Worker } from 'node:worker_threads';
import t from 'tap';
import { CompanyNetwork } from '../../fixtures/http/company-network.js';
import { until } from '../../fixtures/http/http-front.js';

/** More than the buffers of the streams in between, so that the tunnel closes before the end. */
const FILLER = 'x'.repeat(500_000);

const CLIENTS = {
  'the outbound client': `
    const { OutboundClient } = await import('${import.meta.resolve('#http/outbound/client.js')}');
    const { json } = await import('node:stream/consumers');
    const client = new OutboundClient({
      ca: [ca],
      proxy: { url: proxy, exceptions: [], key: async () => null },
    });
    const signal = new AbortController().signal;
    return json(await client.send({ url: new URL(url), method: 'GET', signal }));`,
  halod: `
    const { ServerClient } = await import('${import.meta.resolve('#apps/halod/server-client.js')}');
    const { systemHost } = await import('${import.meta.resolve('#apps/halod/host.js')}');
    const { patientClock } = await import('${import.meta.resolve('#test/fixtures/patience.js')}');
    const host = { ...systemHost, clock: patientClock() };
    const client = new ServerClient({ url, ca, environment: { HTTPS_PROXY: proxy } }, host);
    return client.call({ method: 'GET', url: '/' });`,
};

/** Stalls after each request is created, which is before Node inspects the request's socket. */
const threadOf = (client: string): string => `
  const { parentPort, workerData: { url, ca, proxy } } = require('node:worker_threads');
  require('node:diagnostics_channel').subscribe('http.client.request.created', () =>
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300));
  parentPort.on('message', () => undefined);
  (async () => { ${client} })().then((body) => parentPort.postMessage(body));`;

for (const [name, client] of Object.entries(CLIENTS)) {
  t.test(`${name} gets its response if the server’s handshake arrives at once`, async (t) => {
    const network = await CompanyNetwork.start(t);
    const site = createServer((_, response) => {
      response.writeHead(200, { 'content-type': 'application/json' });
      response.end(JSON.stringify({ filler: FILLER }));
    });
    await once(site.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => void site.close());
    const url = await network.add('site.corp.test', (site.address() as AddressInfo).port);
    const workerData = { url, ca: network.authority.certificate, proxy: network.proxyUrl };
    const thread = new Worker(threadOf(client), { eval: true, workerData });
    t.teardown(() => thread.terminate());
    const [body] = await once(thread, 'message');
    t.ok(body.filler === FILLER, 'the body is complete');
    await until(() => network.openConnections === 0);
  });
}
