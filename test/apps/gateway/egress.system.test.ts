/** `curl` and `git` through `--egress-listen`, to an HTTPS server on loopback. */
import { once } from 'node:events';
import { createReadStream, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t from 'tap';
import { GatewaySite, spawnPatientGateway } from '../../fixtures/gateway/site.js';
import { openTunnel } from '../../fixtures/gateway/tunnel.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { mustRun } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

t.test('curl and git work with HTTPS_PROXY until their user is killed', async (t) => {
  if (!requirePrograms(t, 'curl', 'git', 'openssl')) return;
  const cwd = t.testdir({ source: { 'hello.txt': 'hello' } });
  const env = { PATH: process.env.PATH, HOME: cwd, GIT_SSL_CAINFO: join(cwd, 'cert.pem') };
  const run = async (line: string, more = {}): Promise<string> => {
    const [program = '', ...args] = line.split(' ');
    return mustRun(program, args, { cwd, env: { ...env, ...more } });
  };
  await run(
    'openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem ' +
      '-out cert.pem -subj /CN=test -addext subjectAltName=IP:127.0.0.1',
  );
  for (const command of ['init', 'add .', 'commit -m first', 'update-server-info']) {
    await run(`git -C source -c user.name=a -c user.email=a@example.com ${command}`);
  }
  const [key, cert] = ['key.pem', 'cert.pem'].map((name) => readFileSync(join(cwd, name)));
  const origin = createServer({ key, cert }, (request, response) => {
    createReadStream(join(cwd, request.url!.split('?')[0]!))
      .on('error', () => response.writeHead(404).end())
      .pipe(response);
  });
  await once(origin.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => origin.close().closeAllConnections());
  const host = `127.0.0.1:${(origin.address() as AddressInfo).port}`;

  const site = await GatewaySite.start(t, {
    'schema.cedarschema': `entity User; entity Host;
action egress appliesTo { principal: [User], resource: [Host] };`,
    'egress.cedar': `@id("ann")
permit (principal == User::"ann", action, resource == Host::"${host}");`,
  });
  const files = await site.gatewayFiles({ egress: { privateNetworks: ['127.0.0.1'] } });
  const serverUrl = site.server.url;
  const gateway = spawnPatientGateway(files, serverUrl, '--egress-listen', '127.0.0.1:0');
  t.teardown(() => gateway.stop('SIGKILL'));
  await eventually(() => readdirSync(files).includes('ready-1'), 60_000);
  const { egressUrl } = JSON.parse(readFileSync(join(files, 'ready-1'), 'utf8'));
  const ann = await site.device('ann');
  const bob = await site.device('bob');
  const as = ({ credential }: typeof ann) => ({
    HTTPS_PROXY: egressUrl.replace('//', `//halos:${credential}@`),
  });

  const curl = `curl -sS --cacert cert.pem https://${host}/source/hello.txt`;
  t.equal(await run(curl, as(ann)), 'hello');
  await run(`git clone https://${host}/source/.git clone`, as(ann));
  t.equal(readFileSync(join(cwd, 'clone', 'hello.txt'), 'utf8'), 'hello');
  await t.rejects(run(curl, as(bob)), /403/);
  await t.rejects(run(curl, { HTTPS_PROXY: egressUrl }), /407/);

  const { outcome, socket, closed } = await openTunnel(egressUrl, host, `Bearer ${ann.credential}`);
  t.equal(outcome, '200');
  socket.resume();
  await site.server.admin('PUT', '/api/v1/kill-list/user/ann', { reason: 'a test' });
  await closed;
  await t.rejects(run(`git ls-remote https://${host}/source/.git`, as(ann)), /403/);
});
