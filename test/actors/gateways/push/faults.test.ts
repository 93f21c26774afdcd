/** Gateway connections with a faulty client or replica. */
import t from 'tap';
import { TICK_MS } from '#actors/gateways/push/kill-streams.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { until } from '#test/fixtures/http/http-front.js';
import { PushFront } from '#test/fixtures/http/push-front.js';
import { matches } from '#test/fixtures/match.js';

const FACTOR = 8;
/** The longest wait takes five seconds on an idle machine. */
const WITHIN_MS = 90_000;

/**
 * Runs up to eight times as fast as real time, and advances only with the server's ticks. Pings are
 * counted in ticks, so late timers would otherwise leave fewer of them before a deadline.
 */
function tickClock(): Clock {
  let nowMs = systemClock.monotonicMs();
  return {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule: (callback, delayMs) => {
      const dueMs = nowMs + delayMs;
      return systemClock.schedule(() => {
        if (delayMs === TICK_MS) nowMs = Math.max(nowMs, dueMs);
        callback();
      }, delayMs / FACTOR);
    },
  };
}

async function start(clock?: Clock): Promise<PushFront> {
  const push = await PushFront.start(clock);
  t.teardown(() => push.close());
  await until(() => push.front.server.snapshot().push?.version === 0);
  return push;
}

/**
 * Confirms the list every 50 ms, as the actor's broadcasts do. Returns a function that stops it.
 */
function confirming(push: PushFront): () => void {
  const timer = setInterval(() => push.confirm(), 50);
  t.teardown(() => clearInterval(timer));
  return () => clearInterval(timer);
}

t.test('a client that never reads is closed with 4408 and blocks no other', async (t) => {
  const push = await start();
  const slow = await push.open();
  const other = await push.open({ acks: true });
  await until(() => slow.frames.length > 0);
  slow.pause();
  let round = 0;
  const closed = (): number => push.front.server.snapshot().push?.closed['4408'] ?? 0;
  for (; closed() === 0 && round < 400; round += 1) {
    push.kill(...Array.from({ length: 500 }, (_, id) => `a${id}-${round}`));
    const { version } = push;
    await until(() => other.list.version === version || other.closed !== undefined);
    t.equal(other.closed, undefined, `round ${round}`);
    push.entries.clear();
  }
  t.equal(closed(), 1, `after ${round} rounds`);
  matches(t, push.front.server.snapshot().push, { streams: 1 });
  slow.resume();
  await until(() => slow.closed !== undefined);
  t.equal(slow.closed?.code, 4408, 'closed once it reads');
  t.strictSame(slow.list.faults, [], 'frames arrived in order');
  t.strictSame(other.list.faults, []);
  t.equal(other.closed, undefined);
});

t.test('a client that reads no page of its snapshot is closed with 4408', async (t) => {
  const push = await start(tickClock());
  confirming(push);
  for (let part = 0; part < 60; part += 1) {
    push.kill(...Array.from({ length: 500 }, (_, id) => `a${id}-${part}`));
  }
  const slow = await push.open();
  slow.pause();
  const other = await push.open();
  await until(() => other.list.version === push.version, WITHIN_MS);
  await until(() => push.front.server.snapshot().push?.closed['4408'] === 1, WITHIN_MS);
  t.equal(other.closed, undefined);
  slow.destroy();
});

t.test('a silent peer is dropped, and one that responds to pings stays', async (t) => {
  const push = await start(tickClock());
  confirming(push);
  const dead = await push.open();
  const alive = await push.open();
  dead.respondsToPings = false;
  await until(() => push.front.server.snapshot().push?.closed['silent'] === 1, WITHIN_MS);
  await until(() => dead.closed !== undefined);
  t.ok(dead.pings >= 2, 'it was pinged');
  t.equal(alive.closed, undefined);
  // Every third heartbeat comes with a ping, however late a busy machine sends them.
  const heartbeats = alive.ofType('heartbeat').length;
  t.ok(heartbeats >= 3 * alive.pings - 2, `${heartbeats} heartbeats, ${alive.pings} pings`);
});

t.test('after 10 s without updates, a replica closes and rejects connections', async (t) => {
  const push = await start(tickClock());
  const stop = confirming(push);
  const client = await push.open();
  await until(() => client.ofType('heartbeat').length >= 3, WITHIN_MS);
  t.equal(client.closed, undefined, 'open while updates arrive');
  stop();
  await until(() => client.closed !== undefined, WITHIN_MS);
  t.equal(client.closed?.code, 1013);
  const rejected = await push.open().catch((error: unknown) => error);
  matches(t, rejected, { status: 503, code: 'store_unavailable' });
  push.confirm();
  const again = await push.open();
  await until(() => again.frames.length > 0);
});

t.test('a stalled process handles pending updates before it checks staleness', async (t) => {
  let aheadMs = 0;
  const push = await start({
    ...systemClock,
    monotonicMs: () => systemClock.monotonicMs() + aheadMs,
  });
  const client = await push.open();
  await until(() => client.frames.length > 0);
  aheadMs = 20_000;
  await until(() => client.closed !== undefined);
  t.equal(client.closed?.code, 1013, 'closed without updates');
  const other = await PushFront.start({
    ...systemClock,
    monotonicMs: () => systemClock.monotonicMs() + aheadMs,
  });
  t.teardown(() => other.close());
  await until(() => other.front.server.snapshot().push?.version === 0);
  const kept = await other.open();
  await until(() => kept.frames.length > 0);
  aheadMs = 40_000;
  const reports = other.reports.length;
  // The first tick after the stall sends a report. The update must arrive before the next.
  await until(() => other.reports.length > reports);
  other.confirm();
  const seen = kept.frames.length;
  await until(() => kept.frames.length > seen, 10_000);
  t.equal(kept.closed, undefined);
});
