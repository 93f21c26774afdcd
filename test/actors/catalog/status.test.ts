/** The list of rejected features: its merging, its bounds and its expiry. */
import { catalogs } from '#actors/catalog/contract.js';
import { DAY_MS } from '#runtime/time/units.js';
import { matches } from '../../fixtures/match.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

function report({ ask }: BackendReplica, caller: string, names: string[], lastAtMs = Date.now()) {
  const rejected = names.map((name) => ({
    kind: 'tool' as const,
    name,
    model: 'm',
    caller,
    lastAtMs,
  }));
  return ask(catalogs).noteStatus({
    gateway: `gw_${caller}`,
    identity: undefined,
    prices: undefined,
    rejected,
  });
}

const many = (prefix: string) => Array.from({ length: 200 }, (_, at) => `${prefix}_${at}`);

onEachBackend(
  'rejections merge, are bounded, and expire',
  { actors: ['catalog'] },
  async (one, two, t) => {
    const list = () => two.ask(catalogs).rejectedFeatures();
    await Promise.all([
      report(one, 'ann', ['clock']),
      report(two, 'bob', ['clock'], Date.now() - DAY_MS),
    ]);
    await report(two, 'ann', ['clock']);
    matches(t, await list(), [
      { name: 'clock', callers: ['ann', 'bob'], setting: /providerTools/ },
    ]);

    await report(one, 'eve', many('a'), Date.now() + 100 * DAY_MS);
    t.equal((await list()).length, 11, 'one caller displaces no other');
    await Promise.all(
      many('user')
        .slice(0, 25)
        .map((user) => report(one, user, many(user))),
    );
    t.ok((await list()).length <= 200);

    await one.pass(7 * DAY_MS + 60_000);
    t.strictSame(await list(), []);
  },
);
