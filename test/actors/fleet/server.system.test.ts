/** Reports, enforcement and `principal.posture` through the API of one real server. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { exchangeForm, TOOLS, workloadEntry } from '../../fixtures/agents/issuer.js';
import { agentSite, exchanged, PUBLIC_URL } from '../../fixtures/agents/site.js';
import {
  BAD,
  enforced,
  GOOD,
  HINT,
  POSTURE_YAML,
  postureLoaded,
  sendReport,
} from '../../fixtures/fleet.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { containing, matches } from '../../fixtures/match.js';
import {
  ADMIN_TOKEN,
  type CallOptions,
  eventually,
  HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

keepAlive(t);

const REPORTS = 'halo:reports';
const installation = newInstallation();
const site = agentSite(installation.directory, {
  'posture.yaml': POSTURE_YAML,
  'workloads.yaml': JSON.stringify({
    workloads: [workloadEntry('coder', { audiences: [TOOLS, REPORTS] })],
    personal: [{ agent: 'assistant', scope: ['read'], audiences: [TOOLS, REPORTS] }],
  }),
  'halos.yaml': `principals:
  - { type: Agent, id: assistant, owner: { user: dan }, attrs: { posture: compliant } }
  - { type: Agent, id: coder, attrs: { posture: compliant } }`,
  'schema.cedarschema': `entity User, Device, Agent { posture: String }; entity Tool;
action use appliesTo { principal: [User, Device, Agent], resource: Tool };`,
  'fleet.cedar': `@id("compliant") permit (principal, action == Action::"use", resource)
when { principal.posture == "compliant" };`,
});
const storage = ['--data-dir', join(installation.directory, 'data')];
const server = await HaloServer.start(installation, storage, [...site.options, '--dev']);
t.teardown(() => server.stop('SIGKILL'));
await postureLoaded(server);

const get = (path: string, options: CallOptions = { token: ADMIN_TOKEN }) =>
  server.call('GET', `/api/v1${path}`, options);
const post = (path: string, body: object, token = ADMIN_TOKEN) =>
  server.call('POST', `/api/v1${path}`, { token, body });
const gateway = (await post('/gateways', { name: 'edge' })).json;
const workloadToken = async (audience: string) =>
  exchanged(server, exchangeForm(await site.cluster.token('coder'), { audience }));
const personalToken = async (credential: string, audience: string) =>
  (await post('/agent-credentials', { agent: 'assistant', audiences: [audience] }, credential)).json
    .access_token;

async function signIn(user: string): Promise<CallOptions> {
  const link = await post('/login-links', { user });
  const response = await fetch(link.json.url.replace(PUBLIC_URL, server.url), {
    method: 'POST',
    redirect: 'manual',
  });
  const cookies = response.headers.getSetCookie().map((one) => one.split(';')[0]);
  return { headers: { cookie: cookies.join('; ') } };
}

t.test('a cached authentication ends with a failing report, a kill or a revocation', async (t) => {
  const { id, credential } = await server.enroll();
  const assertAllowed = async () => {
    for (let n = 0; n < 3; n += 1) t.equal(await enforced(server, credential), 'admitted');
  };
  t.equal(await enforced(server, credential), '403 posture_unknown');
  await sendReport(server, credential, GOOD);
  await assertAllowed();
  const { headers } = await server.call('DELETE', '/api/v1/auth/compliant-device/a/b', {
    token: credential,
  });
  t.equal(headers.get('x-halo-device'), id);
  matches(t, (await sendReport(server, credential, BAD)).json, { reasons: [{ hint: HINT }] });
  t.equal(await enforced(server, credential), '403 posture_noncompliant');
  t.equal((await get('/auth/device', { token: credential })).status, 200);
  await sendReport(server, credential, GOOD);
  await assertAllowed();
  await server.admin('PUT', `/api/v1/kill-list/device/${id}`, { reason: 'a test' });
  t.equal(await enforced(server, credential), '403 device_killed');
  await server.admin('DELETE', `/api/v1/kill-list/device/${id}`);
  await assertAllowed();
  await post(`/devices/${id}/revoke`, { reason: 'a test' });
  t.equal(await enforced(server, credential), '403 device_revoked');
  t.equal((await sendReport(server, credential, GOOD)).json.code, 'device_revoked');
});

t.test('reports are limited and masked', async (t) => {
  const { id, credential } = await server.enroll();
  const statusOf = async (data: unknown, more = {}) =>
    (await sendReport(server, credential, data, more)).status;
  const facts = (n: number) =>
    Object.fromEntries(Array.from({ length: n }, (_, at) => [`f${at}`, at]));
  t.equal(await statusOf(facts(64)), 200);
  t.equal(await statusOf({ long: 'x'.repeat(4_096) }), 413);
  for (const data of [facts(65), { a: [] }, { a: {} }, { '': 1 }, []])
    t.equal(await statusOf(data), 422);
  t.equal(await statusOf({}, { kind: 'a b' }), 422);
  t.equal(await statusOf({}, { at: 'today' }), 422);
  await sendReport(server, credential, {
    password: 'hunter2',
    note: `with ${credential}`,
    nul: '\0',
  });
  const { json, text } = await get(`/fleet/reports?reporter=${id}`);
  matches(t, json.items, [{ reporter: `device:${id}`, data: { password: '[masked]', nul: '\0' } }]);
  t.notMatch(text, credential);
  const burst = await Promise.all(
    Array.from({ length: 9 }, () => sendReport(server, credential, {}, { kind: 'burst' })),
  );
  const limited = burst.filter(({ status }) => status !== 200);
  t.strictSame(
    limited.map(({ status }) => status),
    [429, 429, 429],
  );
  t.ok(Number(limited[0]?.headers.get('retry-after')) > 0);
});

t.test('gateways and agents report under their own names', async (t) => {
  const { credential } = await server.enroll('dan');
  const tokens = [
    gateway.token,
    await workloadToken(REPORTS),
    await personalToken(credential, REPORTS),
  ];
  for (const token of tokens) {
    const { json } = await sendReport(server, token, GOOD, { kind: 'health' });
    t.strictSame(Object.keys(json), ['reporter', 'kind', 'receivedAt']);
  }
  t.equal(
    (await sendReport(server, await workloadToken(TOOLS), {})).json.code,
    'audience_mismatch',
  );
  const first = (await get('/fleet/reports?kind=health&limit=2')).json;
  const second = (await get(`/fleet/reports?kind=health&cursor=${first.next}`)).json;
  t.strictSame(
    [...first.items, ...second.items].map(({ reporter }) => reporter),
    ['agent:assistant/dan', 'agent:coder', `gateway:${gateway.id}`],
  );
});

t.test('owners and devices see only their own posture', async (t) => {
  const own = await server.enroll('eve');
  const other = await server.enroll('bob');
  await sendReport(server, own.credential, BAD);
  const eve = await signIn('eve');
  for (const caller of [eve, { token: own.credential }]) {
    matches(t, (await get(`/devices/${own.id}/posture`, caller)).json, {
      reasons: [{ hint: HINT }],
    });
    t.equal((await get(`/devices/${other.id}/posture`, caller)).status, 404);
  }
  const { items } = (await get('/me/posture', eve)).json;
  t.strictSame(
    items.map(({ id }: { id: string }) => id),
    [own.id],
  );
  t.equal((await get('/fleet/devices', eve)).status, 403);
  matches(t, (await get('/users/EVE/posture', gateway)).json, {
    posture: 'noncompliant',
    device: own.id,
  });
  const metric = 'halo_fleet_devices{posture="noncompliant"} 1\n';
  await eventually(
    async () => (await (await fetch(server.metricsUrl)).text()).includes(metric),
    60_000,
  );
});

let compliantId = '';

t.test(
  'policies see the posture that the server evaluates, and the audit log has it',
  async (t) => {
    const decided = async (type: string, id: string, credential?: string): Promise<string> => {
      const request = {
        principal: { type, id },
        action: 'use',
        resource: { type: 'Tool', id: 't' },
      };
      const token = credential && { credential, audience: TOOLS };
      const { json } = await post('/decisions', { ...request, ...token }, gateway.token);
      const { text } = await get(`/evidence/by-ref/${json.ref}`);
      return `${json.decision} ${text.match(/"posture":"(\w+)"/)?.[1]}`;
    };
    const good = await server.enroll('dan');
    const bad = await server.enroll('dan');
    await sendReport(server, good.credential, GOOD);
    await sendReport(server, bad.credential, BAD);
    compliantId = good.id;
    t.equal(await decided('Device', good.id), 'allow compliant');
    t.equal(await decided('Device', bad.id), 'deny noncompliant');
    t.equal(await decided('Device', 'dev_elsewhere'), 'deny unknown');
    t.equal(await decided('User', 'dan'), 'deny noncompliant');
    t.equal(
      await decided('Agent', 'assistant'),
      'deny noncompliant',
      'the owner’s, not halos.yaml’s',
    );
    t.equal(
      await decided('Agent', 'assistant', await personalToken(good.credential, TOOLS)),
      'allow compliant',
    );
    t.equal(await decided('Agent', 'coder', await workloadToken(TOOLS)), 'deny unknown');
    t.equal(await decided('Agent', 'coder'), 'deny unknown');
  },
);

t.test('a policy change invalidates cached authentications immediately', async (t) => {
  const { id, credential } = await server.enroll();
  await sendReport(server, credential, { ...GOOD, firewall: false });
  const strict = `${POSTURE_YAML}  - {fact: firewall, op: eq, value: true}\n`;
  writeFileSync(join(site.policyDir, 'posture.yaml'), strict);
  await eventually(async () => {
    await enforced(server, credential);
    return (await get(`/devices/${id}/posture`)).json.posture === 'noncompliant';
  }, 60_000);
  t.equal(await enforced(server, credential), '403 posture_noncompliant');
});

t.test('halo check evaluates posture without a server', async (t) => {
  await server.stop();
  writeFileSync(join(site.policyDir, 'posture.yaml'), POSTURE_YAML);
  const offline = [
    ...storage,
    '--signing-key-file',
    installation.keyFile,
    '--policy-dir',
    site.policyDir,
  ];
  const ran = await runInProcess(runHalo, [
    'check',
    `Device::${compliantId}`,
    'use',
    'Tool::t',
    ...offline,
    '--json',
  ]);
  matches(t, ran.out, containing('"decision":"allow"'), ran.err);
});
