/** A server that has rejected its first policy never responds as if that policy were empty. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { scimRoutes } from '#actors/directory/scim/http/routes.js';
import { runHalo } from '#apps/halo/program.js';
import { ROUTES } from '#apps/server/routes.js';
import type { Route } from '#http/routes/route.js';
import { bearerHeaders, credentialNeeded } from '../../fixtures/http/route-credentials.js';
import { scimOf } from '../../fixtures/http/scim-client.js';
import { matches } from '../../fixtures/match.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { freePort } from '../../fixtures/postgres/server.js';
import {
  ADMIN_TOKEN,
  eventually,
  HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { goodBody, pathOf } from '../../http/fixtures/http-bodies.js';

const ROLES = 'admin: {groups: [ops]}\n';
const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
const WITHIN_MS = 60_000;

const installation = newInstallation();
chmodSync(installation.tokenFile, 0o600);
const path = (name: string): string => join(installation.directory, name);
mkdirSync(path('policy'));
for (const { name, text } of policyFiles({ 'roles.yaml': ROLES })) {
  writeFileSync(path(`policy/${name}`), text);
}
writeFileSync(path('scim'), `okta:${SCIM_TOKEN}\n`);
const storage = ['--dev', '--policy-dir', path('policy'), '--data-dir', path('data')];
const options = ['--listen', `127.0.0.1:${await freePort()}`, '--scim-token-file', path('scim')];

const first = await HaloServer.start(installation, storage, options);
t.teardown(() => first.stop());
const link = await first.admin('POST', '/api/v1/login-links', { user: 'ann', groups: ['ops'] });
const signedIn = await fetch(link.json.url, { method: 'POST', redirect: 'manual' });
const cookies = signedIn.headers.getSetCookie().map((one) => one.split(';')[0]);
const session = { cookie: cookies.join('; '), 'sec-fetch-site': 'same-origin' };
const device = await first.enroll('ann');
const lost = await first.enroll('bob');
const gateway = await first.createGateway('edge');
const { json: key } = await first.admin('POST', '/api/v1/api-keys', { user: 'bob', name: 'k' });
const { json: person } = await scimOf(first, SCIM_TOKEN)('POST', '/Users', { userName: 'eve' });
await first.stop();

writeFileSync(path('policy/roles.yaml'), 'admin: [');
const server = HaloServer.spawn(installation, storage, options);
t.teardown(() => server.stop());
server.url = first.url;
await eventually(async () => {
  const status = await server.admin('GET', '/api/v1/overview').catch(() => undefined);
  return status?.text.includes('roles.yaml') === true;
}, WITHIN_MS);

const HEADERS: Record<string, Readonly<Record<string, string>>> = {
  none: {},
  admin: bearerHeaders(ADMIN_TOKEN),
  gateway: bearerHeaders(gateway.token),
  device: bearerHeaders(device.credential),
  session,
};
const idsOf = (routes: readonly Route[]) => routes.map(({ operationId }) => operationId).sort();

function halo(line: string) {
  const access = ['--url', server.url, '--token-file', installation.tokenFile];
  return runInProcess(runHalo, [...line.split(' '), ...access]);
}

async function send(route: Route) {
  const body = goodBody(route) as Record<string, string> | undefined;
  const link = route.path === '/auth/link' ? { secret: 's', for: 'f' } : {};
  return server.call(route.method, pathOf(route, link), {
    headers: HEADERS[credentialNeeded(route)]!,
    body: route.body?.isForm ? new URLSearchParams(body) : body,
  });
}

t.test('every route returns 503, unless it declares that it needs no policy', async (t) => {
  const gated = ROUTES.filter(({ worksWithoutPolicy }) => !worksWithoutPolicy);
  // The other callers get their tokens only from routes that are walked here.
  const walked = gated.filter((route) => credentialNeeded(route) in HEADERS);
  const served = [];
  for (const route of walked) {
    const { status, text, headers } = await send(route);
    const isAwaited = status === 503 && /not (been )?loaded/.test(text);
    if (!isAwaited || !headers.has('retry-after')) served.push(`${route.operationId}: ${text}`);
  }
  t.strictSame(served, []);
  t.ok(walked.length > gated.length * 0.9);
});

t.test('no read that declares it fails for lack of a policy', async (t) => {
  const reads = ROUTES.filter(
    ({ method, worksWithoutPolicy }) => method === 'GET' && worksWithoutPolicy,
  );
  const failed = [];
  for (const route of reads.filter((one) => credentialNeeded(one) in HEADERS)) {
    if ((await send(route)).status >= 500) failed.push(route.operationId);
  }
  t.strictSame(failed, ['readiness']);
});

t.test('a removal needs no policy, unless only the policy defines its target', async (t) => {
  const gated = [...ROUTES, ...scimRoutes].filter(
    (route) =>
      route.fencing === 'removal' &&
      !route.worksWithoutPolicy &&
      ['admin', 'scim'].includes(credentialNeeded(route)),
  );
  t.strictSame(idsOf(gated), [
    'endConnection',
    'lowerApiKeyLimit',
    'pauseExperiment',
    'pauseRollout',
    'rollbackExperiment',
    'rollbackRollout',
  ]);
});

t.test('forward authentication guesses neither roles nor the age of a sign-in', async (t) => {
  for (const url of ['/api/v1/kill-list', '/api/v1/auth/session']) {
    const expected = { status: 503, json: { code: 'roles_awaited' } };
    matches(t, await server.call('GET', url, { headers: session }), expected, url);
  }
  t.equal(await server.authenticate(device.credential), 'policy_awaited');
});

t.test('an administrator can still end access, and find what is wrong', async (t) => {
  for (const line of [
    'kill user ann --reason Test.',
    'lift user ann',
    'kill agent builder --reason Test.',
    `devices revoke ${lost.id} --reason Test.`,
    `key revoke ${key.id}`,
    'session revoke --user bob',
    'request list',
    'user deprovision bob --reason Test.',
  ]) {
    matches(t, await halo(line), { exitCode: 0, err: '' }, line);
  }
  matches(t, await halo('kill list'), { exitCode: 0, out: /builder/, err: /not marked/ });
  matches(t, await server.admin('GET', '/api/v1/me'), { status: 200 }, 'for `halo audit redo`');
  const deactivation = { Operations: [{ op: 'replace', path: 'active', value: false }] };
  const changed = await scimOf(server, SCIM_TOKEN)('PATCH', `/Users/${person.id}`, deactivation);
  matches(t, changed, { status: 200, json: { active: false } });
  const ofRevoked = await server.call('GET', '/api/v1/hooks', { token: lost.credential });
  t.equal(ofRevoked.json.code, 'device_revoked', 'a revoked device sees no outage');
  matches(t, await halo('status'), { exitCode: 1, out: /roles\.yaml/ });
});

t.test('the server is ready only once every route is served', async (t) => {
  writeFileSync(path('policy/roles.yaml'), ROLES);
  await server.ready();
  const { json } = await server.call('GET', '/api/v1/auth/session', { headers: session });
  t.strictSame(json.session.roles, ['admin']);
  t.equal((await server.call('GET', '/api/v1/hooks', { token: device.credential })).status, 200);
});
