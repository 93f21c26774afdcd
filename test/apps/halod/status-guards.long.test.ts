/** "ok" means that the next call works, and that each configured guard is in effect. */

import { chmodSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import t from 'tap';
import { parse } from 'yaml';
import { createCaches } from '#apps/halod/profile/package-caches.js';
import { call, streamOf } from '../../fixtures/gateway/client.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { gitHubToken } from '../../fixtures/generated-secrets.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { type Client, Company, FILES, Laptop } from './fixtures/laptop.js';
import { HINT } from './life/observe.js';

const CLAUDE = FILES['claude-code'];
const BUDGETS = `budgets:
  - {name: calls, per: user, unit: requests, period: total, limit: 1}
  - {name: spend, per: user, unit: microusd, period: total, limit: $100}
  - {name: team, per: team, unit: microusd, period: total, limit: $100}
  - {name: prompt, per: prompt, unit: microusd, limit: $6}`;

const company = await Company.start(t, (setup) => {
  const { home } = setup;
  // The spend report is by day.
  setup.moveToNoon();
  setup.edit('halos/gateway.yaml', (yaml) => yaml.replaceAll(', providerTools: [web_search]', ''));
  writeFileSync(join(home, 'halos/policy/budgets.yaml'), BUDGETS);
  writeFileSync(join(home, 'halos/policy/teams.yaml'), 'teams: [{name: shop, users: [ann]}]');
});
const { site } = company;

async function laptopWith(client: Client, settings?: object, user?: string): Promise<Laptop> {
  company.profile = settings && { version: 'v1', settings: { [client]: settings } };
  const laptop = await new Laptop(company).enroll(user);
  await laptop.must(`setup ${client}`);
  return laptop;
}

const failing = (out: RegExp) => ({ code: 1, out });

t.test('a full budget fails status, and the overview names a user without a team', async (t) => {
  const sent = streamOf('messages', { model: 'claude-haiku-4-5' });
  for (const user of ['ann', 'cy']) {
    const laptop = await laptopWith('claude-code', undefined, user);
    const token = (await laptop.must('token --agent claude-code')).trim();
    t.equal((await call(site.ready.gatewayUrl, token, sent)).outcome, '200');
    const isSettled = async () => /calls: 1 \w* ?of 1/.test(await laptop.must('budget'));
    await eventually(isSettled, WITHIN_MS, 'the usage');
    t.not((await call(site.ready.gatewayUrl, token, sent)).outcome, '200');
    matches(t, await laptop.halod('status'), failing(/attention.*\nproblem .*calls is used up/));
    await laptop.must('setup claude-code --hooks-only');
    matches(t, await laptop.halod('status'), { code: 0 }, 'no budget limits a subscription');
  }
  let found: object[] = [];
  const isReported = async (): Promise<boolean> => {
    const { problems } = await site.admin('GET', '/overview');
    found = problems.filter(({ code }: any) => code === 'spend_outside_teams');
    return found.length > 0;
  };
  await eventually(isReported, 2 * WITHIN_MS, 'the overview’s problem');
  const detail = /^Since yesterday, cy spent .*\(team\)/;
  matches(t, found, [{ title: 'cy spends outside every team', detail }]);
});

t.test('status fails if only a team could pay, and the user is in none', async (t) => {
  const laptop = await laptopWith('claude-code', undefined, 'dee');
  const token = (await laptop.must('token --agent claude-code')).trim();
  const change = async (budgets: string, count: number): Promise<void> => {
    site.edit('halos/policy/budgets.yaml', () => budgets);
    const isLoaded = async () => (await site.admin('GET', '/budgets')).items.length === count;
    await eventually(isLoaded, WITHIN_MS, 'the budgets');
  };
  await change(BUDGETS.replace(/.*name: spend.*\n/, ''), 3);
  const sent = streamOf('messages', { model: 'claude-haiku-4-5' });
  t.equal((await call(site.ready.gatewayUrl, token, sent)).outcome, '403 budget_subject_missing');
  matches(t, await laptop.halod('status'), failing(/charged to a team, and you are in none/));
  await change(BUDGETS, 4);
  matches(t, await laptop.halod('status'), { code: 0 });
});

t.test('a version bound fails status until the client is updated', async (t) => {
  const laptop = await laptopWith('claude-code', { requiredMinimumVersion: '2.1.5' });
  laptop.write('bin/claude', '#!/bin/sh\necho 2.1.4');
  matches(t, await laptop.halod('status'), failing(/2.1.4 is older.*\nfix .*claude install/));
  await laptop.must('profile');
  laptop.write('bin/claude', '#!/bin/sh\necho 2.1.5');
  matches(t, await laptop.halod('status'), { code: 0 });
});

t.test('a denied request shows its reason in the notice and in halod budget', async (t) => {
  const laptop = await laptopWith('claude-code', undefined, 'dee');
  const request = 'budget request 5 --budget spend --reason Migration';
  const [, id] = /\((\S+)\)\.\n/.exec(await laptop.must(request))!;
  await site.admin('POST', `/requests/${id}/deny`, { reason: 'Use a smaller model' });
  matches(
    t,
    await laptop.must('budget'),
    /\$5.00 more in spend was denied .*: Use a smaller model/,
  );
  await laptop.must('prompt claude-code --fetch {"agent":"claude-code"}');
  laptop.host = { input: () => Readable.from(['{}']) };
  matches(t, await laptop.must('prompt claude-code'), /denied your .*\(“Use a smaller model”\)/);
  await laptop.must(request);
  t.notMatch(await laptop.must('budget'), /denied/, 'a new request replaces it');
});

t.test('a sandbox that cannot start fails status', async (t) => {
  const laptop = await laptopWith('claude-code', { sandbox: { enabled: true } });
  laptop.host = { platform: 'darwin' };
  matches(t, await laptop.halod('status'), { code: 0 });
  laptop.host = { platform: 'linux' };
  matches(t, await laptop.halod('status'), failing(/cannot start: bwrap is missing/));
  const reported = () => laptop.read('.halod/coverage/reported.json').text;
  matches(t, reported(), /"claude-code.sandbox":"unavailable"/);
  matches(t, await laptop.must('profile'), /only in part: the sandbox of claude-code/);
  const denied = '#!/bin/sh\necho bwrap: No permissions to create a new namespace >&2; exit 1';
  laptop.write('bin/bwrap', denied);
  matches(t, await laptop.halod('status'), failing(/cannot start: bwrap: No permissions/));
  laptop.write('bin/bwrap', '#!/bin/sh');
  matches(t, await laptop.halod('status'), failing(/cannot start: socat is missing/));
  laptop.write('bin/socat', '#!/bin/sh');
  matches(t, await laptop.halod('status'), { code: 0 });
  matches(t, reported(), /"claude-code.sandbox":"on"/);
  t.notMatch(await laptop.must('profile'), /only in part/);
  laptop.set(CLAUDE, ['sandbox', 'enabled'], false);
  matches(t, await laptop.halod('status'), failing(/\nsandbox +off/));

  const other = await laptopWith('codex', { sandbox_mode: 'read-only' });
  other.host = { platform: 'linux' };
  matches(t, await other.halod('status'), { code: 0 });
  t.notMatch(
    await other.must('status'),
    /\nsandbox +on/,
    'without a program, there is no evidence',
  );
  other.write('bin/codex', denied);
  matches(t, await other.halod('status'), failing(/cannot start: bwrap: No permissions/));
});

t.test('coverage follows the sandbox of sessions, and names no project', async (t) => {
  const laptop = await laptopWith('claude-code', { sandbox: { enabled: true } });
  const project = join(laptop.home, 'shop');
  const promptIn = async (client: Client, cwd: string) => {
    const event = { session_id: 's', cwd, transcript_path: join(laptop.home, 'transcript') };
    laptop.host = { platform: 'darwin', input: () => Readable.from([JSON.stringify(event)]) };
    await laptop.must(`prompt ${client}`);
  };
  const reported = async () => {
    await laptop.must('run --once');
    return laptop.read('.halod/coverage/reported.json').text;
  };
  laptop.write('shop/.claude/settings.json', '{"sandbox": {"enabled": true}}');
  laptop.write('shop/.claude/settings.local.json', '\ufeff{"sandbox": {"enabled": false}}');
  await promptIn('claude-code', project);
  await promptIn('claude-code', laptop.home);
  matches(t, await reported(), /"claude-code.sandbox":"off"/);
  t.notMatch(await reported(), /shop/);
  matches(t, await laptop.halod('status'), { code: 0, out: /\nsandbox +off: .*local.json turns/ });
  laptop.host = { platform: 'darwin', directory: () => project };
  matches(t, await laptop.halod('status'), failing(/requires the sandbox, but .*local.json/));
  laptop.write('shop/.claude/settings.local.json', '{}');
  matches(t, await reported(), /"claude-code.sandbox":"on"/);

  await laptop.must('setup codex');
  const runCodex = async (type: string) => {
    const context = { type: 'turn_context', payload: { sandbox_policy: { type } } };
    laptop.write('transcript', `${JSON.stringify(context)}\n`);
    await promptIn('codex', project);
  };
  await runCodex('danger-full-access');
  matches(t, await reported(), /"codex.sandbox":"off"/);
  await runCodex('workspace-write');
  t.notMatch(await reported(), /"codex.sandbox":"off"/);
});

t.test('inside a sandbox, status names what it cannot check, and reports nothing', async (t) => {
  const laptop = await laptopWith('claude-code', { sandbox: { enabled: true } });
  const reported = () => laptop.text('.halod/coverage/reported.json');
  for (const program of ['bwrap', 'socat']) laptop.write(`bin/${program}`, '#!/bin/sh');
  laptop.host = { platform: 'linux' };
  await laptop.must('status');
  const before = reported();
  laptop.write('bin/bwrap', '#!/bin/sh\nexit 1');
  laptop.variables = { SANDBOX_RUNTIME: '1', HTTP_PROXY: company.url };
  matches(t, await laptop.halod('status'), { code: 0, out: /check the gateway.*sandbox +on\n/s });
  laptop.set(CLAUDE, ['sandbox', 'enabled'], false);
  matches(t, await laptop.halod('status'), failing(/\nsandbox +off/), 'files are still checked');
  t.equal(reported(), before);
});

t.test('halod prepares caches and Git for a sandbox, and undo restores Git', async (t) => {
  const { base } = parse(readFileSync('deploy/profiles/sandbox-everyday.yaml', 'utf8')).versions.v1;
  const { allowWrite } = base['claude-code'].sandbox.filesystem;
  const home = t.testdir();
  createCaches([...allowWrite, '~/.aws/credentials'], home, 'darwin');
  const isMissing = (path: string) => !existsSync(path.replace('~', home));
  t.strictSame([...allowWrite, '~/.aws', '~/.cache/pnpm'].filter(isMissing), [
    '~/.aws',
    '~/.cache/pnpm',
  ]);

  company.profile = { version: 'v1', settings: { 'claude-code': { sandbox: { enabled: true } } } };
  const laptop = await new Laptop(company).enroll();
  const own = '\ufeff.idea/\r\n!/.mcp.json\r\n';
  laptop.host = { platform: 'linux' };
  laptop.variables = { PATH: process.env['PATH']! };
  laptop.write('.gitconfig', '[core]\nexcludesFile = ~/ignored\n');
  laptop.write('ignored', own);
  for (const file of ['.bashrc', '.claude/skills', '.vscode/a', '.idea/a', '.mcp.json', 'a/.zshrc'])
    laptop.write(`shop/${file}`, '');
  const git = (...args: string[]) =>
    site.spawn('git', args, { HOME: laptop.home }, join(laptop.home, 'shop'));
  await git('init');
  await laptop.must('setup claude-code');
  await laptop.must('profile');
  t.equal(laptop.text('ignored'), own, 'without consent, the file is unchanged');
  laptop.write('etc/halod/consent.json', '{"globalGitIgnore": true}');
  laptop.host = { platform: 'linux', systemRoot: laptop.home, rootId: process.getuid!() };
  await laptop.must('profile');
  const { out } = await git('ls-files', '--others', '--exclude-standard');
  t.equal(out, '.mcp.json\n.vscode/a\na/.zshrc\n');
  chmodSync(join(laptop.home, 'ignored'), 0o400);
  await laptop.must('setup claude-code --undo');
  matches(t, await laptop.halod('status'), { out: /cannot update its patterns.*it is read-only/ });
  chmodSync(join(laptop.home, 'ignored'), 0o600);
  await laptop.must('profile');
  t.equal(laptop.text('ignored'), own, 'a failed removal is repeated');
  laptop.write('.gitconfig', '[core]\nexcludesFile = ~/shop\n');
  matches(t, await laptop.must('setup claude-code'), /Restart any open Claude Code sessions/);
  matches(t, await laptop.halod('status'), { out: /it is not a regular file/ });
});

t.test('status lists open findings of secrets, and still passes', async (t) => {
  const laptop = await laptopWith('claude-code', undefined, 'sam');
  // A token from a laptop without the hook has no guard, so the secret reaches the provider.
  await laptop.must('setup claude-code --undo');
  const token = (await laptop.must('token --agent claude-code')).trim();
  await laptop.must('setup claude-code --hooks-only');
  const messages = [{ role: 'user', content: gitHubToken('pasted') }];
  await call(
    site.ready.gatewayUrl,
    token,
    streamOf('messages', { model: 'claude-haiku-4-5', messages }),
  );
  const isFound = async () => (await site.admin('GET', '/secret-findings')).items.length > 0;
  await eventually(isFound, WITHIN_MS, 'the finding');
  matches(t, await laptop.halod('status'), { code: 0, out: /note +A secret in your message/ });
});

t.test('a guard that the user’s settings defeat fails status', async (t) => {
  const profile = { permissions: { deny: ['Edit'] }, availableModels: ['haiku'] };
  const laptop = await laptopWith('claude-code', profile);
  const healthy = laptop.text(CLAUDE);
  const [group] = laptop.read(CLAUDE).hooks.PreToolUse;
  const faults: [string[], unknown, RegExp][] = [
    [['permissions', 'deny'], ['Read'], /lacks settings of the profile v1/],
    [['availableModels'], ['opus'], /In your profile, .*availableModels .* leaves no model/],
    [['env', HINT], '0', /The cap of \$6.* per prompt does not apply/],
    [['hooks', 'PreToolUse'], [{ ...group, matcher: 'Bash' }], /matcher in .* keeps the hook/],
  ];
  for (const [path, value, out] of faults) {
    laptop.set(CLAUDE, path, value);
    matches(t, await laptop.halod('status'), failing(out));
    laptop.write(CLAUDE, healthy);
  }
  laptop.set(CLAUDE, ['permissions', 'deny'], ['Edit', 'Read']);
  matches(t, await laptop.halod('status'), { code: 0 });

  const other = await laptopWith('codex');
  other.set(FILES.codex, ['web_search'], 'live');
  matches(t, await other.halod('status'), failing(/web_search in .* has changed/));
});
