/**
 * The real Claude Code and Codex run PowerShell, with the hook that `halod setup` installs. The
 * file runs itself in a network namespace that has only loopback. Every command names only files
 * that the test has created in a scratch directory.
 */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { ScriptedModel, type Step } from '../../fixtures/hooks/scripted-model.js';
import { requireInstalled, requirePrograms } from '../../fixtures/installed.js';
import { matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';

const PWSH = (process.env['PATH'] ?? '')
  .split(delimiter)
  .map((folder) => join(folder, 'pwsh'))
  .find(existsSync);
const FILES = {
  '.codex/config.toml': 'check_for_update_on_startup = false\nfeatures = {plugins = false}\n',
  'shop/dist/app.js': '',
  'shop/.env': 'KEY=not-for-the-model\n',
  'other/notes.txt': '',
  'bin/terraform': '#!/bin/sh\ntouch terraform-ran\n',
};
const VARIABLES = {
  CLAUDE_CODE_USE_POWERSHELL_TOOL: '1',
  CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC: '1',
  DISABLE_AUTOUPDATER: '1',
  POWERSHELL_TELEMETRY_OPTOUT: '1',
};

const CLIENTS = [
  {
    name: 'claude-code',
    provider: 'anthropic',
    program: process.env['CLAUDE_CODE_PROGRAM'],
    args: (prompt: string) => ['--print', prompt, '--allowedTools', 'PowerShell'],
    step: (command: string): Step => ({ name: 'PowerShell', input: { command } }),
  },
  {
    name: 'codex',
    provider: 'openai',
    program: process.env['CODEX_PROGRAM'],
    args: (prompt: string) => ['exec', '--skip-git-repo-check', '-s', 'danger-full-access', prompt],
    step: (cmd: string): Step => ({
      name: 'exec',
      input: `text(await tools.exec_command(${JSON.stringify({ cmd, shell: PWSH })}))`,
    }),
  },
];

async function testClient(t: Test, client: (typeof CLIENTS)[number]): Promise<void> {
  const setup = await NewSetup.init(t, [client.provider]);
  const at = (path: string): string => join(setup.home, path);
  for (const [path, text] of Object.entries(FILES)) {
    mkdirSync(dirname(at(path)), { recursive: true });
    writeFileSync(at(path), text, { mode: 0o700 });
  }
  symlinkSync(process.env['CODEX_PROGRAM']!, at('bin/codex'));
  setup.environment['PATH'] = `${at('bin')}:${dirname(PWSH!)}:${setup.environment['PATH']}`;
  setup.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce'));
  await setup.up();
  await setup.must('halod', 'setup', client.name);
  const model = new ScriptedModel(setup.provider);
  const run = async (...commands: string[]): Promise<string[]> => {
    const task = model.task(commands.map(client.step));
    const ended = await setup.spawn(
      client.program!,
      client.args(task.prompt),
      VARIABLES,
      at('shop'),
    );
    t.equal(ended.code, 0, ended.code === 0 ? 'the client completes' : ended.out + ended.err);
    return task.results;
  };

  const results = await run(
    "$env:CI='1'; if (Test-Path dist) { Set-Content edition $PSVersionTable.PSEdition }",
    'Remove-Item -Recurse dist',
    'Remove-Item -Recurse ..\\other',
    'Get-Content .env',
    "'{}' | Out-File .mcp.json",
  );
  t.equal(readFileSync(at('shop/edition'), 'utf8'), 'Core\n', 'PowerShell runs what is allowed');
  const files = ['shop/dist', 'other/notes.txt', 'shop/.mcp.json'];
  t.strictSame(files.map(at).map(existsSync), [false, true, false]);
  matches(t, results.slice(2), [/outside the project/, /file of secrets/, /Only the user can/]);

  const running = run('if (Test-Path .env) { & ../bin/terraform apply }');
  const pending = async () => (await setup.admin('GET', '/approvals')).items;
  await eventually(async () => (await pending()).length > 0, 3 * WITHIN_MS, 'the approval');
  t.notOk(existsSync(at('shop/terraform-ran')), 'the command waits');
  await setup.must('halo', 'approve', (await pending())[0].ref, '--reason', 'A test.');
  await running;
  t.ok(existsSync(at('shop/terraform-ran')), 'and runs once it is approved');
}

const isInstalled = CLIENTS.every(({ program }) => program);
if (Object.keys(networkInterfaces()).join() === 'lo' && process.argv[2] === 'isolated') {
  for (const client of CLIENTS) await t.test(client.name, (t) => testClient(t, client));
} else if (
  requirePrograms(t, 'unshare', 'ip', 'pwsh') &&
  requireInstalled(t, 'Claude Code and Codex', isInstalled)
) {
  const script = 'ip link set lo up && exec "$0" "$1" isolated';
  const namespace = process.getuid?.() === 0 ? ['--net'] : ['--net', '--map-root-user'];
  const args = [...namespace, 'sh', '-c', script, process.execPath, fileURLToPath(import.meta.url)];
  const { code, out, err } = runSync('unshare', args);
  t.test('both clients pass with PowerShell in a network namespace', async (t) => {
    t.comment(out + err);
    t.equal(code, 0);
  });
}
