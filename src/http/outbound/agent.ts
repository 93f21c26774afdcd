/** The outbound client in the shape of an `http.Agent`, for WebSocket connections to one origin. */
import { Agent } from 'node:http';
import type { Duplex } from 'node:stream';
import type { OutboundClient } from './client.js';

export function agentWith(client: OutboundClient, url: URL): Agent {
  const createConnection = (_: unknown, done: (error: unknown, socket?: Duplex) => void): void =>
    void client.connect(url).then((socket) => done(null, socket), done);
  const defaultPort = url.protocol === 'https:' ? 443 : 80;
  return Object.assign(new Agent(), { protocol: url.protocol, defaultPort, createConnection });
}
