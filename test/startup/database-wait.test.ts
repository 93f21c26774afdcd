/** Which errors make a starting server wait for its database, and for how long. */
import t from 'tap';
import type { Log } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { waitingForDatabase } from '#startup/database-wait.js';
import { DatabaseDown, suggestsRestart } from '#storage/postgres/database-error.js';
import { rejectsWith } from '../fixtures/match.js';

const fatal = (code: string, message = '') => ({ code, severity: 'FATAL', message });

t.test('only the errors of a restart are worth waiting for', async (t) => {
  for (const error of [
    ...['57P01', '57P02', '57P03', '08006'].map((code) => fatal(code)),
    fatal('08P01', 'server conn crashed?'),
    ...['ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'ENOENT'].map((code) => ({ code })),
    new Error('Connection terminated unexpectedly'),
    new Error('Client has encountered a connection error and is not queryable'),
  ]) {
    t.ok(suggestsRestart(error), JSON.stringify(error, ['code', 'message']));
  }
  for (const error of [
    ...['28P01', '3D000', '57P04'].map((code) => fatal(code)),
    fatal('08P01', 'unsupported startup parameter: options'),
    fatal('08P01', 'password authentication failed'),
    { code: 'ENOTFOUND' },
    new Error('Query read timeout'),
  ]) {
    t.notOk(suggestsRestart(error), JSON.stringify(error, ['code', 'message']));
  }
});

t.test('the wait ends after a minute with the cause, which is logged once', async (t) => {
  let nowMs = 0;
  const clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule: (callback: () => void, delayMs: number) => {
      nowMs += delayMs;
      queueMicrotask(callback);
      return { cancel: () => undefined };
    },
  };
  const warnings: unknown[] = [];
  const ignore = (): void => undefined;
  const warn = (fields: object): void => void warnings.push(fields);
  const log: Log = { debug: ignore, info: ignore, warn, error: ignore };
  const down = new DatabaseDown(fatal('57P03'));
  const waiting = waitingForDatabase({ clock, log }, () => Promise.reject(down));
  await rejectsWith(t, waiting, { code: 'store_unavailable', message: /57P03/ });
  t.equal(nowMs, 60_000);
  t.strictSame(warnings, [{ error: down.message }]);
});
