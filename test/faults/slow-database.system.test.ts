/** A slow moment does not become a lasting outage, also far from the database. */
import t from 'tap';
import { Dice } from '../simulation/dice.js';
import { startDistantSite } from './distant-site.js';
import { playRound } from './play.js';

const SEED = Number(process.env['SEED'] ?? 1);
/** These faults last three times as long. */
const HOLD_MS = 2_000;

t.comment(`SEED=${SEED}`);
const { world, oracle } = await startDistantSite(t, new Dice(SEED));

for (const [at, fault] of (
  ['network delayed', 'network stalls', 'commits slow'] as const
).entries()) {
  t.test(`${fault}: calls succeed again within 10 s, and are charged exactly`, async (t) => {
    const strikes = [{ fault, replica: 0, afterMs: 0, holdMs: HOLD_MS }];
    await playRound(world, [oracle], { number: 3 * SEED + at, strikes }, (line) => t.comment(line));
    t.comment(JSON.stringify(world.cases));
    t.equal(world.recovery.withinMs, 10_000);
    t.strictSame(world.violations.splice(0), []);
  });
}
