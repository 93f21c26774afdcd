/**
 * Random sequences of requests, sent in pieces, get the same responses from both front ends: those
 * that a model predicts. No request ends the thread, a cut response never looks complete, and the
 * connections that the sequences leave behind are closed in time.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import t from 'tap';
import { chooseFront, type FrontKind } from '#http/front/choose-front.js';
import { until } from '../../fixtures/http/http-front.js';
import { TESTED_FRONT } from '../../fixtures/http/tested-front.js';
import { WireClient } from '../../fixtures/http/wire-client.js';
import type { WireResponse } from '../../fixtures/http/wire-response.js';
import {
  batchesOf,
  bodyOf,
  type DrawnRequest,
  drawnSequences,
  isFaulty,
  sendBatch,
  sizes,
  type Target,
} from './fixtures/drawn-requests.js';
import { differsOnNative, NATIVE_DIFFERENCES } from './fixtures/native-differences.js';
import { BODY_BYTES_MAX, bytesOf, echoOf, ProbeServer, textOf } from './fixtures/probe-server.js';
import { seedsOf } from './fixtures/rounds.js';

const SEQUENCES = 300;
/** Documented as about 12 s. The native library checks every 4 s. */
const CLOSED_WITHIN_MS = 20_000;
/** How long to wait for a response that need not come. */
const OPTIONAL_MS = 10;

interface ProbeTarget extends Target {
  readonly route: 'echo' | 'bytes' | 'text' | 'empty' | 'stream' | 'cut' | 'throw' | 'socket';
  readonly size: number;
}
type Drawn = DrawnRequest<ProbeTarget>;

const targets = fc
  .record({
    route: fc.oneof(
      {
        weight: 15,
        arbitrary: fc.constantFrom('echo', 'bytes', 'text', 'empty', 'stream', 'socket'),
      },
      { weight: 1, arbitrary: fc.constantFrom('cut', 'throw') },
    ),
    method: fc.constantFrom('GET', 'POST', 'HEAD', 'PUT', 'DELETE', 'PATCH'),
    size: sizes,
    isLater: fc.boolean(),
  })
  .map(({ route, method, size, isLater }): ProbeTarget => {
    const path = {
      echo: '/echo?',
      bytes: '/bytes?',
      text: '/bytes?text&',
      empty: '/bytes?status=204&',
      stream: '/stream?',
      cut: '/stream?cut&',
      throw: '/throw?',
      socket: '/socket?decline&',
    }[route];
    const isStreamed = route === 'stream' || route === 'cut';
    return {
      route,
      size,
      method: isStreamed && method === 'HEAD' ? 'GET' : method,
      path: `${path}size=${size}${isLater ? '&later=0' : ''}`,
    };
  });

function isCut({ target }: Drawn): boolean {
  return target.route === 'cut' || target.route === 'throw';
}

/**
 * Ends a sequence where its connection ends. Closing with unread input resets the connection, which
 * can discard earlier responses, so a request that is cut has no body.
 */
const sequences = drawnSequences(targets).map((drawn): Drawn[] => {
  const last = drawn.findIndex((one) => one.closes || isFaulty(one) || isCut(one));
  return (last === -1 ? drawn : drawn.slice(0, last + 1)).map((one, at) => ({
    ...one,
    isPipelined: one.isPipelined && at > 0,
    ...(isCut(one) && { framing: 'none', oddity: undefined }),
  }));
});

function expectedOf(drawn: Drawn, id: string): [status: number, body: string | Buffer] {
  const { route, size, method, path } = drawn.target;
  const body = bodyOf(drawn);
  if (route === 'echo') {
    const headers = ['x-request-id', id, 'x-value', drawn.headerValue];
    if (body.length > BODY_BYTES_MAX) return [413, 'too large'];
    return [200, echoOf(method, path, headers, body)];
  }
  if (route === 'socket') {
    if (method !== 'GET' || drawn.offer !== 'websocket') return [404, 'not found'];
    const hasBody = drawn.framing === 'chunked' || body.length > 0;
    return [hasBody || drawn.closes || drawn.expect !== undefined ? 426 : 403, 'declined'];
  }
  if (route === 'empty') return [204, ''];
  return [200, route === 'text' ? textOf(size) : bytesOf(size)];
}

function checkResponse(drawn: Drawn, id: string, response: WireResponse | undefined): void {
  const [status, body] = expectedOf(drawn, id);
  assert.ok(response?.isComplete, `${id} has a complete response`);
  assert.deepEqual([response.status, response.headers['x-request-id']], [status, id]);
  const expected = drawn.target.method === 'HEAD' ? '' : body;
  assert.ok(response.body.equals(Buffer.from(expected)), `${id} has the right body`);
  const asksToContinue = drawn.expect?.toLowerCase() === '100-continue';
  // On a WebSocket's path, the native library sends two, as RFC 9110 §15.2 allows.
  assert.equal(response.continues > 0, asksToContinue);
}

/** A route that ignores the body may answer before a fault in it is read. */
function checkFaulty(drawn: Drawn, response: WireResponse | undefined): void {
  const isFaultInBody = drawn.oddity === 'bad chunk size' || drawn.oddity === 'truncated';
  if (isFaultInBody && drawn.target.route !== 'echo') return;
  assert.ok(response === undefined || response.status >= 400, 'a faulty request is not served');
}

/** Whether the client must not expect a response, because the request never completes. */
function mayHang({ oddity, offer }: Drawn): boolean {
  // Node reports no parse error in the body of a request that offers an upgrade.
  return oddity === 'truncated' || (oddity === 'bad chunk size' && offer !== undefined);
}

/** The responses that the front end must get right, without what is specific to it. */
async function converse(client: WireClient, sequence: Drawn[], kind: FrontKind) {
  const seen: object[] = [];
  for (const batch of batchesOf(sequence)) {
    await sendBatch(client, batch);
    if (kind === 'native' && batch.some(([drawn]) => differsOnNative(drawn))) {
      await checkDiffering(client, batch);
      return seen;
    }
    for (const [drawn, at] of batch) {
      const response = await client.next(
        drawn.target.method,
        mayHang(drawn) ? OPTIONAL_MS : undefined,
      );
      if (isFaulty(drawn)) checkFaulty(drawn, response);
      else if (isCut(drawn)) assert.ok(client.isClosed && !response?.isComplete, 'it is cut');
      else {
        checkResponse(drawn, `r${at}`, response);
        const { 'content-type': type, 'set-cookie': cookies, connection } = response?.headers ?? {};
        seen.push({ status: response?.status, type, cookies });
        // After a stall, the server may answer before a body that it ignores, and then closes.
        if (connection === 'close' && !drawn.closes && drawn.framing !== 'none') return seen;
        if (drawn.closes) assert.ok(await client.closes(), 'the connection is closed on request');
      }
    }
    if (!batch.some(([drawn]) => isFaulty(drawn) || isCut(drawn))) {
      assert.equal(client.unread.length, 0, 'nothing follows the responses');
    }
  }
  return seen;
}

/** The native library may reject or ignore these, but never sends another request's response. */
async function checkDiffering(client: WireClient, batch: [Drawn, number][]): Promise<void> {
  for (const [drawn, at] of batch) {
    const response = await client.next(drawn.target.method, OPTIONAL_MS).catch((error: Error) => {
      // Its error can interrupt a streamed response, which a client then cannot take as complete.
      assert.match(error.message, /chunk/);
    });
    if (!response?.isComplete || response.headers['x-request-id'] === undefined) return;
    assert.equal(response.headers['x-request-id'], `r${at}`);
    assert.ok(!isCut(drawn), 'a cut response does not look complete');
  }
}

t.test('the manual lists exactly the differences that the test allows', (t) => {
  const page = readFileSync(
    new URL('../../../../docs/reference/limits.md', import.meta.url),
    'utf8',
  );
  const table = page.slice(page.indexOf('| Request | Native')).split('\n\n')[0] ?? '';
  const rows = table.split('\n').slice(2);
  t.strictSame(
    rows.map((row) => row.split('|')[1]?.trim()),
    Object.keys(NATIVE_DIFFERENCES),
  );
  t.end();
});

const fronts = [chooseFront('portable'), ...(TESTED_FRONT.kind === 'native' ? [TESTED_FRONT] : [])];

for (const seed of seedsOf(Number(process.env['ROUNDS'] ?? 1))) {
  t.test(`${SEQUENCES} sequences with SEED=${seed}`, async (t) => {
    const probes = await Promise.all(fronts.map((front) => ProbeServer.start(front)));
    const clients: WireClient[] = [];
    t.teardown(() => {
      for (const client of clients) client.destroy();
      for (const probe of probes) probe.close();
    });
    let compared = 0;
    const property = fc.property(sequences, async (sequence) => {
      const seen: object[][] = [];
      for (const [at, { kind }] of fronts.entries()) {
        const client = await WireClient.connect(probes[at]?.port as number);
        clients.push(client);
        const failed = (cause: Error): never => assert.fail(`${kind}: ${cause.message}`);
        seen.push(await converse(client, sequence, kind).catch(failed));
        // Only what the server may have to time out is left open, which bounds the open files.
        if (!sequence.some(({ oddity }) => oddity !== undefined)) client.destroy();
      }
      const common = Math.min(...seen.map(({ length }) => length));
      assert.deepEqual(seen[0]?.slice(0, common), seen.at(-1)?.slice(0, common));
      compared += common;
    });
    await fc.assert(property, {
      seed,
      numRuns: SEQUENCES,
      plugins: [fc.defaultReporter({ includeErrorInReport: true })],
    });
    t.ok(compared > SEQUENCES, `${compared} responses were compared`);
    const isQuiet = ({ metrics }: ProbeServer) => metrics.connections + metrics.inFlight === 0;
    await until(() => probes.every(isQuiet), CLOSED_WITHIN_MS).catch(() => undefined);
    for (const [at, { metrics, faults }] of probes.entries()) {
      const unplanned = faults.filter((fault) => (fault as Error).message !== 'a bug');
      t.strictSame(
        [metrics.connections, metrics.inFlight, unplanned],
        [0, 0, []],
        `${fronts[at]?.kind}`,
      );
    }
  });
}
