/** A team's limit that is lowered by hand ends the earlier overrides that would hide it. */
import { AMOUNT_PERIODS } from '#actors/budgets/amount-periods.js';
import { budgets } from '#actors/budgets/contract.js';
import { matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';

const by = { type: 'admin', id: 'root' } as const;
const TEAMS = ['higher', 'lower', 'later', 'raised', 'unchanged', 'added'];
const BEFORE = { higher: 500, lower: 500, later: 500, raised: 500, unchanged: 500 };
const AFTER = { higher: 123, lower: 123, later: 123, raised: 600, unchanged: 500, added: 123 };
/** The deadline only ends a hang. */
const NOTED_WITHIN_MS = 30_000;

const policyWith = (teamLimits: Readonly<Record<string, number>>) => ({
  'teams.yaml': JSON.stringify({ teams: TEAMS.map((name) => ({ name })) }),
  'budgets.yaml': JSON.stringify({
    budgets: [{ name: 'team', per: 'team', unit: 'tokens', period: 'day', limit: 400, teamLimits }],
  }),
});

const override = ({ ask }: BackendReplica, subject: string, limit: number) =>
  ask(budgets).setLimit({ budget: 'team', subject, limit, reason: 'A test.', by });

async function noted({ store }: BackendReplica, amount: number): Promise<void> {
  const hasAmount = async () => {
    const [document] = await store.documents([AMOUNT_PERIODS]);
    return document?.body.includes(`"amount":${amount}`) === true;
  };
  await eventually(hasAmount, NOTED_WITHIN_MS, 'the noted amount');
}

onEachBackend(
  'a lowered limit ends an earlier higher override, and no other',
  { actors: ['budgets'], policy: policyWith(BEFORE) },
  async (one, two, t) => {
    await noted(one, 500);
    for (const team of ['higher', 'raised', 'unchanged', 'added']) await override(one, team, 900);
    await override(one, 'lower', 100);
    await one.pass(1_000);

    const edited = await two.another(policyWith(AFTER));
    await override(edited, 'later', 900);
    await noted(edited, 123);
    const limits: Record<string, number> = {};
    for (const subject of TEAMS) {
      limits[subject] = (await edited.ask(budgets).explain({ budget: 'team', subject })).limit;
    }
    t.strictSame(limits, {
      higher: 123,
      lower: 100,
      later: 900,
      raised: 900,
      unchanged: 900,
      added: 123,
    });
    const removals = (await one.recorded()).filter(({ kind }) => kind === 'budget.limit-removed');
    matches(t, removals, [{ data: { subject: 'higher' } }, { data: { subject: 'added' } }]);
  },
);

onEachBackend(
  'a note that was prepared under an earlier policy overlooks no lowered limit',
  { actors: ['budgets'], policy: policyWith(BEFORE) },
  async (one, two, t) => {
    await noted(one, 500);
    await override(one, 'higher', 900);
    await one.pass(1_000);

    const edited = await two.another(policyWith(AFTER));
    await edited.ask(budgets).noteAmountPeriods([{ budget: 'team', subject: 'lower' }]);
    await noted(edited, 123);
    const { limit } = await edited.ask(budgets).explain({ budget: 'team', subject: 'higher' });
    t.equal(limit, 123);
  },
);
