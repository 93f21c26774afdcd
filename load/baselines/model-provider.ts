/** The provider behind every proxy of the gateway profiles. It is not measured itself. */
import { createServer, type ServerResponse } from 'node:http';
import { bodyFor, eventsFor } from '#test/fixtures/gateway/replies.js';
import { baselineOptions, serveUntilSigterm } from './baseline-process.js';

const STREAM_EVENTS = 100;
/** 200 tokens a second. Each event is a packet of its own, as from a real model. */
const EVENT_MS = 5;
const BODY = JSON.stringify(bodyFor(''));
const CHAT_EVENTS = streamOf('/chat/completions');
const MESSAGE_EVENTS = streamOf('/messages');

function streamOf(path: string): string[] {
  const length = STREAM_EVENTS - eventsFor(path, []).length;
  const words = Array.from({ length }, () => ' word');
  return eventsFor(path, words);
}

/** The events that each streamed response has yet to send. */
const streams = new Map<ServerResponse, string[]>();

function sendNext(response: ServerResponse, events: string[]): void {
  const event = events.shift();
  if (events.length > 0) response.write(event);
  else if (streams.delete(response)) response.end(event);
}

setInterval(() => {
  for (const [response, events] of streams) sendNext(response, events);
}, EVENT_MS);

/** Whether all events after the first follow at once. `PUT /hurried/true` sets it. */
let isHurried = false;

const server = createServer((request, response) => {
  if (request.method === 'PUT') {
    isHurried = request.url === '/hurried/true';
    response.end();
    return;
  }
  request.resume().on('end', () => {
    const isMessages = request.url?.includes('/messages');
    if (!isMessages && request.headers.accept !== 'text/event-stream') {
      response.setHeader('content-type', 'application/json').end(BODY);
      return;
    }
    const events = [...(isMessages ? MESSAGE_EVENTS : CHAT_EVENTS)];
    streams.set(response.writeHead(200, { 'content-type': 'text/event-stream' }), events);
    sendNext(response, events);
    if (isHurried) setImmediate(sendNext, response, [events.splice(0).join('')]);
  });
});
serveUntilSigterm(server, baselineOptions([])['ready-file']);
