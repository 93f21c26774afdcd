/** Many WebSocket upgrades at once. */
import t from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { type MockCall, startFront, until } from '#test/fixtures/http/http-front.js';
import { GATEWAY_TOKEN, PushFront } from '#test/fixtures/http/push-front.js';
import { type NotUpgraded, StreamClient } from '#test/fixtures/http/stream-client.js';

/** The limit per token and HTTP thread (`STREAMS_PER_TOKEN_MAX`). */
const STREAMS = 100;
const WAVES = 10;

t.test('none of 1,000 connections opened in waves of 100 is lost', async (t) => {
  const push = await PushFront.start();
  t.teardown(() => push.close());
  await until(() => push.front.server.snapshot().push?.version === 0);
  push.kill('a');
  const lost: string[] = [];
  for (let wave = 0; wave < WAVES; wave += 1) {
    const opened = await Promise.allSettled(
      Array.from({ length: STREAMS }, () =>
        StreamClient.open(push.front.url, { token: GATEWAY_TOKEN, acks: true }),
      ),
    );
    const clients = opened.flatMap((result) =>
      result.status === 'fulfilled' ? [result.value] : [],
    );
    for (const result of opened) {
      if (result.status === 'rejected') lost.push(`wave ${wave}: ${result.reason}`);
    }
    push.kill(`wave-${wave}`);
    const { version } = push;
    await until(() =>
      clients.every(({ list, closed }) => list.version === version || closed !== undefined),
    );
    for (const { closed, list } of clients) {
      if (closed !== undefined) lost.push(`wave ${wave}: closed with ${closed.code}`);
      lost.push(...list.faults);
    }
    for (const client of clients) client.destroy();
    await until(() => push.front.server.snapshot().push?.streams === 0);
  }
  t.strictSame(lost, []);
});

t.test('the per-token limit holds for hundreds of simultaneous upgrades', async (t) => {
  const calls: MockCall[] = [];
  const front = await startFront({
    gateways: (one) => {
      if (one.kind === 'authenticate') calls.push(one);
      return one.kind === 'report' ? { answer: true } : undefined;
    },
  });
  t.teardown(() => front.close());
  await until(() => front.server.snapshot().push?.version === 7);
  const opening = Array.from({ length: 4 * STREAMS }, () =>
    StreamClient.open(front.url, { token: GATEWAY_TOKEN }),
  );
  const opened = Promise.allSettled(opening);
  await until(() => calls.length === opening.length);
  // Deliver all responses in one event-loop iteration, as a batched message from the actor does.
  for (const { sink } of calls) sink.answered('gw_1', systemClock.monotonicMs());
  const clients: StreamClient[] = [];
  const codes: string[] = [];
  for (const result of await opened) {
    if (result.status === 'fulfilled') clients.push(result.value);
    else codes.push((result.reason as NotUpgraded).code);
  }
  t.equal(clients.length, STREAMS);
  t.strictSame(codes, Array(3 * STREAMS).fill('too_many_streams'));
  t.equal(front.server.snapshot().push?.streams, STREAMS);
  for (const client of clients) client.destroy();
  await until(() => front.server.snapshot().push?.streams === 0);
});
