/** Faults that make the database slow for every replica, but break nothing. */
import type { Dice } from '../simulation/dice.js';
import { type Fault, held } from './injection.js';
import type { Site } from './site.js';

/** Nothing has to be detected or reconnected after these faults. */
const BACK_WITHIN_MS = 10_000;
/** They last longer than others, so that queues and retries build up. */
const HOLD_FACTOR = 3;

/** The delay of one chunk of data in one direction. */
type Delay = () => number;

/** Half of the round trip, give or take a fifth. */
export function withJitter(roundTripMs: number, dice: Dice): Delay {
  return () => (roundTripMs / 2) * dice.between(0.8, 1.2);
}

/** Holds up this share of the chunks for as long as TCP takes to send a lost packet again. */
export function withStalls(share: number, dice: Dice): Delay {
  return () => (dice.chance(share) ? dice.between(200, 500) : 0);
}

/** Adds the delay between each replica and the database. Returns a function that removes it. */
export function slowDown({ replicas }: Site, delay: Delay): () => void {
  const removers = replicas.map(({ proxy }) => proxy.slowDown(delay));
  return () => {
    for (const remove of removers) remove();
  };
}

function networkFault(draw: (dice: Dice) => Delay): Fault {
  return {
    weight: 3,
    hits: 'database',
    backWithinMs: BACK_WITHIN_MS,
    inject: ({ site, holdMs, dice }) => {
      const delay = draw(dice);
      let delayedMs = 0;
      const end = slowDown(site, () => {
        const ms = delay();
        delayedMs += ms;
        return ms;
      });
      return held(HOLD_FACTOR * holdMs, {
        start: () => undefined,
        effect: () => delayedMs > 0,
        end,
      });
    },
  };
}

export const networkDelayed = networkFault((dice) => withJitter(dice.between(70, 400), dice));
export const networkStalls = networkFault((dice) => withStalls(dice.between(0.05, 0.4), dice));

/** Every commit that writes changes one of these. */
const TABLES = ['halo_documents', 'halo_evidence_outbox', 'halo_journal', 'halo_replicas'];
const withTriggers = new WeakSet<Site>();

/**
 * A deferred trigger runs inside the commit with the transaction's locks held, as the wait for a
 * disk or a standby does. The triggers stay, because dropping one would block its table's readers.
 */
async function delayCommits(site: Site, seconds: number): Promise<void> {
  const run = (text: string) => site.primary.sql(text, site.halo.database.name);
  await run(`
    CREATE OR REPLACE FUNCTION slow_commit() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      IF ${seconds} > 0 AND current_setting('faults.slept', true) IS DISTINCT FROM 'yes' THEN
        PERFORM set_config('faults.slept', 'yes', true), pg_sleep(${seconds});
      END IF;
      RETURN NULL;
    END $$`);
  if (withTriggers.has(site)) return;
  withTriggers.add(site);
  for (const table of TABLES) {
    await run(`
      CREATE CONSTRAINT TRIGGER slow_commit AFTER INSERT OR UPDATE ON ${table}
      INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION slow_commit()`);
  }
}

export const commitsSlow: Fault = {
  weight: 3,
  hits: 'database',
  backWithinMs: BACK_WITHIN_MS,
  inject: async ({ site, holdMs, dice }) => {
    const sleeping = "SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
    await delayCommits(site, 0);
    await held(HOLD_FACTOR * holdMs, {
      start: () => delayCommits(site, dice.between(0.3, 2.5)),
      effect: async () => (await site.primary.sql(sleeping)).length > 0,
      end: () => delayCommits(site, 0),
    });
  },
};
