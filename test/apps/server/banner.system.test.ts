/** The startup banner of `npm start`: its commands work as pasted. */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { bannerText } from '#apps/server/banner.js';
import { containing, matches } from '../../fixtures/match.js';
import { mustRun, run, start } from '../../fixtures/programs/child.js';

const PROGRAM = fileURLToPath(new URL('../../../src/cli/halo-server.js', import.meta.url));
const HALO = fileURLToPath(new URL('../../../src/cli/halo.js', import.meta.url));
/** Longer than the shutdown's own bound. */
const STOP_WITHIN_MS = 20_000;

interface Server {
  readonly folder: string;
  readonly output: string;
  stop(): Promise<unknown>;
}

/** Starts `serve --dev` in a folder whose name needs shell quoting, and waits for its banner. */
async function startDev(t: Test): Promise<Server> {
  const folder = join(t.testdir({}), "it's a folder");
  mkdirSync(folder);
  const environment = Object.entries(process.env).filter(([name]) => !/^(HALO|npm)_/.test(name));
  const args = ['serve', '--dev', '--listen', '127.0.0.1:0', '--ready-file', 'ready'];
  const child = start(t, process.execPath, [PROGRAM, ...args], {
    cwd: folder,
    env: Object.fromEntries(environment),
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  await child.printed(/Stop with Ctrl-C\.\n/, 60_000);
  return {
    folder,
    output: child.output,
    stop: () => child.stop('SIGTERM', STOP_WITHIN_MS),
  };
}

/** The blocks that a user would copy: lines indented by four spaces. */
function pastedBlocks(welcome: string): string {
  return welcome
    .split('\n')
    .filter((line) => line.startsWith('    '))
    .join('\n');
}

t.test('the pasted commands kill an agent, lift the kill and show the audit log', async (t) => {
  const server = await startDev(t);
  const script = `halo() { "${process.execPath}" "${HALO}" "$@"; }\n${pastedBlocks(server.output)}`;
  for (const shell of ['sh', 'bash'].filter((name) => existsSync(`/bin/${name}`))) {
    const { code, out, err } = await run(shell, ['-ec', script], { cwd: server.folder });
    t.equal(code, 0);
    t.equal(err, '', `${shell} reports no error`);
    t.match(out, /^killed +agent runaway$/m);
    t.match(out, /^agent +runaway .* spends too much$/m);
    t.match(out, /kill-list\.killed[\s\S]*kill-list\.lifted/);
  }
  t.equal(await server.stop(), 0);
});

t.test('after npm start the banner shows the commands of the exercises', async (t) => {
  const facts = {
    version: '1.0.0',
    url: 'http://127.0.0.1:8080',
    metricsUrl: 'http://127.0.0.1:9464',
    dataDir: './.halos',
    adminTokenFile: './.halos/admin-token',
  };
  const page = readFileSync('docs/integrations/exercises.md', 'utf8');
  const [path, ...commands] = pastedBlocks(bannerText(facts, { npm_command: 'start' })).split('\n');
  t.match(path, /^ +export PATH=.*\/bin'?:"\$PATH"$/);
  t.equal(commands.length, 4);
  matches(t, bannerText(facts, {}), containing('http://127.0.0.1:8080/console'));
  for (const command of commands) matches(t, page, containing(command.trim()));
  t.notMatch(bannerText(facts, {}), /PATH/, 'without npm, the programs are already on the PATH');
});

t.test('files of --dev are owner-only, and halo finds them automatically', async (t) => {
  const previous = process.umask(0);
  t.teardown(() => process.umask(previous));
  const server = await startDev(t);
  const data = join(server.folder, '.halos');
  t.equal(statSync(data).mode & 0o777, 0o700);
  for (const name of readdirSync(data)) {
    t.equal(statSync(join(data, name)).mode & 0o077, 0, `${name} is private`);
  }
  const token = readFileSync(join(data, 'admin-token'), 'utf8').trim();
  t.notMatch(server.output, token, 'the token is not printed');

  const { url } = JSON.parse(readFileSync(join(server.folder, 'ready'), 'utf8')) as { url: string };
  const halo = async (...args: string[]): Promise<string> => {
    const words = [HALO, ...args, '--url', url];
    return mustRun(process.execPath, words, { cwd: server.folder });
  };
  t.match(await halo('enroll-token', 'ann'), /^token {4}halo_enroll_\w+\nexpires {2}2/);
  t.equal(await halo('devices'), 'No devices.\n');
  t.equal(await halo('devices', '--limit', '5000'), 'No devices.\n', 'more than one page');
  t.match(await halo('status'), /backend +file\n/);
  t.equal(await server.stop(), 0);
});
