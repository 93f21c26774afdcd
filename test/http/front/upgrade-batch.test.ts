/**
 * A native WebSocket upgrade never runs inside the cork of its own response, because the bundled
 * library then closes some connections immediately.
 */
import type { WebSocket } from 'uWebSockets.js';
import t from 'tap';
import { UpgradeBatch } from '#http/front/native/upgrade-batch.js';

t.test('a response is upgraded outside its cork, in another connection’s callback', async (t) => {
  const events: string[] = [];
  const noted = (name: string) => () => void events.push(`upgrade ${name}`);
  const spare = {
    cork: (work: () => void) => {
      events.push('cork spare');
      work();
    },
  };
  const helperOf = (of: UpgradeBatch): WebSocket<unknown> => {
    const subscribe = (): void => {
      events.push('subscribing');
      of.subscribed();
      events.push('subscribed');
    };
    return { subscribe, unsubscribe: () => undefined } as never;
  };
  const batch: UpgradeBatch = new UpgradeBatch(() => helperOf(batch), spare);
  for (const name of ['a', 'b']) batch.add(noted(name));
  t.strictSame(events, [], 'deferred to the end of the iteration');
  await Promise.resolve();
  t.strictSame(events, ['subscribing', 'upgrade a', 'upgrade b', 'subscribed']);
  events.length = 0;
  let open: WebSocket<unknown> | undefined;
  const single: UpgradeBatch = new UpgradeBatch(() => open, spare);
  single.add(() => {
    open = helperOf(single);
    events.push('upgrade first');
  });
  for (const name of ['second', 'third']) single.add(noted(name));
  await Promise.resolve();
  t.strictSame(
    events,
    ['cork spare', 'upgrade first', 'subscribing', 'upgrade second', 'upgrade third', 'subscribed'],
    'the batch is upgraded in the first callback',
  );
  events.length = 0;
  new UpgradeBatch(() => undefined, spare).add(noted('first'));
  await Promise.resolve();
  t.strictSame(events, ['cork spare', 'upgrade first'], 'a single upgrade has no batch');
});
