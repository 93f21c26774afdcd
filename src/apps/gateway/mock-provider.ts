/** A stand-in for a chat completions API, for the demos. It needs no key and no network. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { delay, systemClock } from '#runtime/time/clock.js';

const SENTENCE = 'This reply comes from a mock provider and costs no real money.'.split(' ');
const BYTES_PER_TOKEN = 4;

export interface MockProvider {
  /** The base URL, including `/v1`. */
  readonly url: string;
  close(): void;
}

interface Request {
  readonly model: string;
  readonly stream?: boolean;
  readonly max_tokens?: number;
}

/** Generates `max_tokens` words, or one sentence. A stream pauses `wordMs` after each word. */
export async function openMockProvider(wordMs: number): Promise<MockProvider> {
  const server = createServer((request, response) => {
    complete(request, response, wordMs).catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    close: () => void server.close().closeAllConnections(),
  };
}

async function complete(request: IncomingMessage, response: ServerResponse, wordMs: number) {
  const { model, stream, max_tokens: limit } = (await json(request)) as Request;
  const headers = { 'content-type': stream ? 'text/event-stream' : 'application/json' };
  if (!request.url?.startsWith('/v1/chat/completions')) {
    const error = { message: 'The mock provider serves only chat completions.' };
    response.writeHead(404, { 'content-type': 'application/json' }).end(JSON.stringify({ error }));
    return;
  }
  const length = Math.min(limit ?? SENTENCE.length, 10_000);
  const words = Array.from({ length }, (_, index) => `${SENTENCE[index % SENTENCE.length]} `);
  const input = Math.ceil(Number(request.headers['content-length']) / BYTES_PER_TOKEN);
  const usage = { prompt_tokens: input, completion_tokens: words.length };
  response.writeHead(200, headers);
  if (!stream) {
    const message = { role: 'assistant', content: words.join('').trim() };
    const choices = [{ index: 0, message, finish_reason: 'stop' }];
    response.end(JSON.stringify({ model, choices, usage }));
    return;
  }
  const send = (chunk: object): boolean => response.write(`data: ${JSON.stringify(chunk)}\n\n`);
  for (const content of words) {
    if (response.destroyed) return;
    send({ choices: [{ index: 0, delta: { content } }] });
    await delay(systemClock, wordMs);
  }
  send({ choices: [{ index: 0, delta: { role: 'assistant' }, finish_reason: 'stop' }] });
  send({ choices: [], usage });
  response.end('data: [DONE]\n\n');
}
