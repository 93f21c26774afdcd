/** What ends a provider's pause, and how many calls probe it. */
import t from 'tap';
import {
  type ProviderFailure,
  STALLED,
  STREAM_BROKEN,
} from '#apps/gateway/models/providers/provider-errors.js';
import { ProviderHealth } from '#apps/gateway/models/providers/provider-health.js';
import { systemClock } from '#runtime/time/clock.js';
import { MODEL } from '../../fixtures/prepared.js';

/** The provider has failed, and its pause has just ended. */
function afterPause(failure: ProviderFailure) {
  const time = { nowMs: 0 };
  const health = new ProviderHealth({ ...systemClock, monotonicMs: () => time.nowMs });
  health.failed(health.begin(MODEL, 'ann'), failure);
  time.nowMs += health.pausedForMs(MODEL, 'ann', false);
  return { health, time };
}

t.test('a pause ends only with a response that its failure would have prevented', async (t) => {
  for (const [failure, expected] of [
    [{ cause: '529', scope: 'model' }, 'rejection'],
    [{ cause: 'out_of_credit', scope: 'account' }, 'output'],
    [STALLED, 'output'],
    [STREAM_BROKEN, 'completion'],
  ] as const) {
    const { health } = afterPause(failure);
    const ending = (['rejection', 'output', 'completion'] as const).find((evidence) => {
      health.responded(health.begin(MODEL, 'bob'), evidence);
      return health.failing().length === 0;
    });
    t.equal(ending, expected, failure.cause);
  }
});

t.test('a stalled provider gets no second probe before the first one’s deadline', async (t) => {
  const { health, time } = afterPause(STALLED);
  health.begin(MODEL, 'bob');
  time.nowMs += 61_000;
  t.not(health.pausedForMs(MODEL, 'ann', false), 0);
  time.nowMs += 30_000;
  t.equal(health.pausedForMs(MODEL, 'ann', false), 0);
});
