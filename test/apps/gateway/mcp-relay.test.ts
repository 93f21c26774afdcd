import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { KeyMask } from '#apps/gateway/http/key-mask.js';
import { LIMITS } from '#apps/gateway/limits.js';
import { McpRelay, type McpRelayParts } from '#apps/gateway/mcp/mcp-relay.js';
import { call } from '../../fixtures/http/http-client.js';

const EVENT = 'event: message\ndata: {"jsonrpc":"2.0","id":1,"result":{}}\n\n';

t.test('an MCP event stream that arrives whole in one read keeps its event', async (t) => {
  const server = createServer((_, response) => {
    const parts = { response, pass: {}, mask: new KeyMask(), limits: LIMITS, onEnd: () => {} };
    const relay = new McpRelay(parts as unknown as McpRelayParts);
    const headers = ['content-type', 'text/event-stream'].map((text) => Buffer.from(text));
    relay.onHeaders(200, headers, () => undefined);
    relay.onData(Buffer.from(EVENT));
    relay.onComplete();
  }).listen(0, '127.0.0.1');
  t.teardown(() => server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  t.equal((await call(`http://127.0.0.1:${port}`, 'POST', '/mcp/tools')).text, EVENT);
});
