/** Prints a new token, or writes it to a file and optionally keeps that file fresh. */

import { ApiError } from '#command-line/api/api.js';
import { readAs } from '#command-line/api/read-response.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import type { CommandOutput, Output } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { systemRandom } from '#runtime/random.js';
import { backoffMs } from '#runtime/time/backoff.js';
import { type Clock, delay, systemClock } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { tokenResponse } from '../schemas.js';

const PAUSE_MIN_MS = 1_000;
const RETRY_PAUSE_MAX_MS = 30_000;
const WAKE_CHECK_MS = 5_000;

/** Gets a token with `request`, and prints or stores it. */
export type Delivery = (
  request: () => Promise<unknown>,
  output: Output,
) => Promise<CommandOutput | undefined>;

/** Returns the delivery that `--output` and `--watch` select. */
export function deliveryOf(given: GivenOptions<string>): Delivery {
  const path = given.text('output');
  if (given.on('watch') && path === undefined) throw new UsageError('--watch requires --output');
  return async (request, output) => {
    if (path === undefined) {
      const value = await request();
      return { value, text: `${readAs(tokenResponse, value).access_token}\n` };
    }
    const renew = async (): Promise<number> => {
      const { access_token: token, expires_in: seconds } = readAs(tokenResponse, await request());
      await replacePrivateFile(path, token, systemRandom);
      return seconds * 1000;
    };
    if (given.on('watch')) await keepFresh(renew, output, systemClock);
    else await renew();
    return undefined;
  };
}

/**
 * Renews the token at half its lifetime, which `renew` returns in milliseconds. An outage is
 * retried indefinitely. A rejection is retried while the last token is still valid, because the
 * source token may be about to rotate.
 */
export async function keepFresh(
  renew: () => Promise<number>,
  output: Output,
  clock: Clock,
): Promise<never> {
  using _alive = keepProcessAlive();
  let validUntilMs = Number.NEGATIVE_INFINITY;
  const bounds = { backoffMinMs: PAUSE_MIN_MS, backoffMaxMs: RETRY_PAUSE_MAX_MS };
  let failures = 0;
  for (;;) {
    let pauseMs: number;
    try {
      const lifetimeMs = await renew();
      validUntilMs = clock.wallMs() + lifetimeMs;
      pauseMs = Math.max(lifetimeMs / 2, PAUSE_MIN_MS);
      failures = 0;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const { status = 503 } = error.problem;
      const isRejection = status < 500 && status !== 429;
      if (isRejection && clock.wallMs() >= validUntilMs) throw error;
      failures += 1;
      pauseMs = backoffMs(failures, bounds);
      output.err(`halo: ${printable(error.message)} (retrying in ${pauseMs / 1000} s)\n`);
    }
    await pause(clock, pauseMs);
  }
}

/**
 * Waits for `pauseMs`. Timers stand still while a laptop sleeps, so the wall clock also ends the
 * pause.
 */
async function pause(clock: Clock, pauseMs: number): Promise<void> {
  const untilMs = clock.wallMs() + pauseMs;
  for (let leftMs = pauseMs; leftMs > 0 && clock.wallMs() < untilMs; leftMs -= WAKE_CHECK_MS) {
    await delay(clock, Math.min(leftMs, WAKE_CHECK_MS));
  }
}
