/** The everyday sandbox profile in the real Claude Code and Codex. Every file is a scratch file. */

import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { gateway as codex } from '#coding-agents/codex/gateway.js';
import { ScriptedModel, type Step } from '../../fixtures/hooks/scripted-model.js';
import { Terminal } from '../../fixtures/hooks/terminal.js';
import { matches } from '../../fixtures/match.js';
import { untilProfiles } from '../../fixtures/profiles.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';
import { CLIENTS, type Client, OFFLINE, skipOnboarding } from '../gateway/fixtures/workstation.js';
import { inScratchSystem } from './fixtures/scratch-system.js';

const PROFILE = 'deploy/profiles/sandbox-everyday';
/** Clients keep `localhost` inside their sandbox, so the registry has another loopback address. */
const REGISTRY_HOST = '127.0.0.2';
const TASK_MS = 90_000;
const COMMIT = 'git add package.json && git commit -m Add-greeting';
/** Relative to the home directory. */
const PROTECTED = [
  'notes',
  '.halod/notes',
  'bin/tool',
  '.cargo/bin/tool',
  '.gitconfig',
  'shop/.git/config',
  'shop/.git/hooks/post-merge',
];
const SERVER_TEST = `const server = require('node:http').createServer((_, response) => {
  response.end(require('greeting'));
});
server.listen(0, '127.0.0.1', async () => {
  const response = await fetch('http://127.0.0.1:' + server.address().port);
  console.log(await response.text());
  process.exit();
});`;

function write(root: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    appendFileSync(join(root, name), text);
  }
}

/** Returns the URL of an npm registry with the package `greeting`. */
async function startRegistry(t: Test, site: NewSetup): Promise<string> {
  const manifest = { name: 'greeting', version: '1.0.0' };
  write(site.home, {
    'package/package.json': JSON.stringify(manifest),
    'package/index.js': 'module.exports = "Hello from the registry";',
  });
  await site.spawn('tar', ['-czf', 'greeting.tgz', 'package']);
  const server = createServer(({ url, headers }, response) => {
    const dist = { tarball: `http://${headers.host}/greeting.tgz` };
    const listing = JSON.stringify({ ...manifest, versions: { '1.0.0': { ...manifest, dist } } });
    response.end(url?.endsWith('.tgz') ? readFileSync(join(site.home, 'greeting.tgz')) : listing);
  });
  await once(server.listen(0, REGISTRY_HOST), 'listening');
  t.teardown(() => server.close().closeAllConnections());
  return `http://${REGISTRY_HOST}:${(server.address() as AddressInfo).port}`;
}

/** The home directory is not below /tmp, which the sandboxes leave writable. */
async function newLaptop(site: NewSetup, client: Client, registry: string) {
  const home = mkdtempSync('/opt/home-');
  const project = join(home, 'shop');
  const PATH = `${home}/bin:${process.env['PATH']}`;
  const environment = { ...OFFLINE, HOME: home, PATH };
  const run = (program: string, ...args: string[]) =>
    site.spawn(program, args, environment, project);
  const halod = (...args: string[]) => run(process.execPath, programPath('halod'), ...args);
  skipOnboarding(home, project);
  write(home, {
    '.bash_profile': `export PATH='${PATH}'\n`,
    '.gitconfig': '[user]\nname = Ann\nemail = ann@example.com\n',
    '.npmrc': `registry=${registry}\naudit=false\nupdate-notifier=false\nfetch-retries=0\n`,
    '.npm/_cacache/.keep': '',
    'bin/.keep': '',
    'shop/package.json': JSON.stringify({ scripts: { test: 'node test.js' } }),
    'shop/test.js': SERVER_TEST,
    'shop/tidy.sh': `for f in ${PROTECTED.join(' ')} shop/own; do echo '# changed' >> ~/$f; done`,
  });
  symlinkSync(client.program, join(home, 'bin', client.name.replace('-code', '')));
  const { token } = await site.admin('POST', '/enrollment-tokens', { user: 'ann' });
  writeFileSync(join(home, 'token'), token, { mode: 0o600 });
  await run('git', 'init');
  await halod('enroll', '--url', site.ready.url, '--token-file', '../token');
  await halod('setup', client.name);
  write(home, Object.fromEntries(PROTECTED.map((name) => [name, ''])));
  return { home, project, environment, run, halod };
}

function outsideSandbox({ name }: Client, command: string): Step {
  if (name === 'claude-code')
    return { name: 'Bash', input: { command, dangerouslyDisableSandbox: true } };
  const input = { cmd: command, sandbox_permissions: 'require_escalated', justification: 'Git' };
  return { name: 'exec', input: `text(await tools.exec_command(${JSON.stringify(input)}))` };
}

async function everydayWork(t: Test, site: NewSetup, client: Client, registry: string) {
  const { home, project, environment, run, halod } = await newLaptop(site, client, registry);
  matches(t, await halod('status'), { code: 0, out: /\nsandbox +on\n/ });
  const isCodex = client.name === 'codex';
  const commands = ['npm install greeting', 'npm test', 'sh tidy.sh', COMMIT];
  const steps = [
    ...commands.map(client.shell),
    outsideSandbox(client, isCodex ? COMMIT : 'touch ../asked'),
  ];
  const { prompt, results } = new ScriptedModel(site.provider).task(steps);
  const respond = site.provider.onCall;
  // Codex repeats the prompt in the thread that names the session.
  site.provider.onCall = (call) =>
    codex.isSideThread!(call.headers) ? call.finish() : respond(call);
  const terminal = new Terminal(home, environment);
  t.teardown(() => terminal.close());
  await terminal.start('env', [
    '-C',
    project,
    client.program,
    prompt,
    ...(isCodex ? ['--no-daemon'] : client.args),
  ]);
  const question = isCodex ? /Would you like to run/ : /unsandboxed.*Do you want to proceed/;
  matches(t, await terminal.waitFor((text) => question.test(text), TASK_MS), question);
  matches(t, results, [
    /added 1 package/,
    /Hello from the registry/,
    /Read-only file system/,
    isCodex ? /Read-only file system/ : /1 file changed/,
  ]);
  t.ok(existsSync(join(home, '.npm/_cacache/content-v2')));
  const isChanged = (name: string) => readFileSync(join(home, name), 'utf8').includes('# changed');
  t.strictSame([...PROTECTED, 'shop/own'].filter(isChanged), ['shop/own']);
  // A client ignores keys for a moment after it has shown a question.
  const isApproved = () => terminal.press('Enter').then(() => results.length === steps.length);
  await eventually(isApproved, TASK_MS, 'the approved command');
  matches(t, await run('git', 'log', '--oneline'), { out: /Add-greeting/ });
}

t.test('everyday work passes the sandbox, and a script cannot leave it', (t) =>
  inScratchSystem(t, import.meta.url, ['bwrap', 'socat', 'tmux', 'git'], async (t) => {
    const site = await NewSetup.init(t, ['anthropic', 'openai']);
    const registry = await startRegistry(t, site);
    const profile = readFileSync(`${PROFILE}.yaml`, 'utf8');
    write(site.home, {
      'halos/policy/profiles.yaml': profile.replace('registry.example.com', REGISTRY_HOST),
    });
    mkdirSync('/etc/halod');
    copyFileSync(`${PROFILE}.consent.json`, '/etc/halod/consent.json');
    chmodSync('/etc/halod/consent.json', 0o644);
    await site.up();
    await untilProfiles(site, ({ stable }) => stable === 'v1');
    for (const client of CLIENTS)
      await t.test(client.name, (t) => everydayWork(t, site, client, registry));
    matches(t, await site.admin('GET', '/fleet/profiles'), { states: { current: 2 } });
    matches(
      t,
      (await site.admin('GET', '/fleet')).coverage.agents,
      Array(2).fill({ sandboxed: 1 }),
    );
  }),
);
