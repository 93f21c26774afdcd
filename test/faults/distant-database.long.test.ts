/** A distant database, on a network that stalls, makes model calls slower but fails none. */
import t from 'tap';
import { pause } from '../fixtures/programs/halo-server.js';
import { Dice } from '../simulation/dice.js';
import { CALLS_PER_SECOND, startDistantSite } from './distant-site.js';
import { isServedAtOnce } from './model-calls-oracle.js';
import { slowDown, withStalls } from './slowness.js';

const SEED = Number(process.env['SEED'] ?? 1);
const SECONDS = 60;
/** Of the chunks in each direction: a very poor link. */
const STALLED_SHARE = 0.02;

t.test(`three replicas serve ${CALLS_PER_SECOND} calls a second on one budget`, async (t) => {
  t.comment(`SEED=${SEED}`);
  const dice = new Dice(SEED);
  const { site, world, oracle } = await startDistantSite(t, dice);
  slowDown(site, withStalls(STALLED_SHARE, dice));
  await pause(SECONDS * 1_000);
  const calls = await oracle.requireExactCharges(world);
  const times = calls.map(({ tookMs = 0 }) => Math.round(tookMs)).sort((a, b) => a - b);
  const [median, p95] = [0.5, 0.95].map((share) => times[Math.floor(share * times.length)]);
  t.comment(`median ${median} ms, p95 ${p95} ms, slowest ${times.at(-1)} ms`);
  t.ok(calls.length >= (SECONDS - 1) * CALLS_PER_SECOND, `${calls.length} calls arrived`);
  t.strictSame(
    calls.filter((call) => !isServedAtOnce(call)),
    [],
    'no client had to retry',
  );
  t.strictSame(world.failures, []);
});
