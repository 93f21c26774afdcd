/** The limit on how rarely a stream actor may catch up while it is idle. */
import t from 'tap';
import { actor } from '#runtime/actors/contract.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import { matches } from '../../fixtures/match.js';

t.test('a background period that would delay recovery from an outage is rejected', async (t) => {
  const define = (backgroundPeriodMs: number) =>
    streamActor(
      actor('idle', { threadIndex: 0 }, {}),
      {} as StorageEnvironment,
      () => {
        throw new Error('The actor is never started.');
      },
      { backgroundPeriodMs },
    );
  matches(t, define(2_000), { bounds: { backgroundPeriodMs: 2_000 } });
  t.throws(() => define(2_001), /background period of idle would delay recovery/);
});
