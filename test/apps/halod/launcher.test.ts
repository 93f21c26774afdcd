/** The launcher and the service files. macOS is simulated, and the service managers are scripts. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { type Host, systemHost } from '#apps/halod/host.js';
import { installLauncher, launcherPath, missingProgram } from '#apps/halod/launcher.js';
import { ownNodeOptions } from '#apps/halod/node/node-options.js';
import { installService, uninstallService } from '#apps/halod/service.js';
import { StateDirectory } from '#apps/halod/state.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { containing, matches, rejectsWith } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';

const NVM = '.nvm/versions/node/v26.0.0';

/** Its Node is a script that prints its own path, and then the program and the arguments. */
function machine(t: Test, installation: string, platform: NodeJS.Platform = 'linux') {
  const home = join(t.testdir(), "it's $5 & 100% <mine>");
  const write = (path: string, body: string): string => {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), `#!/bin/sh\n${body}\n`, { mode: 0o700 });
    return join(home, path);
  };
  const node = (path: string) => write(path, '[ "$1" = -p ] && echo "$0" || echo ran "$@"');
  const program = [node(`${installation}/bin/node`), write(`${installation}/lib/halod.js`, '')];
  const host: Host = { ...systemHost, platform, systemRoot: home, program: () => program };
  const state = new StateDirectory(join(home, '.halod'), host);
  mkdirSync(join(home, 'bin'));
  for (const tool of ['ln', 'mv']) symlinkSync(`/bin/${tool}`, join(home, 'bin', tool));
  const environment = { HOME: home, PATH: join(home, 'bin') };
  const run = () => runSync(launcherPath(state), ['a b'], { env: environment });
  const usedNode = () => readlinkSync(join(state.path, 'bin/halod-node')).slice(home.length + 1);
  return { home, host, state, environment, write, node, run, usedNode };
}

t.test('the launcher survives the removal of a version with its global packages', async (t) => {
  const { home, host, state, environment, write, node, run, usedNode } = machine(t, NVM);
  await installLauncher(state, environment, host);
  matches(t, run(), { code: 0, out: /^ran --preserve-symlinks-main .*halod-program a b\n$/ });
  t.equal(missingProgram(state), undefined);

  rmSync(join(home, NVM), { recursive: true });
  // Too old for halod.
  write('bin/node', 'echo');
  matches(t, run(), { code: 2, out: '', err: /cannot find Node.js 26/ });
  node('.nvm/versions/node/v26.1.0/bin/node');
  matches(t, run(), { code: 0, out: /^ran .*halod.cjs a b\n$/ });
  t.equal(usedNode(), '.nvm/versions/node/v26.1.0/bin/node');
  t.equal(missingProgram(state), join(home, NVM, 'lib/halod.js'));
});

t.test('the launcher runs halod as CommonJS, whatever package.json is around it', async (t) => {
  const { home, host, state, environment, write, run } = machine(t, NVM);
  const program = join(home, 'halod.js');
  writeFileSync(program, 'console.log(typeof require, process.argv[2]);');
  await installLauncher(state, environment, {
    ...host,
    program: () => [process.execPath, program],
  });
  writeFileSync(join(home, 'package.json'), '{ "type": "module" }');
  matches(t, run(), { code: 0, out: 'function a b\n' });
  write('package.json', 'not JSON');
  matches(t, run(), { code: 0, out: 'function a b\n' });
});

t.test(
  'the launcher follows a package manager’s link, and finds Homebrew without a PATH',
  async (t) => {
    const { home, host, state, environment, write, node, run, usedNode } = machine(
      t,
      'old',
      'darwin',
    );
    symlinkSync(join(home, 'old/bin/node'), join(home, 'bin/node'));
    await installLauncher(state, environment, host);
    rmSync(join(home, 'bin/node'));
    node('bin/node');
    write('old/bin/node', 'echo Library not loaded >&2; exit 134');
    matches(t, run(), { code: 0 });
    t.equal(usedNode(), 'bin/node');
    mkdirSync(join(home, 'opt/homebrew/bin'), { recursive: true });
    renameSync(join(home, 'bin/node'), join(home, 'opt/homebrew/bin/node'));
    matches(t, run(), { code: 0 });
    t.equal(usedNode(), 'opt/homebrew/bin/node');
    t.equal(
      SETUP_PARTS['claude-code'].managedFiles(host)[0],
      join(home, 'Library/Application Support/ClaudeCode/managed-settings.json'),
    );
  },
);

t.test('concurrent setups each install the launcher', async (t) => {
  const { host, state, environment, run } = machine(t, NVM);
  await Promise.all(Array.from({ length: 8 }, () => installLauncher(state, environment, host)));
  matches(t, run(), { code: 0 });
  t.strictSame(
    readdirSync(join(state.path, 'bin')).filter((name) => name.endsWith('.tmp')),
    [],
  );
});

t.test('of a project’s options for Node, only those for the network reach halod', async (t) => {
  const { host, state, environment, write } = machine(t, NVM);
  await installLauncher(state, environment, host);
  write(`${NVM}/bin/node`, 'printf %s "$NODE_OPTIONS"');
  for (const [given, kept] of [
    ['--require ./.pnp.cjs', ''],
    ['-r ts-node/register --use-openssl-ca', '--use-openssl-ca'],
    ['--inspect-brk', ''],
    [
      '--use-system-ca --no-experimental-fetch --dns-result-order=verbatim',
      '--use-system-ca --dns-result-order=verbatim',
    ],
    ['--dns-result-order=ipv4first', '--dns-result-order=ipv4first'],
  ]) {
    const env = { ...environment, NODE_OPTIONS: given };
    t.equal(runSync(launcherPath(state), [], { env }).out, kept);
    t.equal(ownNodeOptions(given), kept);
  }
});

const SERVICES = [
  {
    platform: 'linux',
    manager: 'systemctl',
    file: '.config/systemd/user/halod.service',
    lines: [
      `it's $$5 & 100%% <mine>/.halod/bin/halod" "run" "--state-dir"`,
      'Environment="HTTPS_PROXY=http://ann:p%%40ss@proxy"',
      'RestartPreventExitStatus=2 3',
    ],
    calls: /^--user daemon-reload\n--user enable --now halod.service\n--user disable --now/,
  },
  {
    platform: 'darwin',
    manager: 'launchctl',
    file: 'Library/LaunchAgents/halos.halod.plist',
    lines: [
      `it's $5 &#38; 100% &#60;mine&#62;/.halod/bin/halod</string>\n    <string>run</string>`,
      '<key>HTTPS_PROXY</key><string>http://ann:p%40ss@proxy</string>',
    ],
    calls: /^bootstrap gui\/\d+ .*halos.halod.plist\nbootout gui\/\d+\/halos.halod\n$/,
  },
] as const;

for (const { platform, manager, file, lines, calls } of SERVICES) {
  t.test(`a service is written, started and removed on ${platform}`, async (t) => {
    const { home, host, state, environment, write } = machine(t, NVM, platform);
    let output = '';
    const print = (text: string): void => {
      output += text;
    };
    const variables = { ...environment, HTTPS_PROXY: 'http://ann:p%40ss@proxy', KEY: 'secret' };
    const console = { environment: variables, out: print, err: print };
    write(`bin/${manager}`, 'echo "$@" >> "$HOME/calls"');
    await installService(state, [], console, host);
    const text = readFileSync(join(home, file), 'utf8');
    for (const line of lines) matches(t, text, containing(line));
    t.notMatch(text, /secret/);
    t.equal(statSync(join(home, file)).mode & 0o777, 0o600);
    await uninstallService(state, console, host);
    t.notOk(existsSync(join(home, file)));
    matches(t, readFileSync(join(home, 'calls'), 'utf8'), calls);
    t.notMatch(output, /warning/);

    write(`bin/${manager}`, 'echo No session >&2; exit 1');
    const advice = containing(`(No session). To start it, run: ${manager}`);
    await rejectsWith(t, installService(state, [], console, host), advice);
    const onWindows = installService(state, [], console, { ...host, platform: 'win32' });
    await rejectsWith(t, onWindows, /needs launchd or systemd/);
  });
}
