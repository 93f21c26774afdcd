/** The admin token file: its format, its creation, and reloading without a restart. */
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { AdminToken } from '#http/callers/authorization.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import type { Log, LogFields } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { parseAdminTokens, watchAdminTokens } from '#startup/admin-tokens.js';
import { rejectsWith, throwsWith } from '../fixtures/match.js';

const ANN = 'a'.repeat(32);
const BOB = `halo_admin_${'b'.repeat(40)}`;
const bare = (name: string, token: string): AdminToken => ({ name, digest: digestOf(token) });
const named = (name: string, token: string): AdminToken => ({ ...bare(name, token), holder: name });

t.test('each line is a token, with or without a name', async (t) => {
  t.strictSame(parseAdminTokens(`${ANN}\n`), [bare('admin', ANN)]);
  t.strictSame(parseAdminTokens(`\n ann:${ANN} \r\n\nbob:${BOB}\n`), [
    named('ann', ANN),
    named('bob', BOB),
  ]);
  t.strictSame(parseAdminTokens(`# ours\nann:${ANN} # since May\n#bob:${BOB}\n`), [
    named('ann', ANN),
  ]);
  t.strictSame(parseAdminTokens(`${ANN}\n${BOB}`), [bare('admin', ANN), bare('admin-2', BOB)]);
  t.strictSame(
    parseAdminTokens(`ann:${ANN}\nann:${BOB}`).length,
    2,
    'one name may have two tokens',
  );
  t.strictSame(parseAdminTokens(`ann:${ANN}\nann:${ANN}`).length, 1);
});

t.test('a line with a role limits its token to that role', async (t) => {
  t.strictSame(parseAdminTokens(`ann:viewer:${ANN}\nbob : approver : ${BOB}`), [
    { ...named('ann', ANN), role: 'viewer' },
    { ...named('bob', BOB), role: 'approver' },
  ]);
  t.strictSame(parseAdminTokens(`ann:admin:${ANN}`), [named('ann', ANN)], 'admin is the default');
  t.strictSame(parseAdminTokens(`viewer:${ANN}`), [named('viewer', ANN)], 'a name is not a role');
  t.equal(firstToken(`ann:viewer:${ANN}`), ANN, 'only the token is returned');
});

t.test('a name can contain an apostrophe', async (t) => {
  const [token] = parseAdminTokens(`O'Brien@example.com:viewer:${ANN}`);
  t.equal(token?.name, "O'Brien@example.com");
  t.equal(token?.holder, "o'brien@example.com");
});

t.test('an invalid token file is reported by line, without revealing its contents', async (t) => {
  const invalid: ReadonlyArray<readonly [string, RegExp]> = [
    ['', /no token/],
    ['\n \n', /no token/],
    [`${ANN}\n${'s'.repeat(31)}`, /line 2 has a token shorter/],
    [`name:${'s'.repeat(31)}`, /line 1 has a token shorter/],
    [`${'s'.repeat(20)} ${'s'.repeat(20)}`, /line 1 has a token with characters that are invalid/],
    [`a:${ANN}:${ANN}`, /line 1 has an unknown role/],
    [`${BOB}\nann:veiwer:${ANN}`, /line 2 has an unknown role: use one of viewer, /],
    [`ann:${ANN}:${BOB}`, /line 1 has an unknown role/],
    [`ann:viewer:${ANN}\nann:${ANN}`, /line 2 repeats a token with a different name or role/],
    [`${ANN}\nANN=${BOB}`, /line 2 contains quotes, NAME=/],
    [`#${ANN}\n;bob:${BOB}`, /line 2 looks like a comment/],
    [`"ann":${ANN}`, /line 1 has an invalid name/],
    [`${'ä'.repeat(40)}`, /invalid in an HTTP header/],
    [`'ann':${ANN}`, /line 1 has an invalid name/],
    [`:${ANN}`, /line 1 has an invalid name/],
    [`two words:${ANN}`, /line 1 has an invalid name/],
    [`ann:${ANN}\nbob:${ANN}`, /line 2 repeats/],
    [Array.from({ length: 257 }, (_, index) => `${ANN}${index}`).join('\n'), /more than 256/],
  ];
  for (const [text, message] of invalid) {
    throwsWith(
      t,
      () => parseAdminTokens(text),
      { code: 'admin_tokens_invalid', message },
      text.slice(0, 50),
    );
    try {
      parseAdminTokens(text);
    } catch (error) {
      t.notMatch(String(error), /s{20}|a{20}|ä/);
    }
  }
});

/** Starts a file watch with manually run timers, and captures its output. */
async function startWatch(path: string) {
  let due: (() => void) | undefined;
  const clock: Clock = {
    ...systemClock,
    schedule: (callback) => {
      due = callback;
      const cancel = (): void => {
        due = undefined;
      };
      return { cancel };
    },
  };
  const logged: string[] = [];
  const capture = (fields: LogFields, message: string): void =>
    void logged.push(`${message} ${JSON.stringify(fields)}`);
  const log: Log = { debug: capture, info: capture, warn: capture, error: capture };
  const seen: Array<readonly AdminToken[]> = [];
  const watch = await watchAdminTokens({
    path,
    clock,
    random: systemRandom,
    log,
    onTokens: (tokens) => seen.push(tokens),
  });
  const poll = async (): Promise<void> => {
    const callback = due;
    due = undefined;
    callback?.();
    // A poll is complete when it has scheduled the next one.
    const deadlineMs = Date.now() + 30_000;
    while (callback !== undefined && due === undefined && Date.now() < deadlineMs) {
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { watch, poll, seen, logged, armed: () => due !== undefined };
}

t.test('a missing file is created with a new token that only its owner can read', async (t) => {
  const path = join(t.testdir({}), 'deep', 'admin-token');
  const previous = process.umask(0);
  t.teardown(() => process.umask(previous));
  const { seen } = await startWatch(path);
  t.equal(statSync(path).mode & 0o777, 0o600);
  t.equal(statSync(join(path, '..')).mode & 0o777, 0o700);
  const token = readFileSync(path, 'utf8').trim();
  t.equal(isWellFormedSecret(token, 'admin'), true);
  t.strictSame(seen, [[bare('admin', token)]]);
  t.strictSame(readdirSync(join(path, '..')), ['admin-token'], 'no temp file is left');
  const again = await startWatch(path);
  t.strictSame(again.seen, seen);
});

t.test('watchers that create the file concurrently agree on one token', async (t) => {
  const path = join(t.testdir({}), 'admin-token');
  const watches = await Promise.all(Array.from({ length: 8 }, () => startWatch(path)));
  t.equal(new Set(watches.map(({ seen }) => JSON.stringify(seen))).size, 1);
});

t.test('a changed file takes effect after the next poll, without a restart', async (t) => {
  const path = join(t.testdir({ tokens: `ann:${ANN}\n` }), 'tokens');
  const { poll, seen, logged, watch } = await startWatch(path);
  await poll();
  t.equal(seen.length, 1, 'no change, no callback');
  writeFileSync(path, `bob:${BOB}\n`);
  await poll();
  t.strictSame(seen.at(-1), [named('bob', BOB)]);
  t.match(logged.join('\n'), /"names":\["bob"\]/);
  t.notMatch(logged.join('\n'), new RegExp(`${BOB}|${ANN}`), 'no token in the log');
  watch.close();
});

t.test('the swap of a symbolic link is noticed', async (t) => {
  const folder = t.testdir({
    old: { tokens: `ann:${ANN}\n` },
    new: { tokens: `bob:${BOB}\n` },
  });
  symlinkSync('old', join(folder, '..data'));
  symlinkSync('..data/tokens', join(folder, 'tokens'));
  const { poll, seen } = await startWatch(join(folder, 'tokens'));
  t.strictSame(seen, [[named('ann', ANN)]]);
  symlinkSync('new', join(folder, '..next'));
  renameSync(join(folder, '..next'), join(folder, '..data'));
  await poll();
  t.strictSame(seen.at(-1), [named('bob', BOB)]);
});

t.test('a file that becomes invalid is reported once, and the last tokens stay', async (t) => {
  const path = join(t.testdir({ tokens: `ann:${ANN}\n` }), 'tokens');
  const { poll, seen, logged } = await startWatch(path);
  writeFileSync(path, 'short\n');
  await poll();
  await poll();
  t.equal(seen.length, 1);
  t.equal(logged.length, 1);
  t.match(logged[0], /keeping the last valid set.*line 1/);
  rmSync(path);
  await poll();
  t.equal(logged.length, 2, 'a new error is logged');
  writeFileSync(path, `bob:${BOB}\n`);
  await poll();
  t.strictSame(seen.at(-1), [named('bob', BOB)], 'recovers automatically');
});

t.test('a folder holds one token per file, named by the file', async (t) => {
  const folder = t.testdir({
    tokens: {
      ann: `${ANN}\n`,
      bob: `robert:${BOB}\n`,
      '..ignored': 'x',
      'bob~': `${BOB}-of-last-year`,
      'ann.bak': `${ANN}-of-last-year`,
    },
  });
  mkdirSync(join(folder, 'tokens', 'below'));
  const { seen, poll } = await startWatch(join(folder, 'tokens'));
  t.strictSame(seen, [[named('ann', ANN), named('robert', BOB)]]);
  writeFileSync(join(folder, 'tokens', 'carl'), ANN);
  await poll();
  t.equal(seen.length, 1, 'one token under two names is rejected');
  rmSync(join(folder, 'tokens', 'ann'));
  await poll();
  t.strictSame(seen.at(-1), [named('robert', BOB), named('carl', ANN)]);
});

t.test('an invalid file is rejected at startup, and a closed watch stops polling', async (t) => {
  const folder = t.testdir({ bad: 'short\n', good: `ann:${ANN}\n` });
  await rejectsWith(t, startWatch(join(folder, 'bad')), {
    code: 'admin_tokens_invalid',
    message: /bad: the token file/,
  });
  const { watch, armed, poll, seen } = await startWatch(join(folder, 'good'));
  watch.close();
  watch.close();
  t.equal(armed(), false);
  writeFileSync(join(folder, 'good'), `bob:${BOB}\n`);
  await poll();
  t.equal(seen.length, 1);
  chmodSync(join(folder, 'good'), 0o600);
});

t.test('a bare token in a file called admin has no holder', async (t) => {
  const { seen } = await startWatch(t.testdir({ admin: `${ANN}\nadmin:${BOB}\n` }));
  t.strictSame(seen, [[bare('admin', ANN), named('admin', BOB)]]);
});
