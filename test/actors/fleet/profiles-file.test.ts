/** `profiles.yaml`: what it rejects, and how its layers merge. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { assignVersion, profileOf } from '#actors/fleet/profiles/assignment.js';
import { type Profiles, profilesFile } from '#actors/fleet/profiles/settings.js';
import { SETTINGS_FILES } from '#apps/server/modules.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { matches } from '../../fixtures/match.js';

const TEAMS = 'teams: [{name: a, users: [ann]}, {name: b, users: [bob]}, {name: c, users: [ann]}]';
const RELEASES = 'releases: [{id: r, current: v1}]';

function read(text: string): { profiles: Profiles; issues: string[] } {
  const files = [
    { name: 'profiles.yaml', text },
    { name: 'teams.yaml', text: TEAMS },
    { name: 'releases.yaml', text: RELEASES },
  ];
  const found: PolicyIssue[] = [];
  const profiles = readSettings(files, SETTINGS_FILES, found)[profilesFile.name] as Profiles;
  return { profiles, issues: found.map(({ severity, message }) => `${severity}: ${message}`) };
}

const version = (base: object, teams: object = {}) =>
  read(JSON.stringify({ versions: { v1: { base, teams } } }));
const claude = (settings: object) => ({ 'claude-code': settings });

t.test('a wrongly typed or unknown key is an error, at every depth', async (t) => {
  const faults: [object, RegExp][] = [
    [claude({ model: 3 }), /claude-code.model must be a model name/],
    [claude({ permissions: { deny: 'Bash' } }), /permissions.deny must be a list/],
    [claude({ permissions: { deny: ['bash('] } }), /a rule such as/],
    [claude({ permissions: { deny: ['WebFetch(https://a)'] } }), /a rule such as/],
    [claude({ permissions: [] }), /permissions must be a map/],
    [claude({ 'permissions.deny': ['Bash'] }), /not a key/],
    [claude({ sandbox: { network: { httpProxyPort: 1 } } }), /network.httpProxyPort is not a key/],
    [claude({ allowedMcpServers: [{ serverName: 'a', url: 'b' }] }), /item 1 must be/],
    [claude({ availableModels: [] }), /not empty/],
    [claude({ requiredMinimumVersion: 2.1 }), /three numbers/],
    [claude({ companyAnnouncements: ['\u001b[2J'] }), /item 1 must be text/],
    [claude({ apiKeyHelper: 'x' }), /not a key/],
    [claude({ constructor: {} }), /not a key/],
    [claude({ env: { ANTHROPIC_BASE_URL: 'https://a' } }), /not a name/],
    [{ codex: { model_provider: 'a' } }, /not a key/],
    [{ codex: { approval_policy: 'untrusted' } }, /must be on-request or never/],
    [{ codex: { rules: { prefix_rules: [{ pattern: [], decision: 'prompt' }] } } }, /not empty/],
    [
      { codex: { rules: { prefix_rules: [{ pattern: [{ token: 'a' }], decision: 'allow' }] } } },
      /must be/,
    ],
    [{ cursor: {} }, /unknown key/],
  ];
  for (const [base, expected] of faults) {
    const { issues } = version(base);
    matches(t, issues, [/^error/]);
    matches(t, issues, [expected]);
  }
});

t.test('a rule that Claude Code would skip or never match is an error', async (t) => {
  const issuesOf = (...deny: string[]) => version(claude({ permissions: { deny } })).issues;
  const useless = [
    'Bash(rm -rf /)*',
    'Bash()',
    'Bash(:*)',
    'Bash(a\\)',
    'Bash(command:rm *)',
    'Read(.env:*)',
    'Write(/infra/**)',
    'WebFetch(domain:https://a.example)',
    'WebSearch(a*)',
    'mcp__a__b(x)',
  ];
  for (const rule of useless) matches(t, issuesOf('Edit', rule), [/^error.*item 2 must be a rule/]);
  const valid = ['*', 'Write', 'Bash(a:*)', 'Bash(echo (a)', 'mcp__*', 'mcp__a__b(path:/*)'];
  t.strictSame(issuesOf(...valid, 'Read(./.env)', 'WebFetch(domain:*.example)'), []);
});

t.test('a misspelled model alias gets a warning', async (t) => {
  const models = claude({ model: 'sonet', availableModels: ['opus', 'claude-a-1', 'hiku'] });
  matches(t, version(models).issues, [/^warning.*names sonet/, /^warning.*names hiku/]);
});

t.test('a key that runs code or permits something gets a warning', async (t) => {
  const base = {
    ...claude({ sandbox: { enabled: true, excludedCommands: ['docker'] } }),
    codex: { sandbox_mode: 'danger-full-access' },
  };
  matches(t, version(base).issues, [
    /^warning.*excludedCommands.*consent/,
    /^warning.*sandbox_mode/,
  ]);
});

t.test('the shipped sandbox profile is valid, and needs no consent', async (t) => {
  const file = new URL('../../../../deploy/profiles/sandbox.yaml', import.meta.url);
  t.strictSame(read(readFileSync(file, 'utf8')).issues, []);
});

t.test('the everyday sandbox profile needs exactly what its consent file lists', async (t) => {
  const shipped = (ending: string) =>
    readFileSync(`deploy/profiles/sandbox-everyday.${ending}`, 'utf8');
  const { globalGitIgnore, ...lists } = JSON.parse(shipped('consent.json'));
  t.equal(globalGitIgnore, true);
  const consent = Object.entries<string[]>(lists);
  const warnings = consent.flatMap(([client, keys]) =>
    keys.map((key) => new RegExp(`^warning.*${client}.${key} .*consent`)),
  );
  t.strictSame(read(shipped('yaml')).issues, []);
  matches(t, read(shipped('yaml').replace(/^consent:\n(?: .*\n)+/m, '')).issues, warnings);
});

t.test('any other Git setting than those of the everyday sandbox needs consent', async (t) => {
  const { issues } = version(claude({ env: { GIT_CONFIG_KEY_0: 'core.fsmonitor' } }), {});
  matches(t, issues, [/^warning.*env\.GIT_CONFIG_KEY_0 .*consent/]);
});

t.test('a merge that leaves no model or no version is rejected', async (t) => {
  const only = (model: string) => claude({ availableModels: [model] });
  matches(t, version(only('opus'), { a: only('haiku') }).issues, [/^error.*leaves no model/]);
  const newer = { codex: { requiredMinimumVersion: '0.10.0' } };
  const older = { codex: { requiredMaximumVersion: '0.9.0' } };
  matches(t, version(older, { a: newer }).issues, [/^error.*leaves no version/]);
  matches(t, version({}, { a: newer, c: older }).issues, [/^error.*leaves no version/]);
  const { issues, profiles } = version({}, { a: only('opus'), b: only('haiku') });
  matches(t, issues, [/^warning: for a user in both teams/]);
  matches(t, profileOf(profiles, 'v1', { teams: ['a', 'b'] }), {
    settings: claude({ availableModels: ['opus'] }),
    problems: [/of team b leaves no model, together with team a/],
  });
});

t.test('restrictions add up, and the first team’s plain value wins', async (t) => {
  const { profiles } = version(
    {
      ...claude({
        model: 'opus',
        permissions: { deny: ['WebSearch'] },
        availableModels: ['opus', 'sonnet'],
        requiredMinimumVersion: '2.1.9',
      }),
      codex: { sandbox_mode: 'read-only' },
    },
    {
      a: claude({
        model: 'sonnet',
        permissions: { deny: ['Edit', 'WebSearch'] },
        availableModels: ['claude-sonnet-5', 'haiku'],
        requiredMinimumVersion: '2.1.10',
      }),
      b: {
        ...claude({ model: 'haiku', requiredMinimumVersion: '2.0.0', env: { A: 'b' } }),
        codex: { sandbox_mode: 'workspace-write' },
      },
    },
  );
  const expected = {
    ...claude({
      model: 'sonnet',
      permissions: { deny: ['WebSearch', 'Edit'] },
      availableModels: ['claude-sonnet-5'],
      requiredMinimumVersion: '2.1.10',
    }),
    codex: { sandbox_mode: 'read-only' },
  };
  const teams = ['a', 'b'];
  t.strictSame(profileOf(profiles, 'v1', { teams, unconfirmed: ['b'] })?.settings, expected);
  matches(t, profileOf(profiles, 'v1', { teams })?.settings, claude({ env: { A: 'b' } }));
});

t.test('teams, the release and its values must exist', async (t) => {
  const faults: [string, RegExp][] = [
    ['versions: {v1: {teams: {A: {}}}}', /no team named "A"/],
    ['versions: {v1: {}, v2: {}}', /add `release`/],
    ['versions: {}', /1 to 16/],
    ['{release: other, versions: {v1: {}}}', /no release "other"/],
    ['{release: r, versions: {v2: {}}}', /uses "v1", which is not in versions/],
    ['{release: r, pilot: [a], versions: {v1: {}}}', /has no steps/],
  ];
  for (const [text, expected] of faults) matches(t, read(text).issues, [expected]);
});

t.test('a key whose last entry was deleted is empty', async (t) => {
  const empty = ['', '{base: , teams: }', '{teams: {a: }}', '{base: {codex: }}'];
  for (const text of empty) t.strictSame(read(`versions:\n  v1: ${text}`).issues, [], text);
  const { profiles } = version(claude({ sandbox: null, allowedMcpServers: null }));
  const { settings } = profileOf(profiles, 'v1', { teams: [] }) ?? {};
  t.strictSame(settings?.['claude-code'], { allowedMcpServers: [] });
  matches(t, version(claude({ availableModels: null })).issues, [/not empty/]);
  matches(t, version(claude({ model: null })).issues, [/must be a model name/]);
});

t.test('the pilot gets a candidate first, and then a share of the other devices', async (t) => {
  const profiles = { ...version({}).profiles, release: 'r', pilot: ['a'] };
  const stable = { id: 'r', current: 'v1', salt: 's', force: [] };
  const config = { ...stable, run: 'run_1', kind: 'rollout' as const, candidate: 'v2', share: 0.3 };
  const count = (step: number, teams: string[], killed = false): number => {
    const staging = { config: { ...config, killed }, step, steps: 2, sinceMs: 0 };
    const all = Array.from({ length: 1_000 }, (_, n) =>
      assignVersion(profiles, staging, `${n}`, teams),
    );
    return all.filter((one) => one?.version === 'v2').length;
  };
  t.strictSame([count(1, ['a']), count(1, ['b']), count(2, ['a'])], [1_000, 0, 1_000]);
  t.ok(Math.abs(count(2, ['b']) - 300) < 50);
  t.equal(count(2, ['a'], true), 0);
  t.equal(assignVersion(profiles, null, '1', []), undefined);
});
