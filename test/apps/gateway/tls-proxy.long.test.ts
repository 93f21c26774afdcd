/**
 * Claude Code and Codex, set up by `halod setup`, behind a proxy that terminates TLS. Neither is
 * given a model: Codex picks its default from the gateway's model list, but only over HTTPS.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { selfSigned } from '../../fixtures/http/certificate.js';
import { containing, matches } from '../../fixtures/match.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import {
  CLIENTS,
  isIsolated,
  OFFLINE,
  runIsolated,
  skipOnboarding,
} from './fixtures/workstation.js';

const DOMAIN = 'halo.example.com';
const HOST = '127.0.0.1';
const ONE_CALL = { 'claude-code': ['--print'], codex: ['exec', '--skip-git-repo-check'] };

interface TlsProxy {
  readonly url: string;
  readonly certificate: string;
  /** Each forwarded request's path and status, such as `/v1/models 200`. */
  readonly responses: readonly string[];
}

/** Forwards to the gateway of `setup`, which may start later, with the headers that Caddy adds. */
async function startTlsProxy(t: Test, setup: NewSetup): Promise<TlsProxy> {
  const { certificate, key } = selfSigned(HOST);
  const responses: string[] = [];
  const server = createServer({ cert: certificate, key }, (incoming, outgoing) => {
    const url = new URL(incoming.url ?? '/', setup.ready.gatewayUrl);
    const headers = { ...incoming.headers, 'x-forwarded-for': HOST, 'x-forwarded-proto': 'https' };
    const forwarded = request(url, { method: incoming.method, headers }, (response) => {
      responses.push(`${url.pathname} ${response.statusCode}`);
      response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers));
    });
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  });
  await once(server.listen(0, HOST), 'listening');
  t.teardown(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  return { url: `https://${HOST}:${port}`, certificate, responses };
}

async function testClients(t: Test): Promise<void> {
  const setup = await NewSetup.init(t, ['openai', 'anthropic'], '--domain', DOMAIN);
  const proxy = await startTlsProxy(t, setup);
  for (const file of ['server.env', 'gateway.yaml', 'policy/workloads.yaml']) {
    setup.edit(`halos/${file}`, (text) => text.replaceAll(`https://${DOMAIN}`, proxy.url));
  }
  const caFile = join(setup.home, 'ca.pem');
  writeFileSync(caFile, proxy.certificate);
  Object.assign(setup.environment, { NODE_EXTRA_CA_CERTS: caFile, CODEX_CA_CERTIFICATE: caFile });
  skipOnboarding(setup.home);
  await setup.up(['--listen', `${HOST}:0`, '--gateway-listen', `${HOST}:0`]);

  for (const { name, program, path } of CLIENTS) {
    await setup.must('halod', 'setup', name);
    const ended = await setup.spawn(program, [...ONE_CALL[name], 'Say hello.'], OFFLINE);
    matches(t, ended, { code: 0, out: containing(TEXT) });
    t.ok(proxy.responses.includes(`${path} 200`), `${name} called through the proxy`);
  }
}

if (isIsolated()) t.test('both clients complete a call over HTTPS', testClients);
else runIsolated(t, import.meta.url, 'both clients pass');
