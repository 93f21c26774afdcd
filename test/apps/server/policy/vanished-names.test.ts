/** Which changes of the policy end a restriction, and how a running server treats them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { budgets, type StoredOverride } from '#actors/budgets/contract.js';
import { changeGuard } from '#apps/server/policy/change-guard.js';
import { checkFiles } from '#apps/server/policy/check-files.js';
import { type CheckDirectory, checkDirectory } from '#apps/server/policy/policy-tasks.js';
import { PolicyWatch } from '#apps/server/policy/policy-watch.js';
import { overrideIssues, ruleIssues, teamNamesOf } from '#apps/server/policy/vanished-names.js';
import type { ReadyPolicy } from '#policy/validation/check-policy.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import { systemClock } from '#runtime/time/clock.js';
import type { Store } from '#storage/store.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { policyFiles, SCHEMA } from '#test/fixtures/policy-files.js';

keepAlive(t);

const teamsNamed = (name: string, users = 'ann'): string =>
  `teams: [{name: ${name}, users: [${users}]}]`;
const BUDGETS = 'budgets: [{name: team, per: team, unit: tokens, period: day, limit: 100}]';

function ready(files: Readonly<Record<string, string>>): ReadyPolicy {
  const checked = checkFiles(policyFiles(files));
  if (checked.ready === undefined) throw new Error(JSON.stringify(checked.issues));
  return checked.ready;
}

t.test('a rule counts if the team’s members would gain by the rename', async (t) => {
  const scope = '(principal is Agent, action == Action::"tool:call", resource)';
  const member = 'principal in Team::"red"';
  const rules = {
    'forbid (principal in Team::"red", action, resource)': true,
    [`forbid ${scope} when { principal in [Team::"sre", Team::"red"] }`]: true,
    [`forbid ${scope} unless { !(${member}) }`]: true,
    [`permit ${scope} unless { ${member} }`]: true,
    [`permit ${scope} when { (${member}) == false }`]: true,
    [`permit ${scope} when { if ${member} then context has env else true }`]: true,
    [`@approval("required") permit ${scope} when { ${member} }`]: true,
    [`permit ${scope} when { ${member} || context has env }`]: false,
    [`forbid ${scope} unless { ${member} }`]: false,
  };
  const files = Object.keys(rules).map((rule, at) => [`${at}.cedar`, `${rule};`] as const);
  const renamed = { ...Object.fromEntries(files), 'teams.yaml': teamsNamed('blue') };
  const after = ready(renamed);
  const restricting = Object.values(rules).flatMap((counts, at) => (counts ? `${at}.cedar` : []));
  t.strictSame(
    ruleIssues(() => ({ listed: ['red'], declared: [] }), after).map(({ file }) => file),
    restricting,
  );
  t.strictSame(
    ruleIssues(() => teamNamesOf(after), after),
    [],
    'a leftover blocks nothing',
  );
  const mistakes = checkFiles(policyFiles(renamed)).issues.filter(({ isMistake }) => isMistake);
  t.strictSame(
    mistakes.map(({ file }) => file),
    [...restricting, '8.cedar'],
  );
});

t.test('halos.yaml can put a team under a rule, and does not replace its members', async (t) => {
  const files = {
    'schema.cedarschema': SCHEMA.replace('entity Team;', 'entity Team in [Team];'),
    'agents.cedar': 'forbid (principal in Team::"outside", action, resource);',
    'halos.yaml':
      'version: 1\nprincipals: [{type: Team, id: red, parents: [{type: Team, id: outside}]}]',
  };
  const before = teamNamesOf(ready({ ...files, 'teams.yaml': teamsNamed('red') }));
  matches(
    t,
    ruleIssues(() => before, ready({ ...files, 'teams.yaml': teamsNamed('blue') })),
    [{ file: 'agents.cedar', message: /^the team red is gone/ }],
  );
  const undeclared = ready({ ...files, 'halos.yaml': 'version: 1' });
  matches(
    t,
    ruleIssues(() => before, undeclared),
    [{ message: /^the team outside is gone/ }],
  );
});

const override = (subject: string, more: Partial<StoredOverride> = {}): StoredOverride => ({
  budget: 'team',
  subject,
  limit: 5,
  unit: 'tokens',
  restricts: true,
  mayBeTeam: true,
  ...more,
});

t.test('only an equal override for the same members takes over from a team’s', async (t) => {
  const before = [{ name: 'red', users: ['ann'], groups: [], agents: [] }];
  const isRejected = (users: string, ...overrides: StoredOverride[]): boolean => {
    const { settings } = ready({
      'teams.yaml': teamsNamed('blue', users),
      'budgets.yaml': BUDGETS,
    });
    return overrideIssues(before, settings, overrides).length > 0;
  };
  const red = override('red');
  t.notOk(isRejected('ann', override('red', { restricts: false })), 'a raise');
  t.notOk(isRejected('ann', override('red', { mayBeTeam: false })), 'a user of that name');
  t.notOk(isRejected('ann, bob', red, override('blue')));
  t.ok(isRejected('ann', red));
  t.ok(isRejected('bob', red, override('blue')), 'other members');
  t.ok(isRejected('ann', red, override('blue', { limit: 6 })), 'a higher limit');
  t.ok(isRejected('ann', red, override('blue', { untilMs: 1 })), 'an earlier end');
});

t.test('a watch repeats its verdict until the cause is gone', async (t) => {
  const path = t.testdir({ 'teams.yaml': teamsNamed('red'), 'budgets.yaml': BUDGETS });
  let stored: StoredOverride[] | Error = [override('red')];
  const accepted: string[] = [];
  const overrides = async () => (stored instanceof Error ? Promise.reject(stored) : stored);
  const ask = ((actor: unknown) => actor === budgets && { overrides }) as unknown as Ask;
  const documents = async () => [{ body: JSON.stringify(accepted.map((digest) => ({ digest }))) }];
  const pool = {
    run: (_: string, input: CheckDirectory) => checkDirectory(input),
    close: async () => undefined,
  } as unknown as CpuPool;
  let nowMs = 0;
  const clock = { ...systemClock, wallMs: () => 0, monotonicMs: () => nowMs };
  const guard = changeGuard(ask, { documents } as unknown as Store);
  const watch = new PolicyWatch(path, clock, pool, undefined, undefined, guard);
  t.teardown(() => watch.close());
  const poll = async () => {
    nowMs += 2_000;
    const outcome = await watch.next();
    if (outcome?.policy !== undefined) {
      watch.noted(outcome);
      accepted.unshift(outcome.digest);
    }
    return outcome;
  };
  const rename = async (name: string) => {
    writeFileSync(join(path, 'teams.yaml'), teamsNamed(name));
    await poll();
    return poll();
  };
  await rename('red');
  const rejected = await rename('green');
  matches(t, rejected?.issues, [{ code: 'name_vanished' }]);
  t.equal(await poll(), undefined, 'the same rejection is reported once');
  stored = new Error('storage is unavailable');
  const waiting = { policy: undefined, issues: [{ message: /waits until its overrides/ }] };
  matches(t, await poll(), waiting, 'a failed read accepts nothing, and is reported');
  stored = [override('green')];
  t.ok((await poll())?.policy, 'the override has moved');

  const again = await rename('red');
  t.equal(again?.policy, undefined, 'an earlier version is checked like a new one');
  accepted.unshift(again?.digest ?? '');
  t.ok((await poll())?.policy, 'another replica has accepted it since');
});
