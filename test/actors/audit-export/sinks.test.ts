/** The file and webhook sinks: their output and errors. */

import { createHmac } from 'node:crypto';
import {
  appendFileSync,
  chmodSync,
  mkdirSync,
  readFileSync,
  renameSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import t, { type Test } from 'tap';
import type { BatchSink } from '#actors/audit-export/sink.js';
import type { WebhookSinkSettings } from '#actors/audit-export/sink-settings.js';
import { openSink } from '#actors/audit-export/sinks.js';
import { OutboundClient } from '#http/outbound/client.js';
import { HostLookup, type ResolveHost } from '#http/outbound/host-lookup.js';
import { isPublic } from '#http/outbound/networks.js';
import type { CodedError } from '#runtime/failure.js';
import { systemClock } from '#runtime/time/clock.js';
import type { ChainedRecord } from '#storage/evidence-store.js';
import { ChainBuilder } from '../../fixtures/audit/chains.js';
import { selfSigned } from '../../fixtures/http/certificate.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { WebhookReceiver } from '../../fixtures/mocks/webhook-receiver.js';
import { mustRunSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const EPOCH = '0123456789abcdef';
const chain: readonly ChainedRecord[] = new ChainBuilder().addSome(30).records;
const open = new AbortController().signal;

function batch(from: number, to: number): Parameters<BatchSink['deliver']>[0] {
  return { records: chain.slice(from, to + 1), epoch: EPOCH };
}

function fileSink(t: Test, path: string): BatchSink {
  const environment = { clock: systemClock, outbound: new OutboundClient() };
  const sink = openSink({ type: 'file', name: 'archive', batchMax: 10, path }, environment);
  t.teardown(() => sink.close());
  return sink;
}

function webhook(url: string, changes: Partial<WebhookSinkSettings> = {}, resolve?: ResolveHost) {
  const outbound = new OutboundClient({ hosts: new HostLookup(resolve) });
  const environment = { clock: systemClock, outbound };
  const settings: WebhookSinkSettings = {
    type: 'webhook',
    name: 'siem',
    batchMax: 10,
    url,
    secret: 'new-secret',
    previousSecret: null,
    allowPrivate: true,
    ...changes,
  };
  return openSink(settings, environment);
}

async function receiver(t: Test): Promise<WebhookReceiver> {
  const started = await WebhookReceiver.start();
  t.teardown(() => started.close());
  return started;
}

const text = (from: number, to: number): string =>
  chain
    .slice(from, to + 1)
    .map((record) => `${record.text}\n`)
    .join('');

t.test('a file gets each record once, even if another process repeats a batch', async (t) => {
  const path = join(t.testdir(), 'audit.jsonl');
  const first = fileSink(t, path);
  await first.deliver(batch(0, 9), open);
  await first.deliver(batch(0, 9), open);
  await first.deliver(batch(10, 14), open);
  t.equal(readFileSync(path, 'utf8'), text(0, 14));
  t.equal(statSync(path).mode & 0o777, 0o600);
  const second = fileSink(t, path);
  await second.deliver(batch(5, 19), open);
  t.equal(readFileSync(path, 'utf8'), text(0, 19), 'duplicates are skipped');
});

t.test('a torn line is cut off and written whole, wherever it was torn', async (t) => {
  const folder = t.testdir();
  const begin = Buffer.byteLength(text(0, 9));
  const end = Buffer.byteLength(text(0, 10));
  for (let size = begin; size <= end; size += 37) {
    const path = join(folder, `audit-${size}.jsonl`);
    await fileSink(t, path).deliver(batch(0, 10), open);
    truncateSync(path, size);
    await fileSink(t, path).deliver(batch(5, 14), open);
    t.equal(readFileSync(path, 'utf8'), text(0, 14), `${size - begin} bytes of the line`);
  }
});

t.test('a complete last line is kept even without its line feed', async (t) => {
  for (const last of [text(10, 10).trimEnd(), 'notes of somebody']) {
    const path = join(t.testdir(), 'audit.jsonl');
    writeFileSync(path, text(0, 9) + last);
    await fileSink(t, path).deliver(batch(11, 14), open);
    t.equal(readFileSync(path, 'utf8'), `${text(0, 9)}${last}\n${text(11, 14)}`);
  }
  const pipe = join(t.testdir(), 'pipe');
  mustRunSync('mkfifo', [pipe]);
  await rejectsWith(t, fileSink(t, pipe).deliver(batch(0, 4), open), { code: 'sink_no_file' });
});

t.test('a torn line left by another process between terms is repaired', async (t) => {
  const path = join(t.testdir(), 'audit.jsonl');
  const sink = fileSink(t, path);
  await sink.deliver(batch(0, 4), open);
  await sink.close();
  await sink.close();
  appendFileSync(path, text(5, 6).slice(0, -10));
  await sink.deliver(batch(5, 9), open);
  t.equal(readFileSync(path, 'utf8'), text(0, 9));
});

t.test('a different history in the same file is not mistaken for a duplicate', async (t) => {
  const path = join(t.testdir(), 'audit.jsonl');
  await fileSink(t, path).deliver(batch(0, 9), open);
  const other = new ChainBuilder().addSome(2).add('test.other', { note: 'b' }).addSome(9);
  const records = other.records.slice(3, 6);
  await fileSink(t, path).deliver({ records, epoch: EPOCH }, open);
  const lines = records.map((record) => `${record.text}\n`).join('');
  t.equal(readFileSync(path, 'utf8'), text(0, 9) + lines);
});

t.test('a new file is created after the sink’s file is renamed', async (t) => {
  const path = join(t.testdir(), 'audit.jsonl');
  const sink = fileSink(t, path);
  await sink.deliver(batch(0, 4), open);
  renameSync(path, `${path}.1`);
  await sink.deliver(batch(5, 9), open);
  t.equal(readFileSync(`${path}.1`, 'utf8'), text(0, 4));
  t.equal(readFileSync(path, 'utf8'), text(5, 9));
});

t.test('foreign lines in the file do not block delivery', async (t) => {
  const path = join(t.testdir(), 'audit.jsonl');
  appendFileSync(path, 'no JSON\n{"seq":1}\n\n');
  await fileSink(t, path).deliver(batch(0, 4), open);
  t.equal(readFileSync(path, 'utf8'), `no JSON\n{"seq":1}\n\n${text(0, 4)}`);
});

t.test('an unwritable path fails with the system error code', async (t) => {
  const folder = t.testdir();
  mkdirSync(join(folder, 'a-folder'));
  await rejectsWith(t, fileSink(t, join(folder, 'a-folder')).deliver(batch(0, 1), open), {
    code: 'EISDIR',
  });
  const missing = fileSink(t, join(folder, 'missing', 'audit.jsonl'));
  await rejectsWith(t, missing.deliver(batch(0, 1), open), { code: 'ENOENT' });
  mkdirSync(join(folder, 'missing'));
  chmodSync(join(folder, 'missing'), 0o700);
  await missing.deliver(batch(0, 1), open);
  t.equal(
    readFileSync(join(folder, 'missing', 'audit.jsonl'), 'utf8'),
    text(0, 1),
    'recovers once writable',
  );
});

t.test('a rotated secret signs the next delivery', async (t) => {
  const received = await receiver(t);
  const secret = join(t.testdir(), 'secret');
  const sink = webhook(received.url, { secretFiles: { secret, previous: null } });
  const rotated = 'r'.repeat(32);
  for (const content of [rotated, 'half written']) {
    writeFileSync(secret, content);
    await sink.deliver(batch(0, 0), open);
    const { headers, body } = received.accepted.at(-1)!;
    const hmac = createHmac('sha256', rotated).update(`${headers['x-halo-timestamp']}.${body}`);
    t.equal(headers['x-halo-signature'], `v1=${hmac.digest('hex')}`, content);
  }
});

t.test('the signature covers timestamp and body, with both secrets in a rotation', async (t) => {
  const received = await receiver(t);
  await webhook(received.url).deliver(batch(0, 2), open);
  await webhook(received.url, { previousSecret: 'old-secret' }).deliver(batch(3, 3), open);
  const [first, second] = received.accepted;
  t.equal(first?.body, text(0, 2));
  matches(t, first?.headers, {
    'content-type': 'application/x-ndjson',
    'x-halo-event-id': `audit-siem-${EPOCH}-0-2`,
  });
  const sign = (secret: string, call = second): string => {
    const signed = `${String(call?.headers['x-halo-timestamp'])}.${call?.body ?? ''}`;
    return `v1=${createHmac('sha256', secret).update(signed).digest('hex')}`;
  };
  t.equal(first?.headers['x-halo-signature'], sign('new-secret', first));
  const both = `${sign('new-secret')},${sign('old-secret')}`;
  t.equal(second?.headers['x-halo-signature'], both);
  const ageSeconds = Date.now() / 1_000 - Number(first?.headers['x-halo-timestamp']);
  t.ok(ageSeconds >= 0 && ageSeconds < 60, 'seconds since the epoch');
});

t.test('any status but 2xx is a failure, and redirects are not followed', async (t) => {
  const received = await receiver(t);
  const sink = webhook(received.url);
  for (const status of [301, 307, 400, 404, 413, 500, 503]) {
    received.responseMode = status;
    const expected = { code: 'webhook_refused', message: `the webhook returned status ${status}` };
    await rejectsWith(t, sink.deliver(batch(0, 1), open), expected);
  }
  t.equal(received.calls.length, 7);
  for (const status of [200, 202, 204]) {
    received.responseMode = status;
    await sink.deliver(batch(0, 1), open);
  }
});

t.test('a receiver’s Retry-After header is parsed', async (t) => {
  const received = await receiver(t);
  received.responseMode = 429;
  received.headers = { 'retry-after': '7' };
  const sink = webhook(received.url);
  const retryAfter = (): Promise<number | undefined> =>
    sink.deliver(batch(0, 1), open).then(
      () => -1,
      (error: unknown) => (error as CodedError).retryAfterSeconds,
    );
  t.equal(await retryAfter(), 7);
  received.headers = { 'retry-after': new Date(Date.now() + 90_000).toUTCString() };
  const seconds = (await retryAfter()) ?? 0;
  t.ok(seconds > 60 && seconds <= 90, `${seconds} s`);
  for (const nonsense of ['soon', '', '-5', 'Sun, 06 Nov 1994 08:49:37 GMT']) {
    received.headers = { 'retry-after': nonsense };
    t.equal(await retryAfter(), undefined, nonsense);
  }
});

t.test('the host’s next address is tried when the first is unreachable', async (t) => {
  const received = await receiver(t);
  const url = new URL(received.url);
  url.hostname = 'siem.example';
  const both: ResolveHost = async () => [
    { address: '::1', family: 6 },
    { address: '127.0.0.2', family: 4 },
    { address: '127.0.0.1', family: 4 },
  ];
  await webhook(url.href, {}, both).deliver(batch(0, 1), open);
  t.equal(received.accepted[0]?.headers.host, url.host);
});

t.test('an aborted delivery closes its connection', async (t) => {
  const received = await receiver(t);
  received.responseMode = 'swallow';
  const stop = new AbortController();
  const delivering = webhook(received.url).deliver(batch(0, 1), stop.signal);
  await eventually(() => received.inFlight === 1, 10_000, 'it was sent');
  stop.abort();
  await rejectsWith(t, delivering, { code: 'webhook_unreachable' });
  await eventually(() => received.inFlight === 0, 10_000, 'the connection is closed');
});

t.test('a refused connection and an unknown host have different messages', async (t) => {
  const received = await WebhookReceiver.start();
  const { url } = received;
  await received.close();
  const refused = webhook(url).deliver(batch(0, 1), open);
  await rejectsWith(t, refused, { message: 'the webhook is unreachable (ECONNREFUSED)' });
  const none: ResolveHost = () => Promise.reject(new Error('no such host'));
  const unknown = webhook('https://nowhere.example/', {}, none).deliver(batch(0, 1), open);
  await rejectsWith(t, unknown, {
    code: 'webhook_unreachable',
    message: 'the webhook host was not found',
  });
});

t.test('private addresses are rejected unless allowed', async (t) => {
  const received = await receiver(t);
  const rejection = { code: 'webhook_address_refused' };
  const closed = { allowPrivate: false };
  await rejectsWith(t, webhook(received.url, closed).deliver(batch(0, 1), open), rejection);
  const local: ResolveHost = async () => [{ address: '127.0.0.1', family: 4 }];
  const named = webhook('https://inside.example/', closed, local);
  await rejectsWith(t, named.deliver(batch(0, 1), open), rejection);
  t.equal(received.calls.length, 0, 'no request was sent');
  const privates = ['127.0.0.1', '10.1.2.3', '172.16.0.1', '192.168.1.1', '169.254.169.254'];
  const more = ['100.64.0.1', '0.0.0.0', '224.0.0.1', '255.255.255.255', '::1', '::'];
  const six = ['fe80::1', 'fc00::1', 'ff02::1', '::ffff:10.0.0.1', '64:ff9b::a00:1', 'no address'];
  for (const address of [...privates, ...more, ...six]) t.notOk(isPublic(address), address);
  for (const address of ['192.0.1.1', '8.8.8.8', '2606:4700::1111', '::ffff:8.8.8.8']) {
    t.ok(isPublic(address), address);
  }
});

t.test('a host is resolved once, so DNS rebinding has no effect', async (t) => {
  const good = await receiver(t);
  const bad = await receiver(t);
  let callCount = 0;
  const rebinding: ResolveHost = async () => {
    callCount += 1;
    return [{ address: callCount === 1 ? '127.0.0.1' : '127.0.0.2', family: 4 }];
  };
  const url = new URL(good.url);
  url.hostname = 'rebound.example';
  await webhook(url.href, {}, rebinding).deliver(batch(0, 1), open);
  t.equal(callCount, 1);
  t.equal(good.accepted[0]?.headers.host, url.host, 'Host keeps the host name');
  t.equal(bad.calls.length, 0);
});

t.test('the certificate must match the host and have a trusted issuer', async (t) => {
  const { key, certificate: cert } = selfSigned('siem.example');
  const names: string[] = [];
  const SNICallback = (
    name: string,
    done: (error: null, context?: SecureContext) => void,
  ): void => {
    names.push(name);
    done(null, createSecureContext({ key, cert }));
  };
  const server = createServer({ key, cert, SNICallback }, (_request, response) => response.end());
  server.listen(0, '127.0.0.1');
  await eventually(() => server.listening, 5_000);
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const local: ResolveHost = async () => [{ address: '127.0.0.1', family: 4 }];
  const sink = webhook(`https://siem.example:${port}/`, {}, local);
  await rejectsWith(t, sink.deliver(batch(0, 1), open), {
    message:
      /^the webhook is unreachable \(DEPTH_ZERO_SELF_SIGNED_CERT; .*HALO_OUTBOUND_CA_FILE\)$/,
  });
  t.strictSame(names, ['siem.example'], 'SNI uses the host name');
});

t.test('the documented signature check accepts only genuine deliveries', async (t) => {
  const page = readFileSync(
    new URL('../../../../docs/reference/http-api.md', import.meta.url),
    'utf8',
  );
  const [, code = ''] = /```js\n([\s\S]*?)```/.exec(page) ?? [];
  const path = join(t.testdir(), 'receiver.mjs');
  writeFileSync(path, `${code}\nexport { isFromHalos };\n`);
  const { isFromHalos } = (await import(path)) as {
    isFromHalos(headers: object, body: string, secret: string): boolean;
  };
  const received = await receiver(t);
  await webhook(received.url, { previousSecret: 'old-secret' }).deliver(batch(0, 2), open);
  const { headers, body } = received.accepted[0] ?? { headers: {}, body: '' };
  t.ok(isFromHalos(headers, body, 'new-secret'));
  t.ok(isFromHalos(headers, body, 'old-secret'));
  t.notOk(isFromHalos(headers, body, 'another'));
  t.notOk(isFromHalos(headers, `${body} `, 'new-secret'));
  t.notOk(isFromHalos({ ...headers, 'x-halo-timestamp': '1' }, body, 'new-secret'));
  t.notOk(isFromHalos({}, body, 'new-secret'));
});
