/** The bound on what arrives although its connection is paused. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import {
  BodyCollector,
  OWN_WAITING_BYTES_MAX,
  SHARED_WAITING_BYTES_MAX,
} from '#http/front/body-collector.js';

const SOURCE = { pauseInput: () => undefined, resumeInput: () => undefined, failed: t.fail };
const FILLING = Buffer.alloc(OWN_WAITING_BYTES_MAX + SHARED_WAITING_BYTES_MAX);

/** Receives a whole body, whose caller's verification then stays pending. */
function receive(size: number) {
  let outcome: number | 'dropped' | undefined;
  let finish = (_isVerified: boolean): void => undefined;
  const collector = new BodyCollector(
    {
      bytesMax: FILLING.length,
      verifyCaller: () =>
        new Promise((resolve) => {
          finish = resolve;
        }),
      done: (body) => {
        outcome = body?.length;
      },
      dropped: () => {
        outcome = 'dropped';
      },
    },
    SOURCE as never,
  );
  collector.receive(FILLING.subarray(0, size), true);
  const verify = async (isVerified: boolean): Promise<typeof outcome> => {
    finish(isVerified);
    await nextTurn();
    return outcome;
  };
  return { collector, verify };
}

t.test('bodies share a bound only beyond their own allowance', async (t) => {
  const filling = receive(FILLING.length);
  t.equal(await receive(OWN_WAITING_BYTES_MAX).verify(true), OWN_WAITING_BYTES_MAX);
  t.equal(await receive(OWN_WAITING_BYTES_MAX + 1).verify(true), 'dropped');
  t.equal(await filling.verify(true), FILLING.length);
});

t.test('a body frees its share when it is rejected or aborted', async (t) => {
  t.equal(await receive(FILLING.length).verify(false), undefined);
  receive(FILLING.length).collector.end();
  t.equal(await receive(FILLING.length).verify(true), FILLING.length);
});
