/** A listener sends heartbeats on one connection for months, so they must not leak memory. */
import t from 'tap';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { BEAT_PERIOD_MS, NotificationListener } from '#storage/postgres/connection/listener.js';
import { heapBytes } from '../fixtures/heap.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { eventually } from '../fixtures/programs/halo-server.js';

const BEATS = 5_000;
/** Less than the cost of one leaked promise and its handlers. */
const BYTES_PER_BEAT_MAX = 150;

t.test('listener heartbeats leak no memory', async (t) => {
  const databases = await openDatabases();
  t.teardown(() => databases.stop());
  const { url } = await databases.database();
  let beats = 0;
  // The heartbeat interval elapses immediately, and other timers never fire.
  const schedule: Clock['schedule'] = (callback, delayMs) => {
    if (delayMs === BEAT_PERIOD_MS) {
      beats += 1;
      setImmediate(callback);
    }
    return { cancel: () => undefined };
  };
  const listener = new NotificationListener({
    config: clientConfig({ url }),
    clock: { ...systemClock, schedule },
    random: systemRandom,
    log: silentLog,
    onHint: () => undefined,
  });
  t.teardown(() => listener.close());
  listener.start();
  await eventually(() => beats >= BEATS, 200_000, 'the warm-up heartbeats');
  const before = heapBytes();
  beats = 0;
  await eventually(() => beats >= BEATS, 200_000, 'the heartbeats');
  const kept = Math.round((heapBytes() - before) / beats);
  t.ok(kept < BYTES_PER_BEAT_MAX, `${kept} bytes each`);
});
