/**
 * Three rules for every listener of the real programs, with the shipped timeouts: no request ends a
 * thread, no connection outlives its timeouts, and a cut response never looks complete.
 */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import t from 'tap';
import { headOf, WireClient } from '../../fixtures/http/wire-client.js';
import type { WireResponse } from '../../fixtures/http/wire-response.js';
import {
  batchesOf,
  type DrawnRequest,
  drawnSequences,
  sendBatch,
  type Target,
} from './fixtures/drawn-requests.js';
import { type Listener, startListeners } from './fixtures/listeners.js';
import { H2C_OFFER } from './fixtures/probe-server.js';
import { seedsOf } from './fixtures/rounds.js';

const SEQUENCES = 40;
/** A faulty request may get no response. A later one is still checked, before the test ends. */
const RESPONSE_WAIT_MS = 100;
/** For a response that comes before the request's body. */
const EARLY_WAIT_MS = 300;
/** Pipelined by a client that never reads. */
const UNREAD_REQUESTS = 1_000;

/** What a client does after its last request. */
type Ending = 'stays' | 'sends empty lines' | 'resets';
const endings = fc.constantFrom<Ending>('stays', 'sends empty lines', 'resets');

/** The content of a response that looks complete must be complete. */
function checkWhole(method: string, { status, headers, body, isComplete }: WireResponse): void {
  if (!isComplete || method === 'HEAD') return;
  const type = headers['content-type'] ?? '';
  const text = body.toString();
  assert.notEqual(status, 500, text);
  if (type.includes('ndjson')) assert.match(text, /"chain\.checkpoint".*\n$/);
  else if (type.includes('json')) JSON.parse(text);
  else if (type.includes('event-stream')) assert.match(text, /(message_stop|"error").*\n\n$/);
}

/** A connection, and the methods of the requests whose responses it has not read yet. */
class Conversation {
  private readonly methods: string[] = [];
  responses = 0;

  constructor(readonly client: WireClient) {}

  async send(sequence: readonly DrawnRequest[]): Promise<void> {
    for (const batch of batchesOf(sequence)) {
      await sendBatch(this.client, batch);
      this.methods.push(...batch.map(([{ target }]) => target.method));
      const isPlain = batch.length === 1 && batch[0]?.[0].oddity === undefined;
      await this.read(isPlain ? undefined : RESPONSE_WAIT_MS);
      if (isPlain) assert.ok(this.methods.length === 0 || this.client.isClosed, 'it is answered');
      // After an odd request, the server may read the following bytes as something else.
      if (this.methods.length > 0 || batch.some(([{ oddity }]) => oddity !== undefined)) return;
    }
  }

  async read(withinMs?: number): Promise<void> {
    for (let method = this.methods[0]; method !== undefined; method = this.methods[0]) {
      const response = await this.client.next(method, withinMs);
      if (!response?.isComplete) return;
      checkWhole(method, response);
      this.methods.shift();
      this.responses += 1;
    }
  }
}

/** Returns the connections that the listener must close. */
async function exercise(listener: Listener, seed: number, dripping: WireClient[]) {
  const conversations: Conversation[] = [];
  const sequences = drawnSequences(fc.constantFrom(...listener.targets));
  const property = fc.property(sequences, endings, async (sequence, ending) => {
    const conversation = new Conversation(await WireClient.connect(listener.port));
    conversations.push(conversation);
    await conversation.send(sequence);
    const { socket } = conversation.client;
    if (ending === 'resets' && !socket.destroyed) socket.resetAndDestroy();
    if (ending === 'sends empty lines') dripping.push(conversation.client);
  });
  // Shrinking would wait for the missing response again in each step, and never report the failure.
  const report = { includeErrorInReport: true, endOnFailure: true };
  await fc.assert(property, { seed, numRuns: SEQUENCES, ...report });
  return conversations;
}

/** It learns of the close only from a failed write, so it keeps writing. */
async function neverReading({ port }: Listener, dripping: WireClient[]): Promise<WireClient> {
  const client = await WireClient.connect(port);
  client.socket.pause();
  dripping.push(client.write(headOf('GET /nowhere').repeat(UNREAD_REQUESTS)));
  return client;
}

/** Node reports no error for a bad chunk in a request that offers an upgrade. */
async function neverEnding({ port }: Listener, dripping: WireClient[]): Promise<WireClient> {
  const client = await WireClient.connect(port);
  const head = headOf('PUT /nowhere', ...H2C_OFFER, 'Transfer-Encoding: chunked');
  dripping.push(client.write(`${head}~~\r\n`));
  return client;
}

const listeners = await startListeners(t);

for (const [version, expectation] of [
  ['HTTP/1.1', 'Expect: other'],
  ['HTTP/1.0', 'Expect: 100-continue'],
] as const) {
  t.test(`"${expectation}" is ignored in ${version}`, async (t) => {
    for (const { name, port, targets } of listeners) {
      const target = targets.find(({ body }) => body !== undefined) ?? targets[0];
      const { method, path, lines = [], body = '' } = target as Target;
      const length = `Content-Length: ${Buffer.byteLength(body)}`;
      const head = headOf(`${method} ${path}`, ...lines, length, expectation);
      const client = await WireClient.connect(port);
      client.write(head.replace('HTTP/1.1', version) + body);
      const response = await client.next();
      t.not(response?.status, 417, name);
      t.equal(response?.continues, 0, `${name} sends no 100 Continue`);
      client.destroy();
    }
  });
}

t.test('a request that follows the body of an offer to upgrade is answered', async (t) => {
  const cases = listeners.flatMap((listener) => [
    { ...listener, lines: [] },
    { ...listener, name: `${listener.name}, with an expectation`, lines: ['Expect: other'] },
  ]);
  for (const { name, port, targets, lines } of cases) {
    const { method, path } = targets.at(-1) as Target;
    const line = method === 'CONNECT' ? 'POST /' : `${method} ${path}`;
    const client = await WireClient.connect(port);
    client.write(headOf(line, ...H2C_OFFER, ...lines, 'Content-Length: 2'));
    const next = headOf('PUT /nowhere');
    // A client that already has its response sends the next request right after the body.
    const early = await client.next('GET', EARLY_WAIT_MS);
    client.write(early === undefined ? '{}' : `{}${next}`);
    if (early === undefined) {
      await client.next();
      client.write(next);
    }
    t.ok((await client.next()) !== undefined || client.isClosed, name);
    client.destroy();
  }
});

for (const seed of seedsOf(Number(process.env['ROUNDS'] ?? 1))) {
  t.test(`${SEQUENCES} sequences for each listener with SEED=${seed}`, async (t) => {
    const dripping: WireClient[] = [];
    const timer = setInterval(() => {
      for (const client of dripping) client.write('\r\n');
    }, 2_000);
    t.teardown(() => clearInterval(timer));
    const closing: Promise<void>[] = [];
    for (const listener of listeners) {
      const conversations = await exercise(listener, seed, dripping);
      const unread = await neverReading(listener, dripping);
      const unended = await neverEnding(listener, dripping);
      const clients = [unread, unended, ...conversations.map(({ client }) => client)];
      const check = async (): Promise<void> => {
        const closed = await Promise.all(clients.map((one) => one.closes(listener.closesWithinMs)));
        const open = closed.flatMap((isClosed, at) => (isClosed ? [] : [at]));
        t.strictSame(open, [], `${listener.name} closes every connection`);
        for (const client of clients) client.destroy();
        for (const conversation of conversations) await conversation.read();
        const responses = conversations.reduce((sum, one) => sum + one.responses, 0);
        t.ok(responses > SEQUENCES / 2, `${listener.name} sent ${responses} whole responses`);
      };
      closing.push(check());
    }
    await Promise.all(closing);
    for (const program of new Set(listeners.map((listener) => listener.program))) {
      t.equal((await program.call('GET', '/healthz')).status, 200);
      const alarms = program.output
        .split('\n')
        .filter((line) => /"(error|fatal)",|Warning:/.test(line));
      t.strictSame(alarms, [], 'no thread ended, and no handler failed');
    }
  });
}
