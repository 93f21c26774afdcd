/** The provider behind every proxy of the `gateway` profile. It is not measured itself. */
import { createServer, type ServerResponse } from 'node:http';
import { bodyFor, eventsFor } from '../../test/fixtures/gateway/replies.js';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const STREAM_EVENTS = 100;
/** 200 tokens a second. Each event is a packet of its own, as from a real model. */
const EVENT_MS = 5;
const BODY = JSON.stringify(bodyFor(''));
const words = Array.from({ length: STREAM_EVENTS - eventsFor('', []).length }, () => ' word');
const EVENTS = eventsFor('', words);

/** The number of events sent so far on each streamed response. */
const streams = new Map<ServerResponse, number>();
setInterval(() => {
  for (const [response, sent] of streams) {
    streams.set(response, sent + 1);
    if (sent + 1 < EVENTS.length) response.write(EVENTS[sent]);
    else if (streams.delete(response)) response.end(EVENTS[sent]);
  }
}, EVENT_MS);

const server = createServer((request, response) => {
  request.resume().on('end', () => {
    if (request.headers.accept === 'text/event-stream') {
      streams.set(response.writeHead(200, { 'content-type': 'text/event-stream' }), 0);
    } else {
      response.setHeader('content-type', 'application/json').end(BODY);
    }
  });
});
serveUntilSigterm(server, baselineOptions([])['ready-file']);
