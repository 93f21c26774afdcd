/** Tokens from a real kube-apiserver and a real OpenID provider, both on loopback. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { claimsOf, exchangeForm, workloadEntry } from '../../fixtures/agents/issuer.js';
import { openIdProvider, PROVIDER_CLIENT } from '../../fixtures/agents/open-id-provider.js';
import { agentSite, authenticated, exchanged, postForm } from '../../fixtures/agents/site.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { ISSUER, startKubernetes } from '../../fixtures/programs/kubernetes.js';

async function haloWith(t: Test, entry: object, files: Record<string, string> = {}) {
  const installation = newInstallation();
  const policy = { 'workloads.yaml': JSON.stringify({ workloads: [entry] }) };
  const site = agentSite(installation.directory, policy);
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(site.files, name), content);
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const server = await HaloServer.start(installation, storage, site.options);
  t.teardown(() => server.stop('SIGKILL'));
  return server;
}

t.test('a Kubernetes service account token leads to an allowed call', async (t) => {
  if (!requirePrograms(t, 'etcd', 'kube-apiserver')) return;
  const { url, ca, tokenOf } = await startKubernetes(t);
  const entry = workloadEntry('support-bot', {
    issuer: ISSUER,
    jwksFile: undefined,
    jwksUrl: `${url}/openid/v1/jwks`,
    caFile: 'ca.crt',
    tokenFile: 'token',
    match: { '/kubernetes.io/namespace': 'default', '/kubernetes.io/serviceaccount/name': 'bot' },
  });
  const server = await haloWith(t, entry, { 'ca.crt': ca, token: await tokenOf('halos', []) });
  const form = exchangeForm(await tokenOf('bot', ['halos']));
  const token = await exchanged(server, form);
  t.equal(claimsOf(token).client_id, 'support-bot');
  t.equal(await authenticated(server, token), 'allowed');
  t.match((await postForm(server, form)).json.error_description, /already used/);
  for (const other of [await tokenOf('other', ['halos']), await tokenOf('bot', [])]) {
    t.match((await postForm(server, exchangeForm(other))).json.error_description, /No entry/);
  }
});

t.test('an access token from oidc-provider leads to an allowed call', async (t) => {
  const listener = createServer().listen(0, '127.0.0.1');
  await once(listener, 'listening');
  t.teardown(() => void listener.close().closeAllConnections());
  const issuer = `http://127.0.0.1:${(listener.address() as AddressInfo).port}`;
  listener.on('request', await openIdProvider(issuer));
  const match = { client_id: PROVIDER_CLIENT['client_id'] };
  const keys = { jwksFile: undefined, jwksUrl: `${issuer}/jwks` };
  const server = await haloWith(t, workloadEntry('service', { issuer, ...keys, match }));
  const { json } = await postForm({ url: issuer }, PROVIDER_CLIENT, '/token');
  const token = await exchanged(server, exchangeForm(json.access_token));
  t.equal(await authenticated(server, token), 'allowed');
});
