/** Reports, histories and fencing of the releases actors, on both backends. */
import { releases } from '#actors/releases/contract.js';
import { historyKey, isIntact } from '#actors/releases/history.js';
import { readTotals } from '#actors/releases/report-rows.js';
import { reports } from '#actors/reports/contract.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { matches } from '../../fixtures/match.js';
import { codeOf } from '../../fixtures/postgres/stores.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

const experiment = { name: 'try-b', candidate: 'b', share: 0.1, minMs: 0, maxMs: 1e9 };
const metrics = [{ name: 'errors', tolerance: 0.1, floor: 0.005 }];
const spec = { id: 'r', current: 'a', metrics, experiment, steps: [], force: [] };
const NAME = { kind: 'experiment', name: 'try-b' } as const;

onEachBackend(
  'reports count once, and a history cannot be altered',
  { actors: ['releases', 'reports'] },
  async (one, two, t) => {
    const deposed = await one.lead('controller');
    const fence = await one.lead('controller');
    t.equal(
      await codeOf(() => one.ask(releases).configure({ release: 'r', spec, fence: deposed })),
      'fenced',
    );
    await one.ask(releases).configure({ release: 'r', spec, fence });
    const { run } = await two.ask(releases).get(NAME);
    const put = (
      instance: string,
      sequence: number,
      sums: Record<string, number> = { errors: 1 },
    ) => {
      const arm = { count: sequence * 10, sums };
      return two
        .ask(reports)
        .put({ gateway: 'g', run, reporter: 3, instance, sequence, current: arm, candidate: arm });
    };
    const sent = [
      put('first', 1),
      put('first', 3),
      put('first', 2),
      put('first', 3),
      put('restarted', 1),
    ];
    t.strictSame(await Promise.all(sent), [true, true, false, false, true]);
    matches(t, await readTotals(one.store, run), [{ candidate: { count: 40, sums: [2] } }]);
    t.equal(await codeOf(() => put('first', 4, {})), 'metric_missing');

    await two.ask(releases).command({
      ...NAME,
      release: 'r',
      command: 'rollback',
      reason: 'Slow.',
      by: adminParty('root'),
    });
    t.equal(await codeOf(() => put('first', 4)), 'run_over');
    await one.ask(releases).configure({
      release: 'r',
      spec: { id: 'r', current: 'b', metrics, steps: [], force: [] },
      fence,
    });
    matches(
      t,
      await two.ask(releases).configs(),
      [{ current: 'a' }],
      'a rejected value stays inactive',
    );

    const head = (await one.ask(releases).snapshot()).releases[0]?.heads.experiment;
    const body = (await one.store.documents([historyKey('experiment', 'r')]))[0]?.body ?? '';
    const entries = JSON.parse(body) as unknown[];
    t.ok(isIntact(body, head));
    const altered = [
      body.replace('Slow.', 'Fine.'),
      JSON.stringify(entries.slice(1)),
      JSON.stringify(entries.slice(0, 1)),
      undefined,
    ];
    for (const other of altered) t.notOk(isIntact(other, head));
  },
);
