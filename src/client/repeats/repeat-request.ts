/**
 * Sends one API request for `halo`, `halod` or the console, and repeats it while Halos is
 * unavailable, because another attempt may reach a healthy replica. `attempts.ts` schedules the
 * attempts. The route's `Repeat` class (`route-repeats.ts`) decides what is allowed:
 *
 * - `safe`: attempts may overlap.
 * - `numbered`: attempts may overlap, but each carries its number, and only the newest counts.
 * - `slow`: an attempt starts only after the previous one has failed.
 * - `never`: as `slow`, but not after an attempt that is in doubt, which may have taken effect.
 */
import { AttemptBudget } from './attempt-budget.js';
import { FIRST_TURN_MS, runAttempts, type Timers, usualTurnMs } from './attempts.js';
import type { Outage } from './outage.js';
import { ATTEMPT_PARAMETER, type Repeat, repeatOf } from './route-repeats.js';

/**
 * The attempts of one request. A balancer that picks one of two replicas at random then misses the
 * ready one in only one of 4,096 requests.
 */
const ATTEMPTS_MAX = 12;
/** The attempts after a refused connection, which usually means that no server runs there. */
const REFUSED_ATTEMPTS_MAX = 3;
/**
 * The pause after each failure, 1.75 s in all. Later attempts come in pairs because of round-robin
 * balancers. Other clients retry until they reach a ready replica, so after a pause the balancer
 * usually picks the bad one next. An immediate second attempt then reaches a ready one.
 */
const PAUSES_MS = [0, 50, 100, 0, 400, 0, 400, 0, 400, 0, 400];
/** The least time for an attempt. One with less would only leave its outcome in doubt. */
const ATTEMPT_MS_MIN = 400;
/** With `mustTryAgain`, the second attempt starts this long before the deadline at the latest. */
const LAST_CHANCE_MS = 1_000;

/** Lets one request use all its attempts. The first attempt and the first retry are free. */
export const ATTEMPTS_BURST = ATTEMPTS_MAX - 2;

/**
 * What the attempts of a write share. A caller that repeats the write itself passes the same again.
 */
export interface WriteIdentity {
  /** The `Idempotency-Key`. */
  readonly key: string;
  /** The number of attempts so far. */
  attempts: number;
}

export interface Attempt {
  /** The request's URL, with the attempt's number if the route needs it. */
  readonly url: string;
  readonly isRepetition: boolean;
  /** The time until the request's deadline. */
  readonly leftMs: number;
  /** Aborts if another attempt ends the request first. */
  readonly signal: AbortSignal;
}

export interface RepeatedRequest<Value> {
  readonly method: string;
  /** The path from the server's root, and the query. */
  readonly url: string;
  readonly identity?: WriteIdentity | undefined;
  /** Each attempt has a body of its own, such as a new proof, so any route allows it. */
  readonly isRenewed?: boolean;
  /** The deadline of all attempts. */
  readonly withinMs: number;
  readonly timers: Timers;
  /** Default: a budget for this request alone. */
  readonly budget?: AttemptBudget | undefined;
  /** A silent first attempt gets a second one, even if the budget is used up. */
  readonly mustTryAgain?: boolean | undefined;
  send(attempt: Attempt): Promise<Value>;
  /** Classifies an error; undefined for one that another attempt would get too. */
  outageOf(error: unknown): Outage | undefined;
}

type Ended<Value> = { readonly value: Value } | { readonly error: unknown };

export type RepeatOutcome<Value> = Ended<Value> & {
  readonly repeat: Repeat;
  /** An attempt without a usable response has changed something, or may still do so. */
  readonly isInDoubt: boolean;
};

/** Resolves with the result that ends the request, or else with the last error. Never rejects. */
export async function repeatRequest<Value>(
  request: RepeatedRequest<Value>,
): Promise<RepeatOutcome<Value>> {
  const { method, timers, withinMs, identity = { attempts: 0 } } = request;
  const repeat = request.isRenewed ? 'safe' : repeatOf(method, request.url);
  const endMs = timers.monotonicMs() + withinMs;
  const leftMs = (): number => endMs - timers.monotonicMs();
  const outageOf = (ended: Ended<Value>) =>
    'error' in ended ? request.outageOf(ended.error) : undefined;
  const open = new Set<AbortController>();
  let newest = 0;
  let isInDoubt = false;
  /** The time of the slowest result that was discarded, because a newer attempt had started. */
  let outdatedMs = 0;

  async function send(count: number): Promise<Ended<Value>> {
    newest = count;
    identity.attempts += 1;
    const url = repeat === 'numbered' ? numbered(request.url, identity.attempts) : request.url;
    const startMs = timers.monotonicMs();
    const abort = new AbortController();
    open.add(abort);
    const attempt = { url, isRepetition: count > 1, leftMs: leftMs(), signal: abort.signal };
    const ended = await request.send(attempt).then(
      (value) => ({ value }),
      (error: unknown) => ({ error }),
    );
    open.delete(abort);
    const outage = outageOf(ended);
    const isDiscarded = outage === undefined && isOutdated(count);
    if (isDiscarded) outdatedMs = Math.max(outdatedMs, timers.monotonicMs() - startMs);
    isInDoubt ||= (isDiscarded && 'value' in ended) || outage === 'in doubt';
    return ended;
  }

  function isOutdated(count: number): boolean {
    return repeat === 'numbered' && count < newest;
  }

  function turnMs(count: number): number | undefined {
    if (repeat === 'never' || repeat === 'slow' || count >= ATTEMPTS_MAX) return undefined;
    // Only the newest attempt counts, so it needs more time than a slow server has just taken.
    if (repeat === 'numbered') return Math.max(FIRST_TURN_MS, 2 * outdatedMs);
    return Math.min(usualTurnMs(count), withinMs / 2);
  }

  function pauseMs(failure: Ended<Value>, count: number): number | undefined {
    if (repeat === 'never' && isInDoubt) return undefined;
    const attemptsMax = outageOf(failure) === 'refused' ? REFUSED_ATTEMPTS_MAX : ATTEMPTS_MAX;
    return count < attemptsMax ? PAUSES_MS[Math.min(count, PAUSES_MS.length) - 1] : undefined;
  }

  const { result, isRunning } = await runAttempts<Ended<Value>>(timers, {
    withinMs: withinMs - ATTEMPT_MS_MIN,
    budget: request.budget ?? new AttemptBudget(ATTEMPTS_BURST),
    send,
    isFinal: (ended, count) => !isOutdated(count) && outageOf(ended) === undefined,
    turnMs,
    pauseMs,
    isNextFree: (count, hasFailed) =>
      count === 1 && (hasFailed || (request.mustTryAgain === true && leftMs() <= LAST_CHANCE_MS)),
  });
  const outcome = { repeat, isInDoubt: method !== 'GET' && (isInDoubt || isRunning), ...result };
  for (const abort of open) abort.abort();
  return outcome;
}

function numbered(url: string, attempt: number): string {
  return `${url}${url.includes('?') ? '&' : '?'}${ATTEMPT_PARAMETER}=${attempt}`;
}
