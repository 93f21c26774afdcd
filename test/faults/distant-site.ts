/** Three replicas far from their database, which serve model calls on one shared budget. */
import type { Test } from 'tap';
import { agentSite } from '../fixtures/agents/site.js';
import { newInstallation } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import { ModelCallsOracle } from './model-calls-oracle.js';
import { World } from './oracle.js';
import { POLICY } from './play.js';
import { Site } from './site.js';
import { slowDown, withJitter } from './slowness.js';

/** As between two regions of one continent. */
const ROUND_TRIP_MS = 70;
export const CALLS_PER_SECOND = 15;

interface DistantSite {
  readonly site: Site;
  readonly world: World;
  readonly oracle: ModelCallsOracle;
}

/** Resolves once the calls have begun to arrive. Everything stops with `t`. */
export async function startDistantSite(t: Test, dice: Dice): Promise<DistantSite> {
  const { options } = agentSite(newInstallation().directory, POLICY);
  const site = await Site.start({ replicas: 3, extra: () => options });
  const world = new World(site);
  const oracle = new ModelCallsOracle(CALLS_PER_SECOND);
  t.teardown(async () => {
    world.hasEnded = true;
    await oracle.end();
    await site.stop();
  });
  slowDown(site, withJitter(ROUND_TRIP_MS, dice));
  await oracle.begin(world);
  return { site, world, oracle };
}
