/** `halod` on a Node that is too old. The hook's commands are only decided, never run. */
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readlinkSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { dirname } from 'node:path';
import t, { type Test } from 'tap';
import { systemHost } from '#apps/halod/host.js';
import { installLauncher } from '#apps/halod/launcher.js';
import { StateDirectory } from '#apps/halod/state.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { matches } from '#test/fixtures/match.js';
import { start } from '#test/fixtures/programs/child.js';
import { Company, FILES, Laptop } from './fixtures/laptop.js';
import {
  CURRENT,
  confinedHalod,
  OLD,
  otherNode,
  requireOldNode,
  scratchRoot,
  writeScript,
} from './fixtures/other-node.js';

const ALLOWED = { code: 0, out: '', err: '' };
const BLOCKED = { code: 2, out: '', err: /needs Node\.js 26 or newer, but this is Node\.js 22/ };
const NVM = '.nvm/versions/node/v26.1.0/bin/node';
const LAUNCHER = '.halod/bin/halod';

const company = await Company.start(t, (site) =>
  site.edit('halos/policy/halos.yaml', (text) => text.replace('mode: observe', 'mode: enforce')),
);

function testWithOldNode(title: string, body: (t: Test) => Promise<void>): void {
  t.test(title, async (t) => (requireOldNode(t) ? body(t) : undefined));
}

/** A laptop whose Node has become too old since its setup. An absolute name is in its system. */
async function outdatedLaptop(t: Test, program = '.local/bin/halod') {
  const laptop = await new Laptop(company).enroll();
  const root = scratchRoot(t);
  const at = (name: string): string => (name.startsWith('/') ? root + name : laptop.path(name));
  const word = (name: string): string => shellWord(at(name));
  confinedHalod(at(program), root);
  const old = otherNode(at('own/bin/node'), CURRENT);
  mkdirSync(at('project/src'), { recursive: true });
  const run = (line: string, first = at('own/bin'), input = '') =>
    laptop.shell(`cd project/src; ${line}`, input, { PATH: `${first}:/usr/bin:/bin` });
  const { code, err } = await run(`${word(program)} setup claude-code --hooks-only`);
  if (code !== 0) throw new Error(err);
  otherNode(old, OLD);
  const host = { ...systemHost, systemRoot: root, program: () => [realpathSync(OLD), at(program)] };
  await installLauncher(new StateDirectory(at('.halod'), host), { PATH: dirname(old) }, host);
  const line: string = laptop.read(FILES['claude-code']).hooks.PreToolUse[0].hooks[0].command;
  const eventOf = (command: string): string =>
    JSON.stringify({
      session_id: 's',
      cwd: at('project'),
      tool_name: 'Bash',
      tool_input: { command },
    });
  const hook = (first?: string, command = 'ls') => {
    // A resident process would outlive the test.
    const slot = Math.floor(Date.now() / 10_000);
    for (const one of [0, 1, 2, 3]) laptop.write(`.halod/hook-scratch/resident-${slot + one}`, '');
    return run(line, first, eventOf(command));
  };
  /** Writes a program that would allow every call, and that notes whether it has run. */
  const plant = (name: string): string =>
    dirname(writeScript(at(name), `: >${word('ran')}; [ "$1" != -p ] || echo ${word(name)}`));
  const linkedNode = (): string => readlinkSync(at('.halod/bin/halod-node'));
  return { laptop, at, word, run, hook, plant, linkedNode };
}

testWithOldNode(
  'a hook blocks until a supported Node is installed, and then decides',
  async (t) => {
    const { at, word, run, hook, linkedNode } = await outdatedLaptop(t);
    matches(t, await hook(), BLOCKED);
    matches(t, await run(`${word(LAUNCHER)} token`), { ...BLOCKED, code: 1 });
    otherNode(at(NVM), CURRENT);
    matches(t, await hook(undefined, 'cat ~/.ssh/id_rsa'), { out: /"deny".*credentials/ });
    t.equal(linkedNode(), CURRENT);
    writeScript(at('own/bin/node'), `: >${word('ran')}`);
    const { ino } = statSync(at(LAUNCHER));
    matches(t, await hook(), ALLOWED);
    t.notOk(existsSync(at('ran')), 'the old Node is no longer started');
    t.equal(statSync(at(LAUNCHER)).ino, ino, 'a current launcher is not written again');
  },
);

testWithOldNode(
  'a typed command uses the launcher’s Node, and can give it a new one',
  async (t) => {
    const { at, word, run, hook, linkedNode } = await outdatedLaptop(t);
    const halod = word('.local/bin/halod');
    const node = otherNode(at('unusual/node'), CURRENT);
    matches(t, await run(`${halod} status`, dirname(node)), { out: /claude-code/ });
    t.equal(linkedNode(), CURRENT);
    matches(t, await hook(), ALLOWED);
    matches(t, await run(`${halod} --help`), { code: 0, out: /^Usage: halod/ });
    matches(t, await run(`${halod} --version`), { code: 1, err: /first node on the PATH/ });
  },
);

for (const [tool, node] of [
  ['/opt/homebrew', '/opt/homebrew/opt/node@26/bin/node'],
  ['.config/nvm', '.config/nvm/versions/node/v26.1.0/bin/node'],
] as const) {
  testWithOldNode(`the Node of ${tool} is found, although that is a Git checkout`, async (t) => {
    const { at, hook } = await outdatedLaptop(t);
    mkdirSync(at(`${tool}/.git`), { recursive: true });
    matches(t, await hook(dirname(otherNode(at(node), CURRENT))), ALLOWED);
  });
}

testWithOldNode('an option that only the project’s Node has does not stop halod', async (t) => {
  const { at, word, run } = await outdatedLaptop(t);
  otherNode(at(NVM), CURRENT);
  for (const program of ['.local/bin/halod', LAUNCHER]) {
    const result = await run(`NODE_OPTIONS=--no-experimental-fetch ${word(program)} --help`);
    matches(t, result, { code: 0, out: /^Usage: halod/ }, program);
  }
});

testWithOldNode('the second run takes the first one’s parent for its caller', async (t) => {
  const { at, word, run } = await outdatedLaptop(t);
  const module = import.meta.resolve('#apps/halod/coverage/command-line.js');
  const print = `import('${module}').then((found) => console.log(found.callerWords().at(-2)))`;
  const passProbe = `[ "$1" != -p ] || exec echo ${word(NVM)}`;
  writeScript(at(NVM), `${passProbe}\nexec ${shellWord(CURRENT)} -e ${shellWord(print)}`);
  const agent = `child_process.execFileSync(process.argv[1], ['token'], { stdio: 'inherit' })`;
  const line = `${shellWord(CURRENT)} -e ${shellWord(agent)} ${word(LAUNCHER)} --bare`;
  matches(t, await run(line), { code: 0, out: '--bare\n' });
});

testWithOldNode('a Node among a project’s files is never run or linked', async (t) => {
  const { at, word, run, hook, plant, linkedNode } = await outdatedLaptop(t);
  plant('project/src/tools/node');
  const entries = ['tools', plant('project/src/bin/node'), plant('other/node_modules/.bin/node')];
  mkdirSync(at('project/.git'));
  for (const entry of [...entries, plant('project/bin/node')]) {
    matches(t, await hook(entry), BLOCKED, entry);
  }
  writeScript(at('.volta/bin/node'), '[ ! -x tools/node ] || exec tools/node "$@"');
  matches(t, await hook(), BLOCKED, 'a shim');
  t.notOk(existsSync(at('ran')));

  const real = otherNode(at('project/real/node'), CURRENT);
  await run(`${word('.local/bin/halod')} status`, dirname(real));
  t.equal(linkedNode(), realpathSync(OLD), 'a typed command');

  // The project's link leads to the right Node while the launcher is rewritten, and changes later.
  rmSync(at('project/bin/node'));
  symlinkSync(otherNode(at(NVM), CURRENT), at('project/bin/node'));
  matches(t, await hook(at('project/bin')), ALLOWED);
  rmSync(at('project/bin/node'));
  await hook(plant('project/bin/node'));
  t.notOk(existsSync(at('ran')));
});

testWithOldNode('a hook blocks if the other Node fails, or is too old after all', async (t) => {
  const { at, word, hook } = await outdatedLaptop(t);
  const passProbe = `[ "$1" != -p ] || exec echo ${word(NVM)}`;
  for (const failure of ['exit 1', 'kill -KILL $$']) {
    writeScript(at(NVM), `${passProbe}\n${failure}`);
    matches(t, await hook(), { code: 2, err: /halod failed on it/ }, failure);
  }
  // A loop would end at its second round, with a crash.
  const once = `mkdir ${word('ran')} || exit 1`;
  writeScript(at(NVM), `${passProbe}\n${once}\nexec ${word('own/bin/node')} "$@"`);
  matches(t, await hook(), BLOCKED);
});

testWithOldNode('a service that runs on the other Node gets its stop signal', async (t) => {
  const { laptop, at } = await outdatedLaptop(t);
  otherNode(at(NVM), CURRENT);
  const service = start(t, at(LAUNCHER), ['run'], { env: { HOME: laptop.home } });
  await once(service.stderr, 'data');
  t.equal(await service.stop(), 0);
});

testWithOldNode('a managed halod takes only a Node that users cannot change', async (t) => {
  const program = '/opt/halod/halod.cjs';
  const { at, word, run, hook, plant } = await outdatedLaptop(t, program);
  // Only root can change any path, except those in `users`.
  writeScript(at('/tools/find'), 'case $1 in */users/*) ;; *) echo "$1" ;; esac');
  plant(NVM);
  const users = plant('users/node');
  mkdirSync(at('/usr/bin'), { recursive: true });
  symlinkSync(at('users/node'), at('/usr/bin/node'));
  const direct = () =>
    run(`${word('own/bin/node')} ${word(program)} hook claude-code --help`, users);
  matches(t, await direct(), { code: 2, err: /ask your administrator/ });
  matches(t, await hook(users), BLOCKED, 'through the user’s launcher');
  const inImage = otherNode(at('/usr/local/lib/halod/node'), CURRENT);
  matches(t, await direct(), { code: 0, out: /^Usage: halod hook/ }, 'the Node of an image');
  rmSync(inImage);
  otherNode(at('/usr/local/bin/node'), CURRENT);
  matches(t, await direct(), { code: 0, out: /^Usage: halod hook/ });
  matches(t, await hook(users), ALLOWED);
  t.notOk(existsSync(at('ran')));
});
