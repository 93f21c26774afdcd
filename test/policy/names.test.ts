import t from 'tap';
import { policyFiles } from '#apps/halo/init/policy-files.js';
import { withNameIssues } from '#apps/halo/policy-names.js';
import { SETTINGS_FILES } from '#apps/server/modules.js';
import { matches as matchesPattern } from '#client/admissions/hold-plan.js';
import { NameCheck, type ObservedNames } from '#policy/names/name-check.js';
import type { NameKind, NameReference } from '#policy/names/references.js';
import { acceptPolicy } from '#policy/policy.js';

const named = (kind: NameKind, ...names: string[]) => names.map((name) => ({ kind, name }));
const DEFINED = [...named('agent', 'claude-code', 'codex'), ...named('team', 'engineering')];
const NOTHING: ObservedNames = { names: [], listedServers: [], formerGroups: [] };
const OBSERVED: ObservedNames = {
  names: [
    ...named('model', 'claude-*', 'llama*', 'claude-opus-4-0', 'claude-opus-4-1'),
    ...named('provider', 'anthropic'),
    ...named('mcp-server', 'prod-db', 'github'),
    ...named('tool', 'prod-db/drop-table', 'github/create_issue'),
    ...named('group', 'Contractors', 'squad-a'),
  ],
  listedServers: ['prod-db'],
  formerGroups: ['interns'],
};

type Case = readonly [NameKind, string, expected: string, usage?: NameReference['usage']];

function resultOf(observed: ObservedNames | undefined, [kind, name, , usage]: Case): string {
  const check = new NameCheck(DEFINED, observed, matchesPattern);
  const { status, suggestion } = check.check({ kind, name, ...(usage && { usage }) });
  return suggestion === undefined ? status : `${status}: ${suggestion}`;
}

t.test('an unknown name gets the nearest known one, and an alias is a match', async (t) => {
  const cases: Case[] = [
    ['agent', 'Claude-Code', 'unknown: claude-code'],
    ['agent', 'claude', 'unknown: claude-code'],
    ['agent', 'runaway', 'unknown'],
    ['team', 'enginering', 'unknown: engineering'],
    ['provider', 'antropic', 'unknown: anthropic'],
    ['model', 'claude-opsu-4-1', 'unknown: claude-opus-4-1'],
    ['model', 'claude-opus-4', 'known'],
    ['model', 'us.anthropic.claude-opus-4-20250514-v1:0', 'known'],
    ['model', 'llama3', 'unverified'],
    ['model', 'claude-opus*', 'known', 'pattern'],
    ['model', 'gpt-*', 'unknown', 'pattern'],
    ['mcp-server', 'prod_db', 'known'],
    ['tool', 'prod_db/drop_table', 'known'],
    ['tool', 'prod-db/vacuum', 'unknown'],
    ['tool', 'githbu/delete_repo', 'unknown: github/delete_repo'],
    ['tool', 'github/delete_repo', 'unverified'],
    ['tool', 'github/create_isue', 'unknown: github/create_issue'],
    ['group', 'contractors', 'unknown: Contractors', 'open'],
    ['group', 'interns', 'unknown', 'open'],
    ['group', 'squad-b', 'unverified', 'open'],
    ['group', 'squad-b', 'unknown: squad-a'],
  ];
  for (const one of cases) t.equal(resultOf(OBSERVED, one), one[2], one[1]);
});

t.test('a server that knows no name of a kind raises no alarm about it', async (t) => {
  for (const kind of ['model', 'provider', 'mcp-server', 'tool', 'group'] as const) {
    t.equal(resultOf(NOTHING, [kind, 'a/b', '']), 'unverified', kind);
  }
  t.equal(resultOf(undefined, ['agent', 'runaway', '']), 'unverified', 'without a server');
  t.equal(resultOf(undefined, ['agent', 'Codex', '']), 'unknown: codex');
});

function warningsOf(changes: Record<string, string>, observed?: ObservedNames): string[] {
  const starter = policyFiles('ann', 'http://127.0.0.1:1')
    .map(([path, text]) => [path.replace('policy/', ''), text])
    .filter(([name]) => name !== 'tests.yaml');
  const texts: Record<string, string> = { ...Object.fromEntries(starter), ...changes };
  const files = Object.entries(texts).map(([name, text]) => ({ name, text }));
  const { policy, issues } = acceptPolicy(files, SETTINGS_FILES);
  return withNameIssues(issues, policy!.names, observed).map(
    ({ file, line, message }) => `${file}:${line} ${message}`,
  );
}

t.test('the policy that halo init writes has no unmatched name', async (t) => {
  for (const observed of [undefined, NOTHING, OBSERVED]) t.strictSame(warningsOf({}, observed), []);
});

t.test('names in policies, teams, budgets and roles are reported with their lines', async (t) => {
  const files = {
    'more.cedar': `forbid (principal == Agent::"Codex", action, resource);
forbid (principal in Team::"Engineering", action, resource == Model::"claude-opsu-4-1");
forbid (principal, action, resource == Model::"claude-next");`,
    'halos.yaml':
      'version: 1\nagents: {actAsUser: true}\nresources: [{type: Model, id: claude-next}]',
    'teams.yaml': 'teams:\n  - name: engineering\n    groups: [contractors]\n    agents: [codx]',
    'budgets.yaml':
      'budgets:\n  - {name: a, per: user, unit: tokens, period: day, limit: 1, models: [gpt-*]}',
    'roles.yaml': 'admin: {groups: [interns, sso-only]}',
  };
  t.strictSame(warningsOf(files, OBSERVED).sort(), [
    'budgets.yaml:2 unknown model gpt-*',
    'more.cedar:1 unknown agent Codex; did you mean codex?',
    'more.cedar:2 teams.yaml or halos.yaml does not declare Team::"Engineering", so no entity is ' +
      'in it or has it: to rename the team, change its name in this rule too; to remove it, take ' +
      'it out of the rule; did you mean engineering?',
    'more.cedar:2 unknown model claude-opsu-4-1; did you mean claude-opus-4-1?',
    'roles.yaml:1 unknown group interns',
    'teams.yaml:3 unknown group contractors; did you mean Contractors?',
    'teams.yaml:4 unknown agent codx; did you mean codex?',
  ]);
});
