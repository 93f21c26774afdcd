/** A short fault injection run. Use `npm run faults` for long ones (docs/internals/testing.md). */
import t from 'tap';
import { hasNginx } from '../fixtures/http/nginx.js';
import { requireInstalled } from '../fixtures/installed.js';
import { hasPgbouncer } from '../fixtures/postgres/pgbouncer.js';
import { FAULTS } from './faults.js';
import { play } from './play.js';
import { roundOf } from './schedule.js';

/** It pairs no half-open connections with a restart of the database, which would close them. */
const DEFAULT_SEED = 9;
const SEED = Number(process.env['SEED'] ?? DEFAULT_SEED);
const ROUNDS = Number(process.env['ROUNDS'] ?? 13);
/** Faster clients would saturate two cores and starve the test files that run alongside. */
const PAUSE_MAX_MS = 100;

t.test(`every guarantee holds through ${ROUNDS} rounds of faults, seed ${SEED}`, async (t) => {
  if (!requireInstalled(t, 'pgbouncer', hasPgbouncer())) return;
  if (!requireInstalled(t, 'nginx', hasNginx())) return;
  t.comment(`SEED=${SEED}`);
  const played = await play({
    seed: SEED,
    rounds: ROUNDS,
    pauseMaxMs: PAUSE_MAX_MS,
    log: (line) => t.comment(line),
  });
  // Reported as assertion names, because the failure summary shows nothing else.
  for (const text of [...played.failures.slice(0, 1), ...played.conditions]) {
    const [first = '', ...rest] = text.split('\n');
    t.fail(first, { lastFirst: rest.reverse() });
  }
  t.strictSame(played.failures, []);
  t.ok(played.calls > 100, `${played.calls} calls: ${JSON.stringify(played.answers)}`);
  for (const name of [
    'holds granted',
    'holds refused',
    'batches applied',
    'admissions granted',
    'admissions policy_denied',
    'agent tokens issued',
    'agent tokens revoked',
    'model calls ok',
    'kills awaiting a process',
    'kills confirmed',
  ]) {
    t.ok(played.cases[name], `${played.cases[name]} ${name}`);
  }
});

t.test('the default run injects every kind of fault', async (t) => {
  const rounds = Array.from({ length: 13 }, (_, at) => roundOf(SEED, at + 1, 2));
  const faults = new Set(rounds.flatMap(({ strikes }) => strikes.map(({ fault }) => fault)));
  t.strictSame([...faults].sort(), Object.keys(FAULTS).sort());
});

t.test('the fault schedule is determined by the seed', async (t) => {
  const draw = (seed: number) => Array.from({ length: 50 }, (_, at) => roundOf(seed, at + 1, 3));
  t.strictSame(draw(5), draw(5));
  t.not(JSON.stringify(draw(5)), JSON.stringify(draw(6)));
  const faults = new Set(draw(5).flatMap(({ strikes }) => strikes.map(({ fault }) => fault)));
  t.ok(faults.size >= 8, 'most fault kinds occurred');
});
