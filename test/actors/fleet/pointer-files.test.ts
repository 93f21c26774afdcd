/** The parts of the release pointer that need no server. */
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { verifyPointer } from '#actors/fleet/pointer/jws.js';
import { FETCH_MAX_MS, fetchPointer } from '#actors/fleet/pointer/registry.js';
import { runHalo } from '#apps/halo/program.js';
import { pointerProblems } from '#apps/server/overview/fleet-check.js';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { OutboundClient } from '#http/outbound/client.js';
import { HostLookup } from '#http/outbound/host-lookup.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { POINTER_KEYS, pointerJws, ReleaseRegistry } from '../../fixtures/release-registry.js';

const registry = await ReleaseRegistry.start(t);
const TRUST = { channel: 'stable', keys: [publicKeyOf(POINTER_KEYS.first)] };
const halo = (...args: string[]) => runInProcess(runHalo, ['fleet', ...args]);

/** The deadline passes only when a test calls `expire`. */
function download({ allowPrivate = true, hosts = new HostLookup(), url = registry.url } = {}) {
  const deadlines = new Map<number, () => void>();
  const schedule: Clock['schedule'] = (callback, delayMs) => {
    deadlines.set(delayMs, callback);
    return { cancel: () => undefined };
  };
  const environment = {
    clock: { ...systemClock, schedule },
    outbound: new OutboundClient({ hosts }),
  };
  const { signal } = new AbortController();
  const text = fetchPointer({ url, allowPrivate }, environment, signal);
  return { text, expire: () => deadlines.get(FETCH_MAX_MS)?.() };
}

t.test('keygen and sign-pointer produce a pointer that verifies', async (t) => {
  const directory = t.testdir();
  const keyFile = join(directory, 'release.pem');
  const file = join(directory, 'stable.jws');
  const key = (await halo('keygen', keyFile)).out.trim();
  t.equal(statSync(keyFile).mode & 0o777, 0o600);
  matches(t, await halo('keygen', keyFile), { out: `${key}\n`, err: /already exists/ });
  const sign = (...more: string[]) => halo('sign-pointer', '2.0', 'new', '--key', keyFile, ...more);
  const trust = { channel: 'stable', keys: [key] };
  matches(t, await sign('--previous', 'b2xk===7d', '--output', file), {
    exitCode: 0,
    out: /^Wrote/,
  });
  const { pointer } = await verifyPointer(readFileSync(file, 'utf8').trim(), trust);
  const afterDays = (days: number): number => (pointer.sequence + days * 86_400) * 1000;
  matches(t, pointer, { version: '2.0', digest: 'new', expiresAtMs: afterDays(30) });
  t.strictSame(pointer.previous, [{ digest: 'b2xk==', untilMs: afterDays(7) }]);
  const { out } = await sign('--channel', 'beta', '--sequence', '20261226001');
  const beta = await verifyPointer(out.trim(), { ...trust, channel: 'beta' });
  t.equal(beta.pointer.sequence, 20_261_226_001);

  const many = Array.from({ length: 100 }, () => ['--previous', `${'x'.repeat(200)}=1d`]);
  for (const [args, err] of [
    [['--expires-in', '91d'], /--expires-in must be 1s to 90d/],
    [['--previous', 'old'], /DIGEST=TIME/],
    [['--sequence', '1.5'], /--sequence must be an integer/],
    [['--channel', ' '], /--channel/],
    [['--output', keyFile], /must not be the key file/],
    [many.flat(), /exceeds 16384 bytes/],
  ] as const) {
    matches(t, await sign(...args), { exitCode: 2, err });
  }
  matches(t, await halo('sign-pointer', '2.0', 'new', '--key', file), {
    exitCode: 2,
    err: /Ed25519/,
  });
});

t.test('only a signed JWS of the pointer type with valid claims verifies', async (t) => {
  const [header, payload, signature] = (await pointerJws(5)).split('.');
  const other = (await pointerJws(6)).split('.')[1];
  const unsigned = Buffer.from('{"alg":"none","typ":"halo-pointer+jwt"}').toString('base64url');
  for (const [jws, code, message] of [
    [`${header}.${other}.${signature}`, 'bad_signature', /no key/],
    [`${unsigned}.${payload}.`, 'bad_signature', /no key/],
    ['<html>Not found</html>', 'malformed', /compact JWS/],
    [await pointerJws(5, {}, undefined, { typ: 'halo-mandate+jwt' }), 'malformed', /type/],
    [await pointerJws(5, {}, undefined, { typ: undefined }), 'malformed', /type/],
    [await pointerJws(5, { exp: undefined }), 'malformed', /claim exp/],
    [await pointerJws(5, { exp: Date.now() }), 'malformed', /claim exp/],
    [await pointerJws(5, { sequence: '6' }), 'malformed', /claim sequence/],
    [await pointerJws(5, { previous: [{ digest: 'a' }] }), 'malformed', /previous.0.until/],
  ] as const) {
    await rejectsWith(t, verifyPointer(jws, TRUST), { code, message });
  }
});

t.test('a download accepts a BOM, UTF-16 and CRLF, and at most 16 KB', async (t) => {
  const jws = await pointerJws(5);
  for (const encoding of ['utf8', 'utf16le'] as const) {
    registry.serves = Buffer.from(`\uFEFF${jws}\r\n`, encoding);
    t.equal(await download().text, jws);
  }
  registry.serves = jws.padEnd(16 * 1024);
  t.equal(await download().text, jws);
  registry.serves = (response) => void response.write(jws.padEnd(16 * 1024 + 1));
  await rejectsWith(t, download().text, { code: 'too_large' });
});

t.test(
  'a download follows no redirect, and needs allowPrivate for a private address',
  async (t) => {
    const before = registry.requests;
    registry.serves = (response) => void response.writeHead(302, { location: '/other' }).end();
    await rejectsWith(t, download().text, { code: 'unreachable', message: /302, and redirects/ });
    await rejectsWith(t, download({ allowPrivate: false }).text, { message: /allowPrivate/ });
    t.equal(registry.requests, before + 1);
  },
);

t.test('the deadline covers the name lookup and the body', async (t) => {
  const late = { code: 'unreachable', message: /within 5 seconds/ };
  const unresolved = download({
    hosts: new HostLookup(() => new Promise(() => undefined)),
    url: 'https://registry.example/',
  });
  unresolved.expire();
  await rejectsWith(t, unresolved.text, late);
  const slow = download();
  registry.serves = (response) => void response.write('eyJ', () => slow.expire());
  await rejectsWith(t, slow.text, late);
});

t.test('the overview names a pointer’s most urgent problem', async (t) => {
  const valid = { state: 'valid', channel: 'stable', expiresAtMs: 48 * 3_600_000 } as const;
  const failing = { ...valid, error: { code: 'unreachable', detail: 'Down.', sinceMs: 0 } };
  for (const [status, hours, problems] of [
    [valid, 23, []],
    [failing, 23, ['warning release_pointer_failing']],
    [failing, 25, ['warning release_pointer_expiring']],
    [{ ...failing, state: 'expired' }, 49, ['critical release_pointer_invalid']],
  ] as const) {
    const found = pointerProblems(status, hours * 3_600_000);
    t.strictSame(
      found.map(({ severity, code }) => `${severity} ${code}`),
      problems,
    );
  }
});
