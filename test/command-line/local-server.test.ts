/** How commands find the setup of the working directory. */
import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { runHalo } from '#apps/halo/program.js';
import { setupPath } from '#apps/halo/up/options.js';
import { findLocalServer, findSetupDirectory, isOwn } from '#command-line/api/local-server.js';
import { matches } from '../fixtures/match.js';
import { runInProcess } from '../fixtures/programs/run-in-process.js';

const halo = (...args: string[]) => runInProcess(runHalo, args);

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o600 });
}

/** Writes a setup, and works in a folder two levels below it until the test ends. */
async function insideSetup(t: Test): Promise<string> {
  const parent = realpathSync(mkdtempSync(join(tmpdir(), 'halos-inside-')));
  const setup = join(parent, 'setup');
  const before = process.cwd();
  t.teardown(() => {
    process.chdir(before);
    rmSync(parent, { recursive: true });
  });
  await halo('init', setup, '--provider', 'openai');
  write(join(setup, 'secrets/openai.key'), 'sk-a-key');
  mkdirSync(join(setup, 'policy/drafts'));
  process.chdir(join(setup, 'policy/drafts'));
  return setup;
}

function announce(setup: string): void {
  write(
    join(setup, 'data/up.json'),
    JSON.stringify({ pid: process.pid, url: 'http://127.0.0.1:1' }),
  );
}

t.test('commands find a setup from a folder inside it', async (t) => {
  const setup = await insideSetup(t);
  t.equal(setupPath(undefined), '../..');
  matches(t, await halo('init', '--check'), { exitCode: 0 });
  matches(t, await halo('kill', 'list'), { exitCode: 1, err: /runs no `halo up` for \S+setup,/ });
  matches(t, await runInProcess(runHaloGateway, ['check']), {
    out: /^\.\.\/\.\.\/gateway\.yaml is valid/,
  });
  announce(setup);
  t.equal(findLocalServer()?.pid, process.pid);
});

t.test('a setup above is ignored if others can write to it', async (t) => {
  const setup = await insideSetup(t);
  announce(setup);
  for (const [name, mode] of [
    ['.', 0o755],
    ['server.env', 0o644],
    ['gateway.yaml', 0o644],
  ] as const) {
    chmodSync(join(setup, name), mode | 0o002);
    t.strictSame([findSetupDirectory(), findLocalServer()], [undefined, undefined], name);
    chmodSync(join(setup, name), mode);
    t.equal(findSetupDirectory(), setup);
  }
});

t.test('a file that another user or group controls is not the user’s own', async (t) => {
  const user = { uid: 1_000, gid: 100 };
  t.ok(isOwn({ ...user, mode: 0o775 }, user), 'the user’s own group may write');
  t.ok(isOwn({ ...user, gid: 7, mode: 0o755 }, user));
  t.notOk(isOwn({ ...user, gid: 7, mode: 0o775 }, user));
  t.notOk(isOwn({ ...user, uid: 1_001, mode: 0o755 }, user));
});

t.test('a nearer setup or development server hides a running one above', async (t) => {
  announce(await insideSetup(t));
  for (const file of ['halos/server.env', '.halos/admin-token']) {
    write(file, '');
    t.equal(findLocalServer(), undefined, file);
    rmSync(file);
  }
});

t.test('outside a setup, the errors explain how to name one', async (t) => {
  const outside = join(await insideSetup(t), '../other');
  mkdirSync(outside);
  process.chdir(outside);
  const { exitCode, err } = await halo('kill', 'list');
  matches(t, [exitCode, err], [1, /found no setup.*`halo init` wrote.*--url.*--token-file/]);
  t.notMatch(err, /\.halos/);
  matches(t, await runInProcess(runHaloGateway, ['check']), {
    exitCode: 1,
    err: /found no gateway\.yaml here.*--config-file/,
  });
});

t.test('init rejects a setup’s own directory, and warns in a folder inside it', async (t) => {
  const setup = await insideSetup(t);
  const init = () => halo('init', '--provider', 'openai');
  matches(t, await init(), { exitCode: 0, err: /this new setup is inside the setup/ });
  process.chdir(setup);
  matches(t, await init(), { exitCode: 1, err: /already a setup/ });
  const project = join(setup, '../project');
  mkdirSync(project);
  writeFileSync(join(project, 'server.env'), 'PORT=3000\n');
  process.chdir(project);
  matches(t, await init(), { exitCode: 0, err: '' }, 'another project can have a server.env');
});
