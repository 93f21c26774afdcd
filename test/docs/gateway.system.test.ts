/** Runs the example gateway and the commands from docs/integrations/gateway-sdk.md. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { keepAlive } from '../fixtures/keep-alive.js';
import { delta, snapshot, startScripted } from '../fixtures/mocks/kill-list.js';
import { mustRun, start } from '../fixtures/programs/child.js';
import { HaloServer, newInstallation, READY_WITHIN_MS } from '../fixtures/programs/halo-server.js';
import { until } from '../fixtures/replicas/toy-actor.js';
import { CHECKOUT_PATH } from './checkout-path.js';

keepAlive(t);

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const PAGE = readFileSync(join(ROOT, 'docs/integrations/gateway-sdk.md'), 'utf8');
const PROGRAM = /```js\n([\s\S]*?)```/.exec(PAGE)?.[1] ?? '';

/** A folder with the page's program and a gateway token, in which `halos` can be imported. */
function gatewayFolder(t: Test): string {
  const folder = t.testdir({ 'gateway.mjs': PROGRAM });
  // Encoded as a Windows shell writes it.
  writeFileSync(join(folder, 'token'), Buffer.from('\uFEFFhalo_gateway_x\r\n', 'utf16le'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(ROOT, join(folder, 'node_modules/halos'));
  writeFileSync(join(folder, 'package.json'), '{"type":"module"}');
  return folder;
}

t.test('the documented gateway denies killed agents, even without its server', async (t) => {
  const folder = gatewayFolder(t);
  const server = await startScripted();
  t.teardown(() => server.close());
  const gateway = start(t, process.execPath, ['gateway.mjs'], {
    cwd: folder,
    env: { HALO_URL: server.url, HALO_TOKEN_FILE: 'token', PATH: process.env['PATH'] },
  });
  const stream = await server.connection(0);
  t.equal(stream.request.headers.authorization, 'Bearer halo_gateway_x');
  t.equal(gateway.out, '', 'not serving before the first list');
  stream.send(snapshot(1, ['evil']));
  await until(() => gateway.out !== '', READY_WITHIN_MS);
  const send = async (agent: string) => {
    const response = await fetch(`http://127.0.0.1:${gateway.out.trim()}/`, {
      headers: { 'x-agent': agent },
    });
    return `${response.status} ${(await response.text()).trim()}`;
  };
  t.equal(await send('evil'), '403 killed: r');
  t.equal(await send('good'), '200 let through');
  stream.send(delta(1, 2, ['good'], ['evil']));
  await until(() => stream.acked.includes(2));
  t.strictSame([await send('evil'), await send('good')], ['200 let through', '403 killed: r']);
  server.upgradeError = { status: 503 };
  stream.socket.terminate();
  await until(() => server.rejectedUpgrades > 0);
  t.equal(await send('good'), '403 killed: r', 'the last list stays active');
  await until(() => gateway.err.includes('disconnected '));
  t.match(gateway.err, /^connected .*\nlist [\s\S]*\nchange [\s\S]*\ndisconnected /);
  t.equal(await gateway.stop(), 0);
});

t.test('the documented commands create a token, kill an agent and see it denied', async (t) => {
  const installation = newInstallation();
  const data = join(installation.directory, 'data');
  const server = await HaloServer.start(installation, ['--data-dir', data]);
  t.teardown(() => server.stop());
  const folder = gatewayFolder(t);
  const env = {
    HALO_URL: server.url,
    HALO_TOKEN_FILE: installation.tokenFile,
    PATH: CHECKOUT_PATH,
  };
  const blocks = [...PAGE.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, text = '']) => text);
  const [starting = '', killing = '', , rotating = ''] = blocks;
  t.match(starting, /^HALO_URL=http:\/\/127\.0\.0\.1:8080 .* PORT=9090 node gateway\.mjs$/m);
  const script = starting.replace('9090', '0').replace('http://127.0.0.1:8080', server.url);
  const gateway = start(t, 'sh', ['-ec', script.replace(/ node (?=gateway)/, ' exec node ')], {
    cwd: folder,
    env,
  });
  await until(() => gateway.out !== '', READY_WITHIN_MS);
  const there = killing.replaceAll('127.0.0.1:9090', `127.0.0.1:${gateway.out.trim()}`);
  const stdout = await mustRun('sh', ['-ec', there], { cwd: folder, env });
  t.match(stdout, /known {4}by every connected gateway\nHTTP\/1\.1 403 [\s\S]*killed: leaked\n/);
  t.match(stdout, /my-gateway .* 1 +1 +current\nversion {2}2\nHTTP\/1\.1 [\s\S]*\n$/);
  const [id = ''] = /gw_[0-9a-f-]{36}/.exec(stdout) ?? [];
  const rotation = rotating.replace(/gw_[0-9a-f-]{36}/, id).replace('5m', '1s');
  await mustRun('sh', ['-ec', rotation], { cwd: folder, env });
  await until(() => /\nrefused [\s\S]*\nconnected /.test(gateway.err), READY_WITHIN_MS);
});
