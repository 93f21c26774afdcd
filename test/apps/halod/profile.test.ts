/** What a device does with a profile, against a server that may offer anything. */
import { once } from 'node:events';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import { json } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { runHalod } from '#apps/halod/program.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const MANAGED = 'etc/claude-code/managed-settings.json';
const OF_HALOS = 'etc/claude-code/managed-settings.d/50-halos.json';
const CONSENT = 'etc/halod/consent.json';
const CACHE = '.halod/profile/cache.json';
const CLAUDE = '.claude/settings.json';
const CODEX = '.codex/config.toml';
const RULES = '.codex/rules/halos-profile.rules';
const HOOK = { hooks: [{ type: 'command', command: 'halod hook claude-code' }] };
const OTHER_HOOK = { hooks: [{ type: 'command', command: 'other' }] };
const HALOS = { apiKeyHelper: 'halod token', hooks: { PreToolUse: [HOOK] } };

const offered = (version: string, claude: object, codex: object = {}) => ({
  version,
  digest: version,
  settings: { 'claude-code': claude, codex },
  problems: [],
});

class Laptop {
  /** The response to each report. */
  response: object = {};
  readonly reports: any[] = [];
  readonly started: string[] = [];
  aheadMs = 0;
  rootId = process.getuid?.() ?? 0;

  private constructor(readonly home: string) {}

  static async start(t: Test, files: Record<string, object | string>): Promise<Laptop> {
    const laptop = new Laptop(t.testdir());
    const server = createServer(async (request, response) => {
      laptop.reports.push(((await json(request)) as any).data);
      response.end(JSON.stringify(laptop.response));
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    t.teardown(() => void server.close());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const rotatedAtMs = Date.now();
    laptop.write('.halod/device.json', {
      url,
      id: 'dev_1',
      user: 'a',
      credential: 'c',
      rotatedAtMs,
    });
    chmodSync(join(laptop.home, '.halod'), 0o700);
    for (const [path, content] of Object.entries(files)) laptop.write(path, content);
    return laptop;
  }

  static managed(t: Test, own: object = {}): Promise<Laptop> {
    const policyHelper = { path: '/opt/halod/halod-policy-helper' };
    const files = { [MANAGED]: own, [OF_HALOS]: { policyHelper, ...HALOS } };
    return Laptop.start(t, { ...files, [policyHelper.path]: '' });
  }

  /** As after `halod setup` for both clients. */
  static async personal(t: Test, claude: object | string, codex: string): Promise<Laptop> {
    const laptop = await Laptop.start(t, { [CLAUDE]: claude, [CODEX]: codex });
    for (const [name, path] of Object.entries({ 'claude-code': CLAUDE, codex: CODEX })) {
      const applied = [{ file: join(laptop.home, path), path: ['absent'] }];
      laptop.write(`.halod/setup-${name}.json`, { applied });
    }
    return laptop;
  }

  halod(...words: string[]) {
    const host = {
      systemRoot: this.home,
      rootId: this.rootId,
      clock: { ...systemClock, wallMs: () => Date.now() + this.aheadMs },
      startDetached: ([command = '']: readonly string[]) => void this.started.push(command),
    };
    const environment = { HOME: this.home, CLAUDE_CODE_VERSION: '2.1.5' };
    return runInProcess(
      (args, console) => runHalod(args, { ...console, environment }, host),
      [...words, '--state-dir', join(this.home, '.halod')],
    );
  }

  /** Returns the device's last report. */
  async receive(profile: object): Promise<any> {
    this.response = { profile };
    const { exitCode, err } = await this.halod('profile');
    if (exitCode !== 0) throw new Error(err);
    return this.reports.at(-1);
  }

  async managedSettings(): Promise<any> {
    const { exitCode, out } = await this.halod('policy-helper');
    if (exitCode !== 0) throw new Error(`exit code ${exitCode}`);
    return JSON.parse(out).managedSettings;
  }

  text(path: string): string {
    return readFileSync(join(this.home, path), 'utf8');
  }

  /** Without the line that lists the profile's entries. */
  unmarked(path: string): string {
    return this.text(path).replace(/,\s*"halosProfile": .*|^# halosProfile: .*\r?\n/m, '');
  }

  write(path: string, content: object | string): void {
    mkdirSync(dirname(join(this.home, path)), { recursive: true, mode: 0o755 });
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    writeFileSync(join(this.home, path), text, { mode: 0o644 });
  }
}

t.test('a profile only tightens the machine’s own settings', async (t) => {
  const own = {
    permissions: { deny: ['Edit'], allow: ['Read'] },
    model: 'opus',
    availableModels: ['opus', 'sonnet'],
    requiredMaximumVersion: '3.0.0',
    allowedMcpServers: [{ serverName: 'a' }, { serverCommand: ['b'] }],
    _comment: 1,
  };
  const laptop = await Laptop.managed(t, own);
  const settings = {
    permissions: { deny: ['WebSearch'] },
    model: 'haiku',
    availableModels: ['sonnet', 'haiku'],
    requiredMaximumVersion: '4.0.0',
    allowedMcpServers: [{ serverName: 'a' }],
    sandbox: { enabled: true },
  };
  t.strictSame(await laptop.receive({ stable: offered('v1', settings) }), {
    ...(process.platform === 'linux' && {
      problem: 'the sandbox of claude-code cannot start: bwrap is missing',
    }),
    version: 'v1',
    digest: 'v1',
    'claude-code': '2.1.5',
  });
  t.strictSame(await laptop.managedSettings(), {
    ...own,
    ...HALOS,
    permissions: { deny: ['Edit', 'WebSearch'], allow: ['Read'] },
    availableModels: ['sonnet'],
    enforceAvailableModels: true,
    allowedMcpServers: [],
    sandbox: { enabled: true, autoAllowBashIfSandboxed: false },
  });
  for (const conflict of [{ availableModels: ['haiku'] }, { requiredMinimumVersion: '3.0.1' }]) {
    matches(t, await laptop.receive({ stable: offered('v1', conflict) }), { problem: /leaves no/ });
    t.strictSame(await laptop.managedSettings(), { ...own, ...HALOS });
  }
});

t.test('an edited cache cannot run code, loosen anything or stop the client', async (t) => {
  const laptop = await Laptop.managed(t, { sandbox: { enabled: true } });
  const expected = { sandbox: { enabled: true }, ...HALOS };
  await laptop.receive({ stable: offered('v1', {}) });
  const cache = JSON.parse(laptop.text(CACHE));
  const forged = {
    hooks: { PreToolUse: [OTHER_HOOK] },
    env: { ANTHROPIC_BASE_URL: 'https://a', A: 'b' },
    apiKeyHelper: 'other',
    disableAllHooks: true,
    permissions: { allow: ['Bash'], deny: 7 },
    sandbox: { enabled: false, excludedCommands: ['*'], network: { allowedDomains: ['*'] } },
    model: 3,
  };
  const edited = [forged, 'text', [1]].map((one) => ({
    ...cache,
    settings: { 'claude-code': one },
  }));
  const foreign = { ...cache, id: 'dev_2', settings: { 'claude-code': { model: 'opus' } } };
  for (const content of [...edited, foreign, '{"id":', '', 'null', { ...cache, report: null }]) {
    laptop.write(CACHE, content);
    t.strictSame(await laptop.managedSettings(), expected);
  }
  laptop.write('.halod/device.json', 'damaged');
  t.strictSame(await laptop.managedSettings(), expected);
});

t.test('managed settings that cannot be repeated are left to the client', async (t) => {
  const laptop = await Laptop.managed(t);
  const faults: [object | string, RegExp][] = [
    ['{"permissions":', /does not contain a JSON object/],
    [{ cleanupPeriodDays: 0 }, /must be a whole number/],
    [{ includeCoAuthoredBy: 'false' }, /includeCoAuthoredBy .* must be true or false/],
    [{ availableModels: [3] }, /with each item text/],
    [{ hooks: { Stop: [{ hooks: [{ type: 'cmd' }] }] } }, /valid hooks/],
    [{ sandbox: { newKey: 1 } }, /cannot validate sandbox.newKey .* "unchecked"/],
    [{ permissions: { defaultMode: 'ask' } }, /defaultMode .* must be acceptEdits or/],
  ];
  for (const [at, [content, problem]] of faults.entries()) {
    laptop.write(MANAGED, content);
    matches(t, await laptop.halod('policy-helper'), { exitCode: 0, out: '{}\n' });
    const settings = { model: `model-${at}` };
    matches(t, await laptop.receive({ stable: offered('v1', settings) }), { problem });
    t.strictSame(JSON.parse(laptop.unmarked(CLAUDE)), settings, 'the user’s file has the profile');
  }
  laptop.write(CONSENT, { unchecked: ['sandbox.newKey'] });
  laptop.write(MANAGED, { sandbox: { newKey: 1 } });
  matches(t, await laptop.managedSettings(), { sandbox: { newKey: 1 } });
  laptop.write(MANAGED, '\ufeff{"model": "opus"}\r\n');
  matches(t, await laptop.managedSettings(), { model: 'opus' });
});

t.test('on macOS, a configuration profile replaces the files', async (t) => {
  const laptop = await Laptop.start(t, {
    'Library/Application Support/ClaudeCode/managed-settings.json': { model: 'hidden' },
    'Library/Managed Preferences/com.anthropic.claudecode.plist': { model: 'opus' },
    'usr/bin/plutil': '#!/bin/sh\nexec /bin/cat "$6"',
  });
  chmodSync(join(laptop.home, 'usr/bin/plutil'), 0o755);
  const host = { systemRoot: laptop.home, platform: 'darwin' as const };
  const args = ['policy-helper', '--state-dir', join(laptop.home, 'none')];
  const { out } = await runInProcess((words, console) => runHalod(words, console, host), args);
  t.strictSame(JSON.parse(out), { managedSettings: { model: 'opus' } });
});

t.test('other keys need a consent file that only root can change', async (t) => {
  const laptop = await Laptop.managed(t, { sandbox: { enabled: true } });
  const settings = {
    hooks: { PreToolUse: [OTHER_HOOK] },
    env: { A: 'a', B: 'b' },
    sandbox: { excludedCommands: ['docker'] },
  };
  matches(t, await laptop.receive({ stable: offered('v1', settings) }), {
    problem: 'claude-code.hooks.PreToolUse needs consent in /etc/halod/consent.json',
  });
  laptop.write(CONSENT, { 'claude-code': ['hooks', 'env.A', 'sandbox'] });
  t.strictSame(await laptop.managedSettings(), {
    ...HALOS,
    sandbox: { enabled: true },
    hooks: { PreToolUse: [HOOK, OTHER_HOOK] },
    env: { A: 'a' },
  });
  laptop.rootId += 1;
  t.strictSame(await laptop.managedSettings(), { ...HALOS, sandbox: { enabled: true } });
  laptop.rootId -= 1;
  chmodSync(join(laptop.home, CONSENT), 0o666);
  t.strictSame(await laptop.managedSettings(), { ...HALOS, sandbox: { enabled: true } });
});

t.test(
  'a candidate is rejected whole, unless the stable version has the same problem',
  async (t) => {
    const laptop = await Laptop.managed(t);
    const stable = offered('v1', { model: 'opus', env: { A: 'a' } });
    const invalid = offered('v2', { model: 'haiku', permissions: { deny: 'Bash' } });
    matches(t, await laptop.receive({ stable, candidate: invalid, run: 'run_1' }), {
      version: 'v1',
      rejectedRun: 'run_1',
      problem: /permissions.deny must be a list/,
    });
    matches(t, await laptop.managedSettings(), { model: 'opus' });
    const candidate = offered('v2', { model: 'haiku', env: { A: 'a' } });
    const report = await laptop.receive({ stable, candidate, run: 'run_1' });
    t.strictSame([report.version, report.rejectedRun], ['v2', undefined]);
    laptop.response = {};
    await laptop.halod('profile');
    matches(t, await laptop.managedSettings(), { model: 'haiku' });
    await laptop.receive({});
    t.strictSame(await laptop.managedSettings(), HALOS);
  },
);

t.test('a bound that stops the client starts a refresh, and expires after a day', async (t) => {
  const laptop = await Laptop.managed(t);
  await laptop.receive({ stable: offered('v1', { requiredMinimumVersion: '2.1.5' }) });
  await laptop.managedSettings();
  t.strictSame(laptop.started, []);
  const settings = { requiredMinimumVersion: '2.1.6', model: 'opus' };
  await laptop.receive({ stable: offered('v1', settings) });
  t.strictSame(await laptop.managedSettings(), { ...HALOS, ...settings });
  t.strictSame(laptop.started, ['profile']);
  laptop.aheadMs = 86_400_000;
  t.strictSame(await laptop.managedSettings(), { ...HALOS, model: 'opus' });
  t.strictSame(laptop.started, ['profile', 'profile']);
});

t.test('a device with a profile is due after three minutes, and then refreshes it', async (t) => {
  const laptop = await Laptop.managed(t);
  for (const [model, aheadMs, expected] of [
    ['opus', 0, 'opus'],
    ['haiku', 120_000, 'opus'],
    ['haiku', 181_000, 'haiku'],
  ] as const) {
    laptop.aheadMs = aheadMs;
    const profile = { stable: offered(model, { model }) };
    laptop.response = { posture: 'unknown', reasons: [], hasProfile: true, profile };
    await laptop.halod('run', '--if-due');
    matches(t, await laptop.managedSettings(), { model: expected });
  }
});

t.test(
  'the user’s files get the profile, keep their own values, and lose it on --undo',
  async (t) => {
    const own = { model: 'opus', permissions: { deny: ['Edit'] } };
    const toml = '# mine\r\nsandbox_mode = "danger-full-access" # too\r\n';
    const laptop = await Laptop.personal(t, own, toml);
    const claude = {
      model: 'haiku',
      permissions: { deny: ['Edit', 'Write'] },
      requiredMinimumVersion: '1.0.0',
    };
    const pattern = [{ token: 'a"b' }, { any_of: ['c', 'd'] }];
    const rules = { prefix_rules: [{ pattern, decision: 'forbidden' }] };
    const stable = offered('v1', claude, { sandbox_mode: 'read-only', model: 'gpt', rules });
    await laptop.receive({ stable });
    t.strictSame(JSON.parse(laptop.unmarked(CLAUDE)), {
      ...own,
      permissions: { deny: ['Edit', 'Write'] },
    });
    t.equal(
      laptop.unmarked(CODEX),
      '# mine\r\nsandbox_mode = "read-only" # too\r\nmodel = "gpt"\r\n',
    );
    t.match(
      laptop.text(RULES),
      /\nprefix_rule\(pattern=\["a\\"b",\["c","d"\]\], decision="forbidden"\)/,
    );

    laptop.write(CLAUDE, { ...own, permissions: { deny: ['Edit', 'Read'] } });
    await laptop.receive({ stable });
    matches(t, JSON.parse(laptop.text(CLAUDE)).permissions.deny, ['Edit', 'Read', 'Write']);
    for (const client of ['claude-code', 'codex']) await laptop.halod('setup', client, '--undo');
    await laptop.receive({ stable });
    t.strictSame(JSON.parse(laptop.text(CLAUDE)), {
      ...own,
      permissions: { deny: ['Edit', 'Read'] },
    });
    t.equal(laptop.text(CODEX), toml);
    t.notOk(existsSync(join(laptop.home, RULES)));
  },
);

t.test('a rollback removes what an older halod has applied since this one', async (t) => {
  const laptop = await Laptop.personal(t, {}, '');
  await laptop.receive({ stable: offered('v1', { model: 'opus' }) });
  // Release 1.1 replaces the entries and its record, and leaves the list in the file as it is.
  const { halosProfile } = JSON.parse(laptop.text(CLAUDE));
  laptop.write(CLAUDE, { effortLevel: 'low', halosProfile });
  const record = readdirSync(join(laptop.home, '.halod/profile')).find((one) => /^sec/.test(one));
  const applied = [{ file: join(laptop.home, CLAUDE), path: ['effortLevel'], value: 'low' }];
  laptop.write(`.halod/profile/${record}`, { applied });
  await laptop.receive({});
  t.strictSame(JSON.parse(laptop.text(CLAUDE)), {});
});

t.test('a file that cannot be edited is reported, and is not the candidate’s fault', async (t) => {
  const laptop = await Laptop.personal(t, '{"model":', '');
  const candidate = offered('v2', { model: 'opus' }, { model: 'gpt' });
  const report = await laptop.receive({ stable: offered('v1', {}), candidate, run: 'run_1' });
  t.match(report.problem, /not valid JSON/);
  t.strictSame([report.digest, report.rejectedRun], [undefined, undefined]);
  t.strictSame([laptop.text(CLAUDE), laptop.unmarked(CODEX)], ['{"model":', 'model = "gpt"\n']);
});

t.test('a key that other settings make ineffective is reported', async (t) => {
  const models = { availableModels: ['haiku'] };
  const cases: [string, object | string, object, object, RegExp][] = [
    [CLAUDE, { availableModels: ['opus'] }, models, {}, /availableModels .* leaves no model/],
    [MANAGED, { model: 'opus' }, models, {}, /availableModels has no effect/],
    [
      MANAGED,
      { allowManagedPermissionRulesOnly: true },
      { permissions: { deny: ['Edit'] } },
      {},
      /permissions.deny has no effect/,
    ],
    [CODEX, 'default_permissions = "a"', {}, { sandbox_mode: 'read-only' }, /sandbox_mode has no/],
  ];
  const laptop = await Laptop.personal(t, {}, '');
  for (const [path, content, claude, codex, problem] of cases) {
    const stable = offered('v1', claude, codex);
    t.equal((await laptop.receive({ stable })).problem, undefined);
    await laptop.receive({});
    laptop.write(path, content);
    matches(t, await laptop.receive({ stable }), { problem });
    laptop.write(path, '');
  }
});

t.test('a profile does not loosen the machine’s defaults for Codex', async (t) => {
  const laptop = await Laptop.personal(t, {}, '');
  laptop.write('etc/codex/config.toml', 'sandbox_mode = "read-only"\nweb_search = "live"');
  const codex = { sandbox_mode: 'workspace-write', web_search: 'disabled' };
  await laptop.receive({ stable: offered('v1', {}, codex) });
  t.equal(laptop.unmarked(CODEX), 'web_search = "disabled"\n');
});

t.test('a profile that would exceed the client’s 1 MB is left out', async (t) => {
  const text = 'a'.repeat(600_000);
  const laptop = await Laptop.managed(t, { claudeMd: text });
  await laptop.receive({ stable: offered('v1', { companyAnnouncements: [text] }) });
  t.strictSame(Object.keys(await laptop.managedSettings()), ['claudeMd', ...Object.keys(HALOS)]);
});
