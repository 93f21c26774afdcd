/** Only the time in which the gateway reads counts as a provider's silence. */
import t from 'tap';
import { ENDPOINTS } from '#apps/gateway/models/endpoints.js';
import { AttemptProgress } from '#apps/gateway/models/providers/attempt-progress.js';
import { systemClock } from '#runtime/time/clock.js';

/** Whether a silent call has stalled when its client gives up after `seconds`. */
function hasStalled(seconds: number, isBlockedAt: (second: number) => boolean): boolean {
  let nowMs = 0;
  const request: any = { endpoint: ENDPOINTS[0], bounds: {} };
  const attempt = new AttemptProgress(request, {} as any, {
    ...systemClock,
    monotonicMs: () => nowMs,
  });
  attempt.onSent();
  for (let second = 1; second <= seconds; second += 1) {
    nowMs = second * 1_000;
    attempt.onSweep(isBlockedAt(second));
  }
  return attempt.giveUp();
}

t.test('short waits for further holds do not hide a stall', async (t) => {
  t.equal(
    hasStalled(300, (second) => second % 40 === 0),
    true,
  );
});

t.test('a long time without reading is not silence', async (t) => {
  t.equal(
    hasStalled(600, (second) => second > 239),
    false,
  );
});
