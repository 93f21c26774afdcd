/**
 * Takes `halod` from enrollment to `--undo`. It runs only on Windows: in the hosted workflow, and
 * under Wine in `wine.long.test.ts`, which passes a real server or the `halod` of release 1.1.
 */
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import t, { type Test } from 'tap';
import { windowsEnrollment } from '#actors/devices/windows-enrollment.js';
import { readTable } from '#coding-agents/settings/read-settings.js';
import { isOnPath } from '#test/fixtures/installed.js';
import { matches } from '#test/fixtures/match.js';
import { Child } from '#test/fixtures/programs/child.js';
import { type Ended, programPath } from '#test/fixtures/programs/new-setup.js';
import { acceptingServer, ENROLLMENT_TOKEN } from '../fixtures/accepting-server.js';
import { serve } from '../fixtures/scripted-server.js';

const FILES = { 'claude-code': '.claude/settings.json', codex: '.codex/config.toml' };
const CLIENTS = ['claude-code', 'codex'] as const;
const ORIGINAL = { 'claude-code': '{\r\n  "theme": "dark"\r\n}\r\n', codex: '# Zoë’s\r\n' };

const TEXT = { type: 'string' } as const;
const { values } = parseArgs({ options: { url: TEXT, token: TEXT, older: TEXT } });
const { url = await acceptingServer(t), token = ENROLLMENT_TOKEN, older } = values;
const home = realpathSync.native(mkdtempSync(join(tmpdir(), 'Zoë O’Neil 李 (a&b) ')));
t.teardown(() => rmSync(home, { recursive: true, force: true, maxRetries: 20 }));
const program = join(home, 'halod.js');
const identityFile = join(home, '.halod', 'device.json');
const env = {
  ...process.env,
  PATH: dirname(process.execPath) + delimiter + process.env['PATH'],
  USERPROFILE: home,
  HOMEDRIVE: home.slice(0, 2),
  HOMEPATH: home.slice(2),
  // As in companies whose users have a network drive.
  HOME: join(home, 'network'),
};

function run([file = '', ...args]: readonly string[], input = ''): Promise<Ended> {
  const options = { env, cwd: home, shell: args.length === 0, windowsHide: true };
  const child = new Child(file, args, { ...options, input });
  return child.ended().catch((error) => ({ code: -1, out: '', err: error.message }));
}

const halod = (...args: string[]) => run([process.execPath, program, ...args]);
const settingsOf = (client: keyof typeof FILES): Promise<any> =>
  readTable(join(home, FILES[client]));

const POWERSHELLS = ['pwsh.exe', 'powershell.exe']
  .filter(isOnPath)
  .map((name) => [name, '-NoProfile', '-Command']);
const GIT_BASH = isOnPath('git.exe') ? [['C:\\Program Files\\Git\\bin\\bash.exe', '-c']] : [];
/** The empty one is `cmd`. */
const SHELLS = [[], ...POWERSHELLS, ...GIT_BASH];

async function callHook(client: keyof typeof FILES, shell: string[], file: string): Promise<Ended> {
  const { command } = (await settingsOf(client)).hooks.PreToolUse[0].hooks[0];
  const tool =
    client === 'codex'
      ? { tool_name: 'view_image', tool_input: { path: file }, turn_id: 't' }
      : { tool_name: 'Read', tool_input: { file_path: file } };
  const event = { hook_event_name: 'PreToolUse', session_id: 's', cwd: home, ...tool };
  return run([...shell, command], JSON.stringify(event));
}

function checkDenial(t: Test, { code, out, err }: Ended, reason: RegExp): void {
  t.equal(code, 0, err);
  matches(t, JSON.parse(out).hookSpecificOutput, {
    permissionDecision: 'deny',
    permissionDecisionReason: reason,
  });
}

async function checkStatus(t: Test): Promise<void> {
  const { code, out, err } = await halod('status', '--json');
  const findings = CLIENTS.map((client) => ({ client, findings: [] }));
  matches(t, JSON.parse(out).clients, findings);
  t.equal(code, 0, err);
}

await t.test('the console’s command enrolls the device and sets up both clients', async (t) => {
  t.not(POWERSHELLS.length, 0);
  for (const client of CLIENTS) {
    mkdirSync(dirname(join(home, FILES[client])));
    writeFileSync(join(home, FILES[client]), ORIGINAL[client]);
  }
  const commandWith = (token: string) =>
    windowsEnrollment({ url, token, name: 'Zoë’s laptop', clients: CLIENTS });
  for (const shell of POWERSHELLS) {
    const mistyped = await run([...shell, commandWith('mistyped')]);
    matches(t, mistyped, { out: '', err: /^halod: [^\n]*enrollment token[^\n]*\n$/ });
    const { code, out, err } = await run([...shell, commandWith(token)]);
    t.equal(code, 0, err);
    t.match(out, /Enrolled as .*Claude Code uses .*Codex uses /s);
    t.notMatch(err, /not tried/);
  }
  await checkStatus(t);
});

await t.test('the token helpers run in cmd', async (t) => {
  const { apiKeyHelper } = await settingsOf('claude-code');
  const { command, args } = (await settingsOf('codex')).model_providers.halos.auth;
  for (const helper of [[apiKeyHelper], [command, ...args]]) {
    matches(t, await run(helper), { code: 0, out: /^[\w-]+\.[\w-]+\.[\w-]+\n$/ });
  }
  // Only the stand-in offers an MCP server.
  if (values.url !== undefined) return;
  const { mcpServers }: any = await readTable(join(home, '.claude.json'));
  const { http_headers_helper } = (await settingsOf('codex')).mcp_servers.docs;
  for (const helper of [mcpServers.docs.headersHelper, http_headers_helper]) {
    matches(t, await run([helper]), { code: 0, out: '{"Authorization":"Bearer a.b.c"}\n' });
  }
});

for (const shell of SHELLS) {
  await t.test(`the hooks allow, deny and fail closed in ${shell[0] ?? 'cmd'}`, async (t) => {
    for (const client of CLIENTS) {
      matches(t, await callHook(client, shell, join(home, 'notes.txt')), { code: 0, out: '' });
      checkDenial(t, await callHook(client, shell, identityFile), /^Halos denied .*Zoë O’Neil 李/);
      const { command } = (await settingsOf(client)).hooks.UserPromptSubmit[0].hooks[0];
      matches(t, await run([...shell, command], '{}'), { code: 0, err: '' });
    }
    const identity = readFileSync(identityFile, 'utf8');
    const broken = await serve(t, (_, response) => response.writeHead(400).end());
    writeFileSync(identityFile, identity.replace(url, broken));
    const failed = await callHook('codex', shell, join(home, 'notes.txt'));
    writeFileSync(identityFile, identity);
    checkDenial(t, failed, /^Halos blocked this call/);
  });
}

await t.test('update replaces the running program', async (t) => {
  appendFileSync(program, '\n// Another build.\n');
  matches(t, await halod('update'), { code: 0, out: /^Updated / });
  t.ok(readFileSync(program).equals(readFileSync(programPath('halod'))));
  await checkStatus(t);
});

async function checkUndo(t: Test): Promise<void> {
  for (const client of CLIENTS) {
    matches(t, await halod('setup', client, '--undo'), { code: 0, out: /^Restored / });
    t.equal(readFileSync(join(home, FILES[client]), 'utf8'), ORIGINAL[client]);
  }
}

await t.test('--undo restores the files', checkUndo);

for (const repair of older === undefined ? [] : ['update', 'setup']) {
  await t.test(`${repair} repairs the settings of release 1.1`, async (t) => {
    // That release preferred this variable.
    env.HOME = home;
    copyFileSync(older!, program);
    for (const client of CLIENTS) matches(t, await halod('setup', client), { code: 0 });
    copyFileSync(programPath('halod'), program);
    matches(t, await halod('status'), { code: 1, out: /has quotes that cmd and\s+PowerShell/ });
    if (repair === 'update') await halod('update');
    else for (const client of CLIENTS) await halod('setup', client);
    await checkStatus(t);
    for (const client of CLIENTS) {
      checkDenial(t, await callHook(client, POWERSHELLS[0]!, identityFile), /^Halos denied/);
    }
    await checkUndo(t);
  });
}
