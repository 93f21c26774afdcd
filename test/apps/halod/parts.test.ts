/** The schedule, fact files and proxy selection of `halod`, without a server. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { collectFacts } from '#apps/halod/facts.js';
import { proxyFor } from '#apps/halod/proxy.js';
import { type Attempt, Schedule } from '#apps/halod/schedule.js';
import { networkFindings } from '#apps/halod/status/network.js';
import { seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

const DONE = { isFailed: false, retryAfterMs: 0 };
const FAILED = { isFailed: true, retryAfterMs: 0 };

/** Returns a function that gives the seconds of running time until the next report. */
function scheduled() {
  let runningMs = 0;
  let wallMs = 0;
  let pendingJumpMs = 0;
  const clock = {
    ...systemClock,
    wallMs: () => wallMs,
    schedule: (callback: () => void, delayMs: number) => {
      queueMicrotask(() => {
        runningMs += delayMs;
        wallMs += delayMs + pendingJumpMs;
        pendingJumpMs = 0;
        callback();
      });
      return { cancel: () => undefined };
    },
  };
  const { signal } = new AbortController();
  const schedule = new Schedule(300_000, { clock, random: seededRandom(1) }, signal);
  return async (last: Attempt, { jumpMs = 0, isChanged = false } = {}): Promise<number> => {
    runningMs = 0;
    pendingJumpMs = jumpMs;
    await schedule.wait(last, () => isChanged);
    return runningMs / 1000;
  };
}

t.test('reports have jitter, back off after failures, and follow a wake', async (t) => {
  const next = scheduled();
  const within = (seconds: number, min: number, max: number): boolean =>
    t.ok(seconds >= min && seconds <= max, `${seconds} s is from ${min} to ${max}`);
  const regular = [await next(DONE), await next(DONE), await next(DONE)];
  for (const seconds of regular) within(seconds, 270, 330);
  t.equal(new Set(regular).size, 3);
  for (const max of [10, 20, 40, 80, 160, 300, 300]) within(await next(FAILED), max / 2, max);
  within(await next({ ...FAILED, retryAfterMs: 900_000 }), 900, 990);
  within(await next({ ...FAILED, retryAfterMs: 1e12 }), 3_600, 3_960);
  within(await next(DONE, { jumpMs: 60_000 }), 12, 15);
  within(await next(DONE, { jumpMs: -1e9 }), 270, 330);
  within(await next({ ...FAILED, retryAfterMs: 900_000 }, { jumpMs: 60_000 }), 840, 930);
});

t.test('a changed fact is reported early, but less so if it keeps changing', async (t) => {
  const next = scheduled();
  const waits: number[] = [];
  for (let count = 0; count < 7; count += 1) waits.push(await next(DONE, { isChanged: true }));
  t.strictSame(waits.slice(0, 5), [10, 20, 40, 80, 160]);
  t.ok(waits.slice(5).every((seconds) => seconds >= 270));
  await next(DONE);
  t.equal(await next(DONE, { isChanged: true }), 10);
});

t.test('fact files are read as editors save them, and bad ones are skipped', async (t) => {
  const directory = t.testdir({});
  const many = Object.fromEntries(Array.from({ length: 64 }, (_, at) => [`f${at}`, at]));
  const good = {
    '10-a.json': '\ufeff{\r\n"a": 1, "b": 1\r\n}\r\n\r\n',
    '20-b.JSON': Buffer.from('\ufeff{"b": "é", "Screen lock": null}', 'utf16le'),
    '.hidden.json': '{',
    'a.json~': '{',
  };
  const bad: Record<string, [string | Buffer, RegExp]> = {
    'array.json': ['[]', /one JSON object/],
    'built-in.json': ['{"os": "other"}', /built-in/],
    'comma.json': ['{\n"c": 1,\n}', /not valid JSON \(line 3\)/],
    'empty.json': ['', /empty/],
    'huge.json': [' '.repeat(70_000), /64 KB/],
    'latin.json': [Buffer.from('{"c": "é"}', 'latin1'), /not valid UTF-8/],
    'long.json': [JSON.stringify({ c: 'x'.repeat(4_000) }), /4 KB/],
    'many.json': [JSON.stringify(many), /64 facts/],
    'name.json': ['{"": 1}', /fact name/],
    'nested.json': ['{"c": 1, "d": {}}', /"d" must be/],
    'notepad.json.txt': ['{}', /ends in \.json/],
  };
  for (const [name, content] of Object.entries(good)) writeFileSync(join(directory, name), content);
  for (const [name, [content]] of Object.entries(bad))
    writeFileSync(join(directory, name), content);
  mkdirSync(join(directory, 'folder.json'));
  const builtIn = collectFacts(join(directory, 'missing'), '1.2.3');
  matches(t, builtIn.facts, { os: String, osVersion: /\d/, halodVersion: '1.2.3' });
  const { facts, warnings } = collectFacts(directory, '1.2.3');
  t.strictSame(facts, { ...builtIn.facts, a: 1, b: 'é', 'Screen lock': null });
  t.equal(warnings.length, Object.keys(bad).length + 1);
  for (const [name, [, why]] of Object.entries(bad)) {
    matches(t, warnings.find((warning) => warning.includes(name))?.split(name)[1], why, name);
  }
});

t.test('a skipped file does not leave the values that it would override', async (t) => {
  const overrides = {
    nested: '{"encrypted": false, "volumes": []}',
    escaped: '{"\\u0065ncrypted": false, "os": "other"}',
    truncated: '{"os": "other", "encrypted" : fal',
    python: "{'encrypted': False}",
    latin: Buffer.from('{"encrypted": false, "by": "é"}', 'latin1'),
    long: JSON.stringify({ encrypted: false, log: 'x'.repeat(4_000) }),
  };
  const directory = t.testdir({ '10-defaults.json': '{"encrypted": true, "other": 1}' });
  const builtIn = collectFacts(join(directory, 'missing'), '1').facts;
  for (const [name, content] of Object.entries(overrides)) {
    writeFileSync(join(directory, '50-disk.json'), content);
    t.strictSame(collectFacts(directory, '1').facts, { ...builtIn, other: 1 }, name);
  }
});

t.test('a client that may not trust the private CA gets a note', async (t) => {
  const fixes = (variables: Record<string, string>, hasOwnCa: boolean) =>
    networkFindings('codex', 'https://halo.example', variables, hasOwnCa).map(({ fix }) => fix);
  t.match(fixes({}, true).join(), /set CODEX_CA_CERTIFICATE/);
  t.strictSame([fixes({ SSL_CERT_FILE: 'ca.pem' }, true), fixes({}, false)], [[], []]);
});

t.test('NO_PROXY exempts hosts, domains, ports and networks', async (t) => {
  const via = (url: string, exempt: string): string | undefined =>
    proxyFor(new URL(url), { HTTPS_PROXY: 'proxy.invalid:3128', NO_PROXY: exempt })?.host;
  for (const exempt of ['*', 'a, B.invalid', '.b.invalid', '*.b.invalid', 'a.b.invalid:443']) {
    t.equal(via('https://a.b.invalid', exempt), undefined, exempt);
  }
  for (const exempt of ['', 'b.invalid', 'ab.invalid:8443', '192.0.2.0/24']) {
    t.equal(via('https://ab.invalid', exempt), 'proxy.invalid:3128', exempt);
  }
  t.equal(via('https://192.0.2.7', '192.0.2.0/24'), undefined);
  t.equal(via('https://localhost', ''), undefined);
  const socks = { https_proxy: 'socks5://proxy.invalid' };
  t.throws(() => proxyFor(new URL('https://a.invalid'), socks), /must be an http/);
});
