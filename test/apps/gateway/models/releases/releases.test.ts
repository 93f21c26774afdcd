/** The unit that a call under a release is assigned by, and the outcome that is reported for it. */
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import t from 'tap';
import type { Model } from '#apps/gateway/config/config.js';
import { type ErrorCode, Rejection } from '#apps/gateway/errors.js';
import type { Endpoint } from '#apps/gateway/models/endpoints.js';
import { ReleaseCall } from '#apps/gateway/models/releases/releases.js';
import type { RelayResult } from '#apps/gateway/models/response/relay-contract.js';
import type { Caller, Releases } from '#client/gateway.js';
import type { Clock } from '#runtime/time/clock.js';

const ANN: Caller = { user: 'ann', device: 'laptop', root: 'token-1', teams: [] };

function begin(headers = {}, caller = ANN, name = 'messages') {
  const seen = { nowMs: 0, unit: '', outcomes: [] as [number | undefined, string | undefined][] };
  const releases: Pick<Releases, 'variant' | 'record'> = {
    variant: (release, unit) => {
      seen.unit = unit;
      return { release, value: 'b', reason: 'split' };
    },
    record: (variant, { errors }, user) => void (variant && seen.outcomes.push([errors, user])),
  };
  const response = new EventEmitter() as ServerResponse;
  const call = new ReleaseCall(
    { releases: releases as Releases, clock: { monotonicMs: () => seen.nowMs } as Clock },
    {
      endpoint: { name, isFree: name === 'count_tokens' } as Endpoint,
      request: { headers } as IncomingMessage,
      response,
      startMs: 0,
    },
    caller,
  );
  call.choose(
    'r',
    () => ({ price: {} }) as Model,
    () => true,
  );
  const onText = call.watch(undefined);
  const end = (result: Partial<RelayResult>) => {
    call.end(result as RelayResult, 0);
    return seen.outcomes;
  };
  const leave = (atMs: number): void => {
    seen.nowMs = atMs;
    response.emit('close');
  };
  return { seen, call, onText, end, leave };
}

t.test('the unit is the header, else the session, else a stable caller ID', async (t) => {
  const session = { 'x-claude-code-session-id': 'session' };
  t.equal(begin({ ...session, 'x-halo-unit': 'task' }).seen.unit, 'task');
  t.equal(begin(session).seen.unit, 'session');
  t.equal(begin().seen.unit, 'laptop');
  t.equal(begin({}, { workload: 'ci', root: 'token-2', teams: [] }).seen.unit, 'ci');
});

t.test('a call that is abandoned after two seconds without a response is an error', async (t) => {
  for (const [text, atMs, expected] of [
    [': keep-alive\n\n', 2_000, [[1, 'ann']]],
    [': keep-alive\n\n', 1_999, []],
    ['data: {}\n\n', 9_000, [[0, 'ann']]],
  ] as const) {
    const { onText, leave, end } = begin();
    onText(text);
    leave(atMs);
    onText('data: {"late":true}\n\n');
    t.strictSame(end({ isClientGone: true }), expected, `${text.trim()} ${atMs}`);
  }
});

t.test('the provider’s faults are errors, and denials by Halos are not counted', async (t) => {
  const endedBy = (code: ErrorCode) => begin().end({ rejection: new Rejection(code, '') });
  t.strictSame(begin().end({ hasFailed: true }), [[1, 'ann']]);
  t.strictSame(begin().end({ hasFailed: false }), [[0, 'ann']]);
  for (const code of ['provider_unreachable', 'call_timeout'] as const)
    t.strictSame(endedBy(code), [[1, 'ann']]);
  for (const code of ['killed', 'insufficient_quota', 'shutting_down'] as const)
    t.strictSame(endedBy(code), []);
  const denied = begin();
  denied.call.end(undefined, 0);
  t.strictSame(denied.seen.outcomes, []);
  t.strictSame(begin({}, ANN, 'count_tokens').end({}), []);
});
