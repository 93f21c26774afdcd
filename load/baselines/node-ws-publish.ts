/**
 * Replaces `bare-publish.ts` where uWebSockets.js cannot load: `node:http` and `ws` send one
 * message to all connected clients. Any request returns 200 with the published version.
 *
 *   node node-ws-publish.js --ready-file FILE
 */
import { createServer } from 'node:http';
import { WebSocketServer } from 'ws';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

/** Pads the message to the size of a delta with one kill. */
const PADDING = 'x'.repeat(150);

function serve(readyFile: string): void {
  let version = 0;
  const server = createServer((_request, response) => {
    version += 1;
    const message = Buffer.from(JSON.stringify({ type: 'delta', version, padding: PADDING }));
    for (const client of sockets.clients) client.send(message, { binary: false });
    response.end(JSON.stringify({ version, epoch: '0' }));
  });
  const sockets = new WebSocketServer({ server });
  // Without a listener, an error on one connection is an uncaught exception.
  sockets.on('connection', (client) => client.on('error', () => undefined));
  serveUntilSigterm(server, readyFile);
}

serve(baselineOptions([])['ready-file']);
