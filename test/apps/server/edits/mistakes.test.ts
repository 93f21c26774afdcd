/** A change in the console is rejected for a mistake that it adds, and not for an old one. */
import t from 'tap';
import type { PolicyChange } from '#actors/edits/contract.js';
import { planEdit } from '#apps/server/edits/plan-task.js';
import { matches } from '#test/fixtures/match.js';
import { policyFiles } from '#test/fixtures/policy-files.js';

const path = t.testdir();
const files = policyFiles({
  'own.cedar': `forbid (principal in Team::"red", action, resource);
forbid (principal in Team::"missing", action, resource);`,
  'teams.yaml': 'teams:\n  - name: red\n  - name: blue\n',
  'budgets.yaml':
    'budgets:\n  - {name: spend, per: user, unit: microusd, period: day, limit: 200}\n',
});
async function plan(change: PolicyChange) {
  const planned = await planEdit({ path, files, change, activeTeams: [] });
  return typeof planned === 'string' ? planned : planned.plan;
}

t.test('old mistakes block no change, even in the edited file', async (t) => {
  const limit = 5_000_000;
  const budget = { action: 'create', name: 'more', per: 'user', period: 'day', limit } as const;
  matches(t, await plan({ budget }), { errors: [] });
  matches(t, await plan({ team: { action: 'remove', name: 'blue' } }), { errors: [] });
});

t.test('removing a team that a restriction names is rejected', async (t) => {
  matches(t, await plan({ team: { action: 'remove', name: 'red' } }), {
    errors: [/^teams.yaml or .*Team::"red".* See line 1 of own.cedar.$/],
  });
});

t.test('a small amount per minute is written so that it is no mistake', async (t) => {
  const budget = { action: 'update', name: 'spend', period: '1m', limit: 300 } as const;
  matches(t, await plan({ budget }), { errors: [], diff: /period: "1min", limit: \$0.0003/ });
});
