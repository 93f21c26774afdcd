/** Runs the programs in `examples` against a development server, with the manual's commands. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { LARGEST_DELTA, VECTORS } from '../client/fixtures/kill-list-vectors.js';
import { CHECKOUT_PATH } from '../docs/checkout-path.js';
import { writeFiles } from '../fixtures/hooks/starter.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { startScripted } from '../fixtures/mocks/kill-list.js';
import { freePort } from '../fixtures/postgres/server.js';
import { mustRun, run, start } from '../fixtures/programs/child.js';
import {
  eventually,
  HaloServer,
  newInstallation,
  READY_WITHIN_MS,
} from '../fixtures/programs/halo-server.js';
import { programPath } from '../fixtures/programs/new-setup.js';

keepAlive(t);

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const PAGE = readFileSync(join(ROOT, 'docs/integrations/gateway-sdk.md'), 'utf8');
const BUDGETS = 'budgets: [{name: spend, per: user, unit: microusd, period: 30d, limit: $1.50}]';

/** The server of `npm start`, in a folder of its own. */
async function devSite(t: Test, ...options: string[]) {
  const cwd = newInstallation().directory;
  writeFiles(join(cwd, 'policy'), { 'budgets.yaml': BUDGETS });
  const readyFile = join(cwd, 'ready');
  const ports = ['--listen', `127.0.0.1:${await freePort()}`, '--metrics-listen', '127.0.0.1:0'];
  const args = [programPath('halo-server'), 'serve', '--dev', '--ready-file', readyFile, ...ports];
  const start = async (): Promise<HaloServer> => {
    rmSync(readyFile, { force: true });
    const server = HaloServer.run([...args, ...options], readyFile, {}, ['env', '-C', cwd]);
    t.teardown(() => server.stop('SIGKILL'));
    await server.ready();
    return server;
  };
  const server = await start();
  const env = { PATH: CHECKOUT_PATH, HALO_URL: server.url };
  const sh = async (script: string): Promise<string> =>
    (await mustRun('sh', ['-ec', script], { cwd, env })).trim();
  return { cwd, server, start, sh };
}

function startExample(t: Test, name: string, cwd: string) {
  const program = `dist/examples/${name}.js`;
  t.ok(PAGE.includes(`\`node ${program}\``), 'the manual has this command');
  const child = start(t, process.execPath, [join(ROOT, program)], { cwd, env: { PORT: '0' } });
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  const printed = (text: string) =>
    eventually(() => lines.at(-1)?.includes(text) === true, READY_WITHIN_MS, text);
  const stop = (signal: NodeJS.Signals) => child.stop(signal);
  return { lines, printed, stop };
}

async function startGateway(t: Test, cwd: string) {
  const { lines, printed, stop } = startExample(t, 'gateway', cwd);
  await printed('Listening on ');
  const url = lines[0]!.split(' ').at(-1)!;
  const call = (key: string, tokens = 1) =>
    fetch(`${url}/${tokens}`, { headers: { authorization: `Bearer ${key}` } });
  const outcome = async (key: string): Promise<string> => {
    const response = await call(key);
    return `${response.status} ${(await response.text()).trim()}`;
  };
  return { url, call, outcome, stop };
}

t.test('the gateway’s calls appear in halo spend, and a kill ends them', async (t) => {
  const { cwd, sh } = await devSite(t);
  const gateway = await startGateway(t, cwd);
  const [, commands = ''] = /\n## Examples\n[\s\S]*?```sh\n([\s\S]*?)```/.exec(PAGE) ?? [];
  t.match(await sh(commands.replace('http://127.0.0.1:9090', gateway.url)), /^1\n[\d\n]*\n20\b/);
  const isReported = async () => /ann .*\$0\.02/.test(await sh('halo spend'));
  await eventually(isReported, READY_WITHIN_MS, 'the spend');

  const key = await sh('halo key create bob --name test');
  t.match(await gateway.outcome('unknown'), /^403 /);
  for (const target of ['user bob', 'model counter']) {
    const cut = t.rejects((await gateway.call(key, 1_000)).text(), `a kill of the ${target}`);
    await sh(`halo kill ${target} --reason test --wait`);
    await cut;
    t.match(await gateway.outcome(key), /^403 \w*killed$/);
    await sh(`halo lift ${target}`);
    await eventually(async () => (await gateway.outcome(key)) === '200 1', READY_WITHIN_MS);
  }
  const last = await gateway.call(key, 3);
  t.equal(await gateway.stop('SIGINT'), 0);
  t.equal(await last.text(), '1\n2\n3\n', 'Ctrl-C lets a call finish');
});

t.test('the gateway enforces a budget, and loses no usage in an outage and a crash', async (t) => {
  const { cwd, server, start, sh } = await devSite(t, '--policy-dir', 'policy');
  const gateway = await startGateway(t, cwd);
  const key = await sh('halo key create ann --name test');
  const running = await gateway.call(key, 50);
  t.equal(await gateway.outcome(key), '403 budget_exhausted', 'a running call holds its maximum');
  await server.stop('SIGKILL');
  t.equal(await gateway.outcome(key), '503 unavailable');
  t.match(await running.text(), /\n50\n$/, 'an admitted call completes');
  await gateway.stop('SIGKILL');
  await start();
  await (await startGateway(t, cwd)).stop('SIGTERM');
  t.match(await sh('halo budget explain spend ann'), /used +\$0\.05,/);
  t.match(await sh('halo spend'), /ann .*\$0\.05/);
});

t.test('the follower acknowledges kills, also after the server restarts', async (t) => {
  const { cwd, server, start, sh } = await devSite(t);
  const follower = startExample(t, 'follower', cwd);
  await follower.printed('"killed":[]');
  await sh('halo kill agent one --reason test --wait');
  await follower.printed('["agent/one"]');
  await server.stop('SIGTERM');
  await start();
  await sh('halo lift agent one; halo kill agent two --reason test');
  await follower.printed('["agent/two"]');
  await sh('halo kill agent three --reason test --wait');
  t.match(await sh('halo gateway list'), /example-follower .* current/);
});

for (const name of ['gateway', 'follower']) {
  t.test(`the ${name} has an identity, and fails loudly once it is removed`, async (t) => {
    const { cwd, sh } = await devSite(t);
    const example = startExample(t, name, cwd);
    const processes = async () => JSON.parse(await sh('halo gateway processes --json')).items;
    await example.printed(name === 'gateway' ? 'Listening on ' : '"killed":[]');
    await eventually(async () => (await processes()).length === 1, READY_WITHIN_MS, 'a process');
    t.equal(await example.stop('SIGINT'), 0);
    t.strictSame(await processes(), []);
    await sh(`halo gateway remove example-${name}`);
    const program = join(ROOT, `dist/examples/${name}.js`);
    const options = { cwd, env: { PORT: '0' }, timeout: READY_WITHIN_MS };
    const failure = await run(process.execPath, [program], options);
    t.equal(failure.code, 1);
    t.match(failure.err, /rejected the token in \.halos\/example-/);
  });
}

for (const { name, frames, reconnects, since, killed } of [...VECTORS.streams, LARGEST_DELTA]) {
  t.test(`the follower passes the vector: ${name}`, async (t) => {
    const server = await startScripted();
    t.teardown(() => server.close());
    const files = {
      'server.json': JSON.stringify({ url: server.url }),
      'example-follower': { token: 'any' },
    };
    const follower = startExample(t, 'follower', t.testdir({ '.halos': files }));
    await eventually(() => server.connections.length > 0, READY_WITHIN_MS, 'a connection');
    const first = await server.connection(0);
    for (const frame of frames) first.send(frame);
    // The pong follows the frames, so it arrives only if they left the connection open.
    first.socket.ping();
    await new Promise((resolve) => first.socket.once('pong', resolve).once('close', resolve));
    t.equal(first.closed() !== undefined, reconnects);
    first.socket.close(1012);
    t.equal((await server.connection(1)).since, since);
    if (!reconnects) t.equal(first.acked.at(-1), Number(since.split('.')[1]));
    await follower.stop('SIGKILL');
    t.strictSame(JSON.parse(follower.lines.at(-1)!).killed, killed);
  });
}
