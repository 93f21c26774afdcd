/**
 * Replaces `bare-look-up.ts` where uWebSockets.js cannot load, and takes the same options:
 * `node:http` on one thread hashes the credential and looks it up in a local map.
 *
 *   node node-http-look-up.js --ready-file FILE --devices FILE
 */
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { RequestIds } from '#http/request/request-id.js';
import { digestOf } from '#identity/secrets.js';
import { systemRandom } from '#runtime/random.js';
import type { KnownDevice } from './bare-look-up.js';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const PREFIX = 'Bearer ';

function serve(readyFile: string, known: readonly KnownDevice[]): void {
  const devices = new Map(known.map((device) => [device.digest, device]));
  const requestIds = new RequestIds(systemRandom);
  const server = createServer(({ headers }, response) => {
    const { authorization = '' } = headers;
    const device = authorization.startsWith(PREFIX)
      ? devices.get(digestOf(authorization.slice(PREFIX.length)))
      : undefined;
    if (device === undefined) {
      response.writeHead(401, { 'content-length': 0 }).end();
      return;
    }
    const { id, user } = device;
    const body = `{"device":{"id":"${id}","user":"${user}"}}`;
    response.writeHead(200, {
      'x-halo-device': id,
      'x-halo-user': user,
      'content-type': 'application/json',
      'cache-control': 'no-store',
      'x-request-id': requestIds.for(String(headers['x-request-id'] ?? '')),
      'content-length': Buffer.byteLength(body),
    });
    response.end(body);
  });
  serveUntilSigterm(server, readyFile);
}

const options = baselineOptions(['devices']);
serve(options['ready-file'], JSON.parse(readFileSync(options.devices, 'utf8')) as KnownDevice[]);
