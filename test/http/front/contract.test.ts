/** The contract of Halos's HTTP interface. The runner repeats this file for each front end. */
import { setTimeout as pause } from 'node:timers/promises';
import t from 'tap';
import { UNVERIFIED_BYTES_MAX } from '#http/front/body-collector.js';
import { ResponseHead } from '#http/response/response.js';
import { until } from '../../fixtures/http/http-front.js';
import { headOf, type WireClient } from '../../fixtures/http/wire-client.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { startProbe } from './fixtures/probe-client.js';
import { BODY_BYTES_MAX, bytesOf, echoOf, H2C_OFFER, textOf } from './fixtures/probe-server.js';

const KIB = 1024;
/** More than the kernel buffers on loopback. */
const HUGE = 24 * KIB * KIB;
/** Around the native cork buffer, both front ends' pieces and Node's high-water marks. */
const SIZES = [0, 4 * KIB, 8 * KIB, 16 * KIB, 32 * KIB, 64 * KIB, 128 * KIB]
  .flatMap((limit) => [limit - 200, limit - 1, limit, limit + 1])
  .filter((size) => size >= 0);
const NO_BODY = Buffer.alloc(0);

/** Whether the connection still serves a request, and had no stray bytes before it. */
async function isReusable(client: WireClient): Promise<boolean> {
  const response = await client.write(headOf('GET /bytes?size=2')).next();
  return String(response?.body) === 'ab' && client.unread.length === 0;
}

t.test('a handler sees the method, the target, the headers and the body', async (t) => {
  const client = await (await startProbe(t)).connect();
  const lines = ['X-One: a', 'x-TWO:  b c\t', 'X-One: d', 'X-Empty:'];
  const headers = ['x-one', 'a', 'x-two', 'b c', 'x-one', 'd', 'x-empty', ''];
  for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'PROPFIND']) {
    const target = '/echo?a=%20?b';
    client.write(`${headOf(`${method} ${target}`, ...lines, 'Content-Length: 2')}{}`);
    const expected = echoOf(method, target, headers, Buffer.from('{}'));
    t.equal(String((await client.next())?.body), expected, method);
  }
  client.write(
    `${headOf('POST /echo', 'Transfer-Encoding: chunked')}1\r\n{\r\n1\r\n}\r\n0\r\n\r\n`,
  );
  t.equal(String((await client.next())?.body), echoOf('POST', '/echo', [], Buffer.from('{}')));
});

t.test('the most specific route serves a path, whatever the order of registration', async (t) => {
  const { probe, connect } = await startProbe(t);
  const served: string[] = [];
  for (const pattern of ['/a/*', '/a/b/*', '/a/b']) {
    probe.http.route(pattern, (request) => {
      served.push(`${request.path()} by ${pattern}`);
      request.cut();
    });
  }
  for (const path of ['/a/', '/a/b', '/a/b/', '/a/b/c/d', '/a/bc']) {
    await (await connect()).write(headOf(`DELETE ${path}?q`)).closes();
  }
  t.strictSame(served, [
    '/a/ by /a/*',
    '/a/b by /a/b',
    '/a/b/ by /a/b/*',
    '/a/b/c/d by /a/b/*',
    '/a/bc by /a/*',
  ]);
  t.equal((await (await connect()).write(headOf('GET /a')).next())?.status, 404);
});

t.test('header values are read as UTF-8', async (t) => {
  const client = await (await startProbe(t)).connect();
  for (const value of ['city=東京;', 'Hauptstraße', '"Östergötland"', 'a😀b', 'a\u0085b']) {
    const response = await client.write(headOf('GET /echo', `X-Name: ${value}`)).next();
    t.equal(String(response?.body), echoOf('GET', '/echo', ['x-name', value], NO_BODY));
  }
  client.write(Buffer.from(headOf('GET /echo', 'X-Name: Stra\xdfe'), 'latin1'));
  const replaced = echoOf('GET', '/echo', ['x-name', 'Stra\ufffde'], NO_BODY);
  t.equal(String((await client.next())?.body), replaced, 'other encodings are served too');
});

t.test('a text is sent as UTF-8, however V8 stores it', async (t) => {
  const { probe, connect } = await startProbe(t);
  const texts = ['josé', 'ÿ', '東é', '東josé'.slice(1), `${'a'.repeat(20)}é`, '😀', 'a\ud800'];
  probe.http.route('/text', (request) => {
    request.send({ head: new ResponseHead(200), body: texts[Number(request.query())] }, 'r');
  });
  for (const lines of [
    [],
    ['Connection: close'],
    ['Expect: 100-Continue'],
    ['Content-Length: 9'],
  ]) {
    for (const [at, text] of texts.entries()) {
      const response = await (await connect()).write(headOf(`POST /text?${at}`, ...lines)).next();
      t.strictSame(response?.body, Buffer.from(text), `${JSON.stringify(text)} ${lines}`);
    }
  }
});

t.test('responses of every size arrive whole, on one connection', async (t) => {
  const client = await (await startProbe(t)).connect();
  const wrong: string[] = [];
  for (const size of SIZES) {
    for (const path of ['/bytes?', '/bytes?later=0&', '/bytes?text&', '/stream?']) {
      const expected = path.includes('text') ? Buffer.from(textOf(size)) : bytesOf(size);
      const response = await client.write(headOf(`GET ${path}size=${size}`)).next();
      if (!response?.isComplete || !response.body.equals(expected)) wrong.push(path + size);
    }
  }
  t.strictSame(wrong, []);
  t.ok(await isReusable(client));
});

t.test('a response has its headers, the request ID and a date', async (t) => {
  const client = await (await startProbe(t)).connect();
  const response = await client.write(headOf('GET /bytes?size=3', 'X-Request-Id: r1')).next();
  matches(t, response?.headers, {
    'content-type': 'text/plain',
    'set-cookie': 'a=1\nb=2',
    'x-request-id': 'r1',
    'content-length': '3',
    date: / GMT$/,
  });
});

t.test('HEAD gets the length without the body, and 204 and 304 get neither', async (t) => {
  const client = await (await startProbe(t)).connect();
  for (const size of [0, 5, 100 * KIB]) {
    const response = await client.write(headOf(`HEAD /bytes?text&size=${size}`)).next('HEAD');
    t.equal(response?.headers['content-length'], String(size));
    t.ok(await isReusable(client));
  }
  for (const status of [204, 304]) {
    const response = await client.write(headOf(`GET /bytes?size=5&status=${status}`)).next();
    t.strictSame([response?.status, response?.headers['content-length']], [status, undefined]);
    t.ok(await isReusable(client));
  }
});

t.test('Expect changes nothing but the 100 Continue, in any letter case', async (t) => {
  const client = await (await startProbe(t)).connect();
  const cases = [
    ['/echo', 200, echoOf('POST', '/echo', [], Buffer.from('{}'))],
    ['/bytes?later=200&status=204', 204, ''],
    ['/bytes?later=200&size=70000', 200, String(bytesOf(70_000))],
    ['/stream?later=200&size=70000', 200, String(bytesOf(70_000))],
  ] as const;
  for (const expect of ['100-continue', '100-Continue']) {
    for (const [target, status, body] of cases) {
      client.write(headOf(`POST ${target}`, `Expect: ${expect}`, 'Content-Length: 2'));
      await client.until(() => client.unread.length > 0);
      const response = await client.write('{}').next();
      const seen = [response?.continues, response?.status, String(response?.body) === body];
      t.strictSame(seen, [1, status, true], `${expect} ${target}`);
    }
  }
  client.write(`${headOf('POST /echo', 'Expect: nothing', 'Content-Length: 2')}{}`);
  matches(t, await client.next(), { status: 200, continues: 0 }, 'an unknown one is ignored');
});

t.test('a body is rejected from one byte above its limit', async (t) => {
  const { connect } = await startProbe(t);
  for (const size of [BODY_BYTES_MAX, BODY_BYTES_MAX + 1]) {
    const client = await connect();
    client.write(headOf('POST /echo', `Content-Length: ${size}`)).write(bytesOf(size));
    t.equal((await client.next())?.status, size > BODY_BYTES_MAX ? 413 : 200);
  }
});

t.test('a large body stays unread until its caller is verified', async (t) => {
  const { probe, connect } = await startProbe(t);
  const client = await connect();
  const other = await connect();
  const body = bytesOf(HUGE);
  for (const isVerified of [true, false]) {
    probe.receivedBytes = 0;
    client.write(headOf('POST /upload', `Content-Length: ${HUGE}`)).write(body);
    await until(() => probe.uploads.length > 0);
    await isReusable(other);
    const readBytes = probe.receivedBytes;
    // Each of these requests takes an iteration, in which a flowing body would be read further.
    for (let round = 0; round < 50; round += 1) await isReusable(other);
    t.strictSame([probe.receivedBytes, readBytes < HUGE], [readBytes, true]);
    probe.uploads.pop()!(isVerified);
    const expected = isVerified ? echoOf('POST', '/upload', [], body) : 'unverified';
    t.equal(String((await client.next())?.body), expected);
  }
  t.strictSame(probe.faults, []);
});

t.test('a large body is verified once, even if it is complete by then', async (t) => {
  const { probe, connect } = await startProbe(t);
  const client = await connect();
  const small = bytesOf(UNVERIFIED_BYTES_MAX);
  client.write(headOf('POST /upload', `Content-Length: ${small.length}`)).write(small);
  t.equal(String((await client.next())?.body), echoOf('POST', '/upload', [], small));
  const large = bytesOf(UNVERIFIED_BYTES_MAX + 1);
  client.write(headOf('POST /upload', 'Transfer-Encoding: chunked'));
  client.write(`${String(large).replaceAll(/./g, '1\r\n$&\r\n')}0\r\n\r\n`);
  await until(() => probe.uploads.length > 0);
  probe.uploads.pop()!(true);
  t.equal(String((await client.next())?.body), echoOf('POST', '/upload', [], large));
  t.strictSame([await isReusable(client), probe.uploads, probe.faults], [true, [], []]);
});

t.test('a client that leaves during its verification ends its request', async (t) => {
  const { probe, connect } = await startProbe(t);
  for (const isVerified of [true, false]) {
    const client = await connect();
    client.write(headOf('POST /upload', `Content-Length: ${HUGE}`)).write(bytesOf(KIB * KIB));
    await until(() => probe.uploads.length > 0);
    client.socket.resetAndDestroy();
    probe.uploads.pop()!(isVerified);
    await until(() => probe.metrics.connections === 0);
  }
  t.strictSame([probe.metrics.inFlight, probe.faults], [0, []]);
});

t.test('a response does not wait for a body that stalls, and is exact', async (t) => {
  const { connect } = await startProbe(t);
  const cases = [
    ['POST', 'size=0', 0],
    ['POST', 'size=5', 5],
    ['POST', 'size=70000', 70_000],
    ['POST', 'size=5&status=204', 0],
    ['HEAD', 'size=5', 0],
  ] as const;
  for (const [method, query, size] of cases) {
    for (const lines of [[], ['Expect: 100-Continue']]) {
      const client = await connect();
      client.write(headOf(`${method} /bytes?${query}`, 'Content-Length: 9', ...lines));
      const response = await client.next(method);
      const seen = [response?.isComplete, response?.headers['connection'], response?.body];
      t.strictSame(seen, [true, 'close', bytesOf(size)], `${method} ${query} ${lines}`);
      t.equal(client.unread.length, 0);
    }
  }
});

t.test('pipelined requests are answered in order', async (t) => {
  const { probe, connect } = await startProbe(t);
  const client = await connect();
  const ids = Array.from({ length: 32 }, (_, at) => `r${at}`);
  client.write(
    ids.map((id, at) => headOf(`GET /bytes?size=${at}`, `X-Request-Id: ${id}`)).join(''),
  );
  for (const [at, id] of ids.entries()) {
    const response = await client.next();
    t.strictSame([response?.headers['x-request-id'], response?.body.length], [id, at]);
  }
  t.strictSame(
    probe.events,
    ids.flatMap((id) => [`began ${id}`, `sent ${id}`]),
  );
});

t.test('a pipelined request gets its 100 Continue before its response', async (t) => {
  const client = await (await startProbe(t)).connect();
  client.write(headOf('GET /bytes') + headOf('GET /bytes?size=2', 'Expect: 100-continue'));
  await client.next();
  const response = await client.next();
  t.strictSame([response?.continues, String(response?.body)], [1, 'ab']);
});

t.test('a pipelined request never overtakes one that is still being handled', async (t) => {
  const { probe, connect } = await startProbe(t);
  const client = await connect();
  client.write(
    headOf('DELETE /bytes?later=50', 'X-Request-Id: slow') +
      headOf('GET /bytes', 'X-Request-Id: quick'),
  );
  await client.next();
  await client.next();
  await until(() => probe.metrics.inFlight === 0);
  const served = 'began slow, sent slow, began quick, sent quick';
  t.match(probe.events.join(', '), new RegExp(`^(${served}|began slow, aborted slow)$`));
});

t.test('a declined upgrade is an ordinary request', async (t) => {
  const { probe, connect } = await startProbe(t);
  const client = await connect();
  const body = bytesOf(80_000);
  for (let round = 0; round < 12; round += 1) {
    client.write(headOf('POST /echo', ...H2C_OFFER, `Content-Length: ${body.length}`)).write(body);
    t.equal(String((await client.next())?.body), echoOf('POST', '/echo', [], body));
  }
  client.write(
    headOf('PUT /echo', ...H2C_OFFER, 'Transfer-Encoding: chunked', 'Expect: 100-Continue'),
  );
  await client.until(() => client.unread.length > 0);
  client.write('2\r\n{}\r\n0\r\n\r\n');
  t.equal(String((await client.next())?.body), echoOf('PUT', '/echo', [], Buffer.from('{}')));
  for (const path of ['/bytes', '/stream']) {
    const response = await client.write(headOf(`GET ${path}?size=${HUGE}`, ...H2C_OFFER)).next();
    t.ok(response?.body.equals(bytesOf(HUGE)), `${path} with backpressure`);
  }
  client.write([1, 2, 3].map((size) => headOf(`GET /bytes?size=${size}`, ...H2C_OFFER)).join(''));
  for (const size of [1, 2, 3]) t.equal((await client.next())?.body.length, size, 'pipelined');
  t.ok(await isReusable(client));
  t.equal(probe.metrics.connections, 1);
  client.write(headOf('GET /never', ...H2C_OFFER, 'X-Request-Id: r'));
  await until(() => probe.metrics.inFlight === 1);
  client.socket.resetAndDestroy();
  await until(() => probe.metrics.connections === 0 && probe.metrics.inFlight === 0);
});

t.test('a client that asks to close gets its response first', async (t) => {
  const { connect } = await startProbe(t);
  for (const target of ['/bytes?size=5', `/bytes?later=0&size=${HUGE}`, '/stream?size=70000']) {
    const client = (await connect()).write(headOf(`GET ${target}`, 'Connection: close'));
    t.ok((await client.next())?.isComplete, target);
    t.ok(await client.closes());
  }
  const listing = (await connect()).write(headOf('GET /bytes', 'Connection: TE, close'));
  t.equal((await listing.next())?.headers['connection'], 'close', 'also among other options');
  t.ok(await listing.closes());
});

t.test('invalid framing gets 400 and reaches no handler', async (t) => {
  const { probe, connect } = await startProbe(t);
  for (const request of [
    'GET /echo HTTP/1.1\r\nX-Request-Id: r\r\n\r\n',
    `${headOf('POST /echo', 'X-Request-Id: r', 'Content-Length: 2', 'Content-Length: 2')}{}`,
    headOf('DELETE /bytes', 'X-Request-Id: r', 'Content-Length: -1'),
    `${headOf('POST /echo', 'Transfer-Encoding: identity')}0\r\n\r\n`,
    headOf('POST /echo', 'X-Request-Id: r', 'Content-Length: 2', 'Transfer-Encoding: chunked'),
  ]) {
    const client = (await connect()).write(request);
    t.equal((await client.next())?.status, 400);
    t.ok(await client.closes());
  }
  t.strictSame(probe.events, []);
});

t.test('a request is either sent or aborted, once', async (t) => {
  const { probe, connect } = await startProbe(t);
  const targets = ['/never', '/bytes?later=300', `/bytes?size=${HUGE}`, `/stream?size=${HUGE}`];
  for (const [at, target] of targets.entries()) {
    const client = await connect();
    client.socket.pause();
    client.write(headOf(`GET ${target}`, `X-Request-Id: r${at}`));
    await until(() => probe.events.includes(`began r${at}`));
    client.socket.resetAndDestroy();
    await until(() => probe.metrics.inFlight === 0);
  }
  await pause(350);
  t.strictSame(
    probe.events,
    targets.flatMap((_, at) => [`began r${at}`, `aborted r${at}`]),
  );
  t.ok(probe.streamedBytes < HUGE / 2, 'a stream waits for its client');
  t.strictSame([probe.metrics.connections, probe.faults], [0, []]);
});

t.test('a cut response never looks complete', async (t) => {
  const { connect } = await startProbe(t);
  for (const size of SIZES) {
    const client = (await connect()).write(headOf(`GET /stream?cut&size=${size}`));
    t.notOk((await client.next())?.isComplete, String(size));
    t.ok(client.isClosed);
  }
  const whole = (await connect()).write('GET /stream?size=200000 HTTP/1.0\r\n\r\n');
  t.ok((await whole.next())?.isComplete);
  const old = (await connect()).write('GET /stream?cut&size=200000 HTTP/1.0\r\n\r\n');
  const response = await old.next();
  t.notOk(response?.status === 200 && response.isComplete, 'also without chunks, in HTTP/1.0');
});

t.test('a handler that throws ends its connection, and nothing else', async (t) => {
  const { probe, connect } = await startProbe(t);
  const other = await connect();
  const client = (await connect()).write(headOf('GET /throw', 'X-Request-Id: r'));
  t.equal(await client.next(), undefined);
  t.strictSame([probe.events, probe.faults.length], [['began r', 'aborted r'], 1]);
  t.ok(await isReusable(other));
});

t.test('a drain delivers every response, however slowly it is read', async (t) => {
  const { probe, connect } = await startProbe(t);
  const [before, during, small, unused] = await Promise.all([1, 2, 3, 4].map(connect));
  const slow = [before, during] as WireClient[];
  for (const client of slow) client.socket.pause();
  before?.write(headOf(`GET /bytes?size=${HUGE}`));
  during?.write(headOf(`GET /bytes?later=400&size=${HUGE}`));
  small?.write(headOf('GET /bytes?later=400&size=5'));
  await until(() => probe.metrics.inFlight === 3);
  const drained = probe.drain(30_000);
  t.match((await small?.next())?.headers['connection'], /close/);
  t.ok(await small?.closes());
  // Several times as long as a drain waits for idle connections.
  await pause(1_000);
  for (const client of slow) {
    client.socket.resume();
    t.ok((await client.next())?.body.equals(bytesOf(HUGE)));
  }
  await drained;
  t.ok(await unused?.closes());
});

t.test('a server can stop listening and listen again, and keeps its connections', async (t) => {
  const { probe, connect } = await startProbe(t);
  // Like a real server, it binds a known port. The native library cannot rebind an assigned one.
  probe.http.stopListening();
  await probe.http.listen('127.0.0.1', probe.port);
  const client = await connect();
  t.ok(await isReusable(client));
  probe.http.stopListening();
  await rejectsWith(t, connect(), { code: 'ECONNREFUSED' });
  t.ok(await isReusable(client));
  t.equal(await probe.http.listen('127.0.0.1', probe.port), probe.port);
  t.ok(await isReusable(await connect()));
});
