/** The overview's problem about users who spend outside every team. */
import t from 'tap';
import { checkTeamless } from '#apps/server/overview/teamless-check.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

t.test('it needs a team budget, and clears when the users have joined a team', async (t) => {
  let budgets: object[] = [{ per: 'user' }, { per: 'team', callers: 'workloads' }];
  let members = ['ann'];
  let nowMs = 0;
  let reports = 0;
  const items = [
    ...['ann', 'bob', 'cy'].map((user, at) => ({ user, microusd: (at + 1) * 1_000_000 })),
    { user: 'denied', microusd: 0 },
    { microusd: 9_000_000 },
  ];
  const ask: any = () => ({
    list: async () => budgets,
    spend: async () => {
      reports += 1;
      return { items };
    },
    teams: async ({ user }: { user: string }) => (members.includes(user) ? [{}] : []),
  });
  const check = () => checkTeamless({ ask, clock: { ...systemClock, monotonicMs: () => nowMs } });
  t.strictSame(await check(), { problems: [] });
  budgets = [{ name: 'team', per: 'team' }];
  const problem = { title: '2 users spend outside every team', detail: /cy, bob spent \$5/ };
  matches(t, await check(), { problems: [problem] });
  members = ['ann', 'bob', 'cy'];
  await check();
  t.equal(reports, 1, 'storage is not read every second');
  nowMs = 10_000;
  t.strictSame(await check(), { problems: [] });
});
