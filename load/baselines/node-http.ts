/**
 * Replaces `bare-uws.ts` where uWebSockets.js cannot load, and takes the same options: bare
 * `node:http` on one thread returns a constant response with the same body and headers as Halos.
 *
 *   node node-http.js --ready-file FILE --answer FILE
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { ConstantResponse } from './bare-uws.js';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

function serve(readyFile: string, { headers, body }: ConstantResponse): void {
  const allHeaders = [...headers.flat(), 'content-length', String(Buffer.byteLength(body))];
  const server = createServer((_request, response) => {
    response.writeHead(200, allHeaders).end(body);
  });
  serveUntilSigterm(server, readyFile);
}

const options = baselineOptions(['answer']);
serve(options['ready-file'], JSON.parse(readFileSync(options.answer, 'utf8')) as ConstantResponse);
