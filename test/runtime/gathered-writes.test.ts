/** Gathered writes, through a channel to an actor whose commits take a fixed time. */
import t from 'tap';
import { ActorChannel } from '#runtime/actors/actor-channel.js';
import { askForValue } from '#runtime/actors/ask.js';
import { GATHER_MS } from '#runtime/actors/gathered-writes.js';
import { delay } from '#runtime/time/clock.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

const COMMIT_MS = 3;

function connect() {
  const clock = new SimulatedClock();
  const channel = new ActorChannel(clock, () => true);
  const sizes: number[] = [];
  const latencies: number[] = [];
  channel.attach({
    close: () => undefined,
    postMessage: ({ group, payloads }) => {
      sizes.push(payloads.length);
      const response = { type: 'answer', group, answers: payloads, freshSinceMs: 0 } as const;
      clock.schedule(() => channel.receive(response), COMMIT_MS);
    },
  });
  const write = async (): Promise<void> => {
    const startMs = clock.monotonicMs();
    await askForValue(channel.ref('toy'), 'write', 1, { gathered: true });
    latencies.push(clock.monotonicMs() - startMs);
  };
  /** Sends at a steady rate, without waiting for responses. */
  const pace = async (count: number, gapMs: number): Promise<void> => {
    for (let sent = 0; sent < count; sent += 1) {
      void write().catch(() => undefined);
      await clock.advance(gapMs);
    }
  };
  return { clock, channel, sizes, latencies, write, pace };
}

t.test('a lone caller never waits, also after a period of load', async (t) => {
  const { clock, latencies, pace, write } = connect();
  await pace(100, 2);
  await clock.advance(2 * GATHER_MS);
  latencies.length = 0;
  void (async () => {
    for (let sent = 0; sent < 20; sent += 1) await write();
  })();
  await clock.advance(1_000);
  t.strictSame(latencies, Array(20).fill(COMMIT_MS));
});

t.test('callers that send again upon each response wait only for each other', async (t) => {
  const { clock, latencies, write } = connect();
  const endMs = clock.monotonicMs() + 300;
  for (const startMs of [0, 1, 2]) {
    void delay(clock, startMs).then(async () => {
      while (clock.monotonicMs() < endMs) await write();
    });
  }
  await clock.advance(299);
  t.ok(latencies.length > 250, `${latencies.length} writes`);
  t.strictSame(new Set(latencies.slice(10)), new Set([COMMIT_MS]));
});

t.test('under steady load, messages are large and no call waits beyond the limit', async (t) => {
  const { clock, sizes, latencies, pace } = connect();
  await pace(500, 2);
  await clock.advance(2 * GATHER_MS);
  t.equal(latencies.length, 500);
  t.ok(sizes.length < 70, `${sizes.length} messages`);
  t.ok(Math.max(...latencies) <= GATHER_MS + COMMIT_MS);
});

t.test('a call that still waits when the actor stops is known not to have run', async (t) => {
  const { clock, channel, sizes, pace, write } = connect();
  await pace(101, 2);
  const sent = sizes.length;
  const waiting = write().catch(({ code }) => code);
  await clock.advance(0);
  t.equal(sizes.length, sent);
  channel.detach();
  t.equal(await waiting, 'actor_restarted');
  t.equal(channel.pendingCount, 0);
});
