/**
 * A mock OpenAI-compatible provider on loopback, for the demo and tests. It returns a fixed text,
 * with a length and delay determined by the model name.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { type Clock, delay } from '#runtime/time/clock.js';

export interface MockModel {
  readonly name: string;
  readonly latencyMs: number;
  readonly words: number;
}

export interface MockProvider {
  /** The value for a candidate's `url`. */
  readonly url: string;
  close(): Promise<void>;
}

const RESPONSE_TEXT =
  'A lease ends by itself when its holder stops renewing it, so that another replica can take ' +
  'over without asking anybody; a fencing token then keeps the old holder from writing late.';
/** A rough average for English text. */
const CHARACTERS_PER_TOKEN = 4;

export async function openMockProvider(
  models: readonly MockModel[],
  clock: Clock,
): Promise<MockProvider> {
  const server = createServer((request, response) => {
    respond(models, clock, request, response).catch(() => response.destroy());
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}/v1`, close: () => closed(server) };
}

async function respond(
  models: readonly MockModel[],
  clock: Clock,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const body = (await json(request)) as Readonly<Record<string, unknown>>;
  const model = models.find(({ name }) => name === body['model']);
  if (request.url !== '/v1/chat/completions' || model === undefined) {
    response.writeHead(404, { 'content-type': 'application/json' });
    response.end('{"error":{"message":"no such model"}}');
    return;
  }
  await delay(clock, model.latencyMs);
  const text = RESPONSE_TEXT.split(' ').slice(0, model.words).join(' ');
  const usage = {
    prompt_tokens: Math.ceil(JSON.stringify(body['messages']).length / CHARACTERS_PER_TOKEN),
    completion_tokens: Math.ceil(text.length / CHARACTERS_PER_TOKEN),
  };
  if (body['stream'] !== true) {
    const message = { role: 'assistant', content: text };
    response.writeHead(200, { 'content-type': 'application/json' });
    response.end(JSON.stringify({ choices: [{ message, finish_reason: 'stop' }], usage }));
    return;
  }
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  for (const word of text.split(/(?= )/)) {
    response.write(event({ choices: [{ delta: { content: word } }] }));
  }
  response.write(event({ choices: [{ delta: {}, finish_reason: 'stop' }] }));
  response.end(`${event({ choices: [], usage })}data: [DONE]\n\n`);
}

function event(value: unknown): string {
  return `data: ${JSON.stringify(value)}\n\n`;
}

function closed(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}
