/** Minimal model proxy, built on the gateway's libraries. It parses and checks nothing. */
import { createServer } from 'node:http';
import { Pool } from 'undici';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const options = baselineOptions(['provider']);
const pool = new Pool(options.provider);

const server = createServer((request, response) => {
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.on('end', () => {
    const { host, connection, ...headers } = request.headers;
    pool.dispatch(
      { method: 'POST', path: request.url ?? '/', headers, body: Buffer.concat(chunks) },
      {
        onConnect: () => undefined,
        onHeaders: (status, raw) => Boolean(response.writeHead(status, raw.map(String))),
        onData: (chunk) => response.write(chunk) || true,
        onComplete: () => void response.end(),
        onError: () => void response.destroy(),
      },
    );
  });
});
serveUntilSigterm(server, options['ready-file']);
