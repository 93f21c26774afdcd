/**
 * A real server and `halo` in a network where every other host has a private CA's certificate, and
 * a name that only the proxy resolves.
 */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findProvider } from '@pydantic/genai-prices';
import t from 'tap';
import { newConnectionKey } from '#actors/connections/options.js';
import { systemRandom } from '#runtime/random.js';
import { exchangeForm, Issuer, workloadEntry } from '../../fixtures/agents/issuer.js';
import { agentSite, PUBLIC_URL, postForm } from '../../fixtures/agents/site.js';
import { Browser } from '../../fixtures/http/browser.js';
import { CompanyNetwork, PROXY_KEY, PROXY_PASSWORD } from '../../fixtures/http/company-network.js';
import { IdentityProvider } from '../../fixtures/http/identity-provider.js';
import { containing, matches } from '../../fixtures/match.js';
import { WebhookReceiver } from '../../fixtures/mocks/webhook-receiver.js';
import { run, start } from '../../fixtures/programs/child.js';
import {
  ADMIN_TOKEN,
  eventually,
  HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';
import { pointerJws, ReleaseRegistry } from '../../fixtures/release-registry.js';
import { GITHUB_TOKEN, MockGitHub } from '../../fixtures/releases/github.js';

const SOON_MS = 30_000;
const ISSUER = 'https://id.corp.test';
const DOCUMENTS = 'https://documents.corp.test';
const HALO = fileURLToPath(new URL('../../../src/cli/halo.js', import.meta.url));

const installation = newInstallation();
const { directory } = installation;
const write = (name: string, content: string | object): string => {
  const written = typeof content === 'string' ? content : JSON.stringify(content);
  writeFileSync(join(directory, name), written, { mode: 0o600 });
  return join(directory, name);
};

const network = await CompanyNetwork.start(t);
network.key = PROXY_KEY;
const proxyName = `the proxy ${new URL(network.proxyUrl).host}`;
const cluster = new Issuer();
const documents: Readonly<Record<string, object>> = {
  '/mcp': {},
  '/keys': { keys: [cluster.jwk] },
  '/prices': ['anthropic', 'openai'].map((providerId) => findProvider({ providerId })),
  '/.well-known/oauth-protected-resource/mcp': {
    resource: `${DOCUMENTS}/mcp`,
    authorization_servers: [DOCUMENTS],
  },
  '/.well-known/oauth-authorization-server': {
    issuer: DOCUMENTS,
    authorization_endpoint: `${DOCUMENTS}/authorize`,
    token_endpoint: `${DOCUMENTS}/token`,
    code_challenge_methods_supported: ['S256'],
  },
};
const publisher = createServer(({ url = '' }, response) => {
  const headers = { 'content-type': 'application/json' };
  response.writeHead(url in documents ? 200 : 404, headers).end(JSON.stringify(documents[url]));
});
await once(publisher.listen(0, '127.0.0.1'), 'listening');
const provider = await IdentityProvider.start({ origin: PUBLIC_URL, issuer: ISSUER });
const siem = await WebhookReceiver.start();
const slack = await WebhookReceiver.start();
const tickets = await WebhookReceiver.start();
const github = await MockGitHub.start();
github.main.set('roles.yaml', 'viewer: {users: [bob]}\n');
const registry = await ReleaseRegistry.start(t);
registry.serves = await pointerJws(5);
t.teardown(async () => {
  publisher.close().closeAllConnections();
  github.stop();
  await Promise.all([provider.stop(), siem.close(), slack.close(), tickets.close()]);
});
await network.add('id.corp.test', provider.port);
await network.add('documents.corp.test', (publisher.address() as AddressInfo).port);

const secretFile = write('secret', 'what-the-webhook-is-signed-with-in-tests');
const posture = JSON.parse(registry.policy()['posture.yaml']);
posture.release.url = await network.add('releases.corp.test', registry.url);
posture.release.allowPrivate = false;
const site = agentSite(directory, {
  'workloads.yaml': JSON.stringify({
    workloads: [workloadEntry('coder', { jwksFile: undefined, jwksUrl: `${DOCUMENTS}/keys` })],
  }),
  'requests.yaml': JSON.stringify({
    requests: [{ kind: 'role', item: 'viewer', pullRequest: true }],
    webhook: { url: await network.add('tickets.corp.test', tickets.url), secretFile },
  }),
  'connections.yaml': JSON.stringify({
    servers: [{ name: 'ops', url: `${DOCUMENTS}/mcp`, client: { id: 'halos', issuer: DOCUMENTS } }],
  }),
  'posture.yaml': JSON.stringify(posture),
});
const slackUrl = await network.add('slack.corp.test', slack.url);
const sinks = [
  { name: 'siem', type: 'webhook', url: await network.add('siem.corp.test', siem.url), secretFile },
  { name: 'slack', type: 'webhook', format: 'slack', url: slackUrl },
];
const forge = {
  type: 'github',
  url: await network.add('git.corp.test', github.url),
  repository: 'ops/policy',
  tokenFile: write('forge-token', GITHUB_TOKEN),
};
const variables = {
  HALO_OUTBOUND_PROXY: network.proxyUrl,
  HALO_OUTBOUND_PROXY_KEY_FILE: write('proxy-key', `${PROXY_KEY}\n`),
  HALO_OUTBOUND_CA_FILE: write('ca.pem', network.authority.certificate),
};
const options = Object.entries({
  '--outbound-proxy': variables.HALO_OUTBOUND_PROXY,
  '--outbound-proxy-key-file': variables.HALO_OUTBOUND_PROXY_KEY_FILE,
  '--outbound-ca-file': variables.HALO_OUTBOUND_CA_FILE,
  '--audit-sinks-file': write('sinks.yaml', { sinks }),
  '--forge-file': write('forge.yaml', forge),
  '--connection-key-file': write('connection-keys', newConnectionKey(systemRandom)),
  '--front-threads': '2',
  '--actor-threads': '2',
  '--log-level': 'debug',
}).flat();
const server = await HaloServer.start(
  installation,
  ['--data-dir', join(directory, 'data')],
  [...site.options, ...provider.serverOptions(directory).slice(2), ...options],
);
t.teardown(() => server.stop('SIGKILL'));

function newBrowser(): Browser {
  const issuer = () => `http://127.0.0.1:${provider.port}`;
  return new Browser({ [PUBLIC_URL]: () => server.url, [ISSUER]: issuer });
}

function halo(env: Readonly<Record<string, string>>, ...args: string[]) {
  return run(process.execPath, [HALO, ...args], { env });
}

const ann = newBrowser();
const annPosts = (path: string, body?: object) =>
  ann.open(`${PUBLIC_URL}/api/v1${path}`, {
    method: 'POST',
    headers: {
      accept: 'application/json',
      'sec-fetch-site': 'same-origin',
      ...(body && { 'content-type': 'application/json' }),
    },
    ...(body && { body: JSON.stringify(body) }),
  });

t.test('a user signs in through the proxy', async (t) => {
  t.equal(
    (await ann.open(`${PUBLIC_URL}/auth/login?return=/healthz`)).url,
    `${PUBLIC_URL}/healthz`,
  );
  const { headers } = await ann.open(`${PUBLIC_URL}/api/v1/auth/session`);
  matches(t, headers, { 'x-halo-user': 'ann@example.com', 'x-halo-groups': 'ops,dev' });
});

t.test('an access request reaches the sink, Slack, the webhook and the forge', async (t) => {
  const { json } = await annPosts('/requests', { kind: 'role', item: 'viewer', reason: 'on call' });
  const path = `/api/v1/requests/${json.id}/approve`;
  t.equal((await server.admin('POST', path, { reason: 'fine' })).status, 200);
  for (const [name, { accepted }] of Object.entries({ siem, slack, tickets })) {
    await eventually(() => accepted.some(({ body }) => body.includes(json.id)), SOON_MS, name);
  }
  await eventually(() => github.pulls.length === 1, SOON_MS, 'the pull request');
  const branch = github.branches.get(github.pulls[0]!.head.ref);
  matches(t, branch?.get('roles.yaml'), containing('ann@example.com'));
});

t.test('workload keys, MCP metadata and the release pointer come through the proxy', async (t) => {
  t.equal((await postForm(server, exchangeForm(await cluster.token('coder')))).status, 200);
  matches(t, (await annPosts('/me/connections/ops')).json, {
    url: containing(`${DOCUMENTS}/authorize?`),
  });
  await eventually(() => registry.requests > 0, SOON_MS, 'the pointer');
});

t.test('the check of a connection warns that gateways do not use the proxy', async (t) => {
  const admin = ['--url', server.url, '--token-file', write('admin-token', `${ADMIN_TOKEN}\n`)];
  const out = /^result +ok\nwarning +gateways .* directly[\s\S]* proxy\s+in\s+connections\.yaml/m;
  matches(t, await halo({}, 'connection', 'check', ...admin), { code: 0, out });
});

t.test('halo prices update takes the settings from server.env', async (t) => {
  write('prices.yaml', 'estimates: true\nfallback: {input: 15, output: 75}\n');
  const lines = [
    `HALO_OUTBOUND_PROXY=${network.proxyUrl}`,
    'HALO_OUTBOUND_PROXY_KEY_FILE=proxy-key',
  ];
  write('server.env', lines.join('\n'));
  const update = ['prices', 'update', directory, '--dry-run', '--from', `${DOCUMENTS}/prices`];
  matches(t, await halo({}, ...update), { code: 1, err: containing('set HALO_OUTBOUND_CA_FILE') });
  write('server.env', [...lines, 'HALO_OUTBOUND_CA_FILE=ca.pem'].join('\n'));
  matches(t, await halo({}, ...update), { out: containing('Nothing was saved'), err: '' });
});

t.test('halo reaches a server that is behind the proxy', async (t) => {
  const env = { ...variables, HALO_URL: await network.add('halo.corp.test', server.url) };
  const admin = ['--token-file', write('admin-token', `${ADMIN_TOKEN}\n`)];
  const created = await halo(env, 'gateway', 'create', 'edge', '--json', ...admin);
  const token = ['--token-file', write('gateway-token', JSON.parse(created.out).token)];
  const watch = start(t, process.execPath, [HALO, 'gateway', 'watch', '--json', ...token], { env });
  await watch.printed(/^\{.*\n/m);
  matches(t, watch.out.split('\n')[0], containing('"type":"list"'));
  const broken = { ...env, HALO_URL: server.url, HALO_OUTBOUND_CA_FILE: join(directory, 'none') };
  matches(t, await halo(broken, 'gateway', 'list', ...admin), { code: 0 }, 'loopback needs none');
});

t.test('the log and a sink’s status name a rejecting proxy, but never its password', async (t) => {
  network.key = 'halos:another';
  const page = await newBrowser().open(`${PUBLIC_URL}/auth/login`);
  t.equal(page.status, 502);
  const rejected = (host: string) => `${proxyName} returned 407 for ${host}:443; check HALO_OUTB`;
  await eventually(() => server.output.includes(rejected('id.corp.test')), SOON_MS, 'the log');
  await server.admin('POST', '/api/v1/gateways', { name: 'another' });
  const status = async () => (await server.admin('GET', '/api/v1/audit/sinks')).text;
  await eventually(async () => (await status()).includes(rejected('siem.corp.test')), SOON_MS);
  for (const secret of [PROXY_PASSWORD, Buffer.from(PROXY_KEY).toString('base64')]) {
    t.notOk((server.output + page.text + (await status())).includes(secret));
  }
});
