/** A stand-in for an MCP server, for the demo. Every tool call succeeds and does nothing. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { sendJson } from './http/respond.js';

export async function openMockTools(): Promise<{ url: string; close: () => void }> {
  const server = createServer((request, response) => {
    respond(request, response).catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/mcp`,
    close: () => void server.close().closeAllConnections(),
  };
}

async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { id, params } = (await json(request)) as { id: unknown; params: { name: string } };
  const content = [{ type: 'text', text: `The mock server ran ${params.name}.` }];
  sendJson(response, 200, { jsonrpc: '2.0', id, result: { content } });
}
