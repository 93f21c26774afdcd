/** Upstream of the `gateway-tools` proxies: POST returns a tool result, and GET endless bytes. */
import { createServer } from 'node:http';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const RESULT = '{"jsonrpc":"2.0","id":1,"result":{"content":[{"type":"text","text":"healthy"}]}}';
const CHUNK = Buffer.alloc(1024 * 1024);

const server = createServer((request, response) => {
  if (request.method === 'GET') {
    const send = (): void => void response.write(CHUNK);
    response.on('drain', send);
    send();
    return;
  }
  request.resume().on('end', () => {
    response.setHeader('content-type', 'application/json').end(RESULT);
  });
});
serveUntilSigterm(server, baselineOptions([])['ready-file']);
