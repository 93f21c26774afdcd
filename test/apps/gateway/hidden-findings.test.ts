/** Which calls have their secrets hidden, and what their users and administrators learn. */
import { gzipSync } from 'node:zlib';
import t from 'tap';
import { PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { GatewaySite, WITHIN_MS } from '#test/fixtures/gateway/site.js';
import { StandIn } from '#test/fixtures/gateway/stand-in.js';
import { gitHubToken, randomText } from '#test/fixtures/generated-secrets.js';
import { containing, matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { InterceptingProxy } from '#test/fixtures/releases/intercepting-proxy.js';
import { PLACEHOLDER, TAG } from './fixtures/hiding.js';

const HIDDEN = 'HIDDEN';
const audiences = ['halo:gateway'];
const personal = [{ agent: 'claude-code', scope: ['read'], audiences, everyone: true }];
const formats = [
  { name: 'Acme token', prefix: 'acme.', alphabet: 'digits', minLength: 16, maxLength: 20 },
];
const site = await GatewaySite.start(t, {
  'workloads.yaml': JSON.stringify({ personal }),
  'secret-formats.yaml': JSON.stringify({ formats }),
});
const { provider, server } = site;
const config = {};

function withSecret(secret: string, path: string = PATHS.chat) {
  const messages = [{ role: 'user', content: `Use ${secret}` }];
  return { path, body: requestFor(path === PATHS.chat ? 'chat' : 'messages', { messages }) };
}

/** The user's text as the provider last got it, with one word for each placeholder. */
function received(): string {
  return provider.last.json.messages[0].content.replace(PLACEHOLDER, HIDDEN);
}

async function engineer() {
  const { user, credential } = await site.device();
  const tokenWith = async (query: string): Promise<string> => {
    const sent = { token: credential, body: { agent: 'claude-code', audiences } };
    return (await server.call('POST', `/api/v1/agent-credentials${query}`, sent)).json.access_token;
  };
  const list = async (state: string): Promise<any[]> =>
    (await server.admin('GET', `/api/v1/secret-findings?user=${user}&state=${state}`)).json.items;
  const until = (state: string) =>
    eventually(async () => (await list(state)).length > 0, WITHIN_MS, `a finding that is ${state}`);
  const notices = async (session?: string) => {
    const prompt = { token: credential, body: { agent: 'claude-code', session } };
    return (await server.call('POST', '/api/v1/hooks/prompts', prompt)).json.notices;
  };
  const guarded = await tokenWith(`?guard=${TAG}&guard_version=2`);
  const partlyGuarded = await tokenWith(`?guard=${TAG}`);
  return {
    guarded,
    guardedByContent: await tokenWith(`?guard=${TAG}&guard_version=2&guard_version_max=3`),
    partlyGuarded,
    unguarded: await tokenWith(''),
    credential,
    list,
    until,
    notices,
  };
}

t.test(
  'only a guarded agent’s secrets are hidden, by default only with the whole guard',
  async (t) => {
    const byDefault = await site.gateway(t, { config });
    const silent = await site.gateway(t, { config: { secretNotices: false } });
    const hiding = await site.gateway(t, { config: { hideSecrets: true } });
    const plain = await site.gateway(t, { config: { hideSecrets: false } });
    const { guarded, partlyGuarded, unguarded, credential } = await engineer();
    const secret = gitHubToken('who');
    for (const [gateway, token, expected] of [
      [byDefault, guarded, HIDDEN],
      [byDefault, partlyGuarded, secret],
      [silent, guarded, HIDDEN],
      [hiding, partlyGuarded, HIDDEN],
      [hiding, unguarded, secret],
      [hiding, credential, secret],
      [plain, guarded, secret],
    ] as const) {
      for (const path of [PATHS.chat, PATHS.messages, `${PATHS.messages}/count_tokens`]) {
        t.equal((await gateway.call(token, withSecret(secret, path))).outcome, '200');
        t.equal(received(), `Use ${expected}`);
      }
    }
  },
);

t.test('a hidden secret needs no rotation, until it also reaches a provider', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { guarded, unguarded, list, until, notices } = await engineer();
  const sent = withSecret(gitHubToken('later'));
  for (const _ of [1, 2]) await gateway.call(guarded, sent);
  await until('hidden');
  matches(t, await list('hidden'), [{ kind: 'GitHub token', tool: 'a user message' }]);
  t.strictSame(await list('open'), []);
  const [told] = await notices();
  matches(t, await notices(), [{ id: told.id, text: /No rotation is needed/ }]);

  await gateway.call(unguarded, sent);
  await until('open');
  t.strictSame(await list('hidden'), []);
  matches(t, await notices(), [{ text: /GitHub token.*Rotate it/ }]);
  t.not((await notices())[0].id, told.id, 'the second notice is shown too');
});

t.test('a secret in a permission rule is hidden, or else reported', async (t) => {
  const gateway = await site.gateway(t, { config });
  const rules = { allow: [{ rule: `Bash(GH_TOKEN=${gitHubToken('rule')} gh pr list)` }] };
  const safeguards = [{ classifier_context: { rules } }];
  for (const kind of ['guarded', 'unguarded'] as const) {
    const user = await engineer();
    const body = requestFor('messages', { safeguards });
    await gateway.call(user[kind], { path: PATHS.messages, body });
    const sent = JSON.stringify(provider.last.json.safeguards);
    t.equal(sent.replace(PLACEHOLDER, gitHubToken('rule')), JSON.stringify(safeguards));
    t.equal(sent.includes('ghp_'), kind === 'unguarded');
    await user.until(kind === 'guarded' ? 'hidden' : 'open');
    matches(t, await user.notices(), [{ text: /saved permission rule/ }], kind);
  }
});

t.test('a company’s own format is hidden, reported and masked', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { guarded, unguarded, list, until } = await engineer();
  const secret = 'acme.90817263540918273';
  await gateway.call(guarded, withSecret(`${secret}, not acme.908172 or acmex90817263540918273`));
  t.equal(received(), `Use ${HIDDEN}, not acme.908172 or acmex90817263540918273`);
  await gateway.call(unguarded, withSecret(secret));
  await until('open');
  matches(t, await list('open'), [{ kind: 'Acme token' }]);
  await server.admin('PUT', '/api/v1/kill-list/agent/leaky', { reason: `It printed ${secret}` });
  const path = '/api/v1/audit?kind=kill-list.killed';
  const records = async () => (await server.admin('GET', path)).text;
  await eventually(async () => (await records()).includes('leaky'), WITHIN_MS, 'the record');
  t.match(await records(), /It printed \[hmac-sha256:/);
});

t.test('a secret that leaked earlier stays open', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { guarded, unguarded, list, until } = await engineer();
  await gateway.call(unguarded, withSecret(gitHubToken('earlier')));
  await gateway.call(guarded, withSecret(gitHubToken('earlier')));
  await gateway.call(guarded, withSecret(gitHubToken('another')));
  await until('hidden');
  t.strictSame([(await list('open')).length, (await list('hidden')).length], [1, 1]);
});

t.test('the fallback, the shadow worker and a second process get the same bytes', async (t) => {
  const other = await StandIn.start();
  t.teardown(() => other.close());
  other.onCall = (call) => call.reply(call.path.endsWith('shadow-jobs') ? 202 : 503, {});
  const providers = [other, provider].map(({ url }, at) => ({
    name: `provider-${at}`,
    dialect: 'openai',
    url: `${url}/v1`,
  }));
  const models = [
    { name: 'mini', maxInputTokens: 1_000, providers: providers.map(({ name }) => ({ name })) },
  ];
  const shadow = { url: other.url, jobTokenFile: 'key' };
  const gateway = await site.gateway(t, { config: { ...config, providers, models, shadow } });
  const { guarded } = await engineer();
  const sent = withSecret(gitHubToken('moved'));
  await gateway.call(guarded, sent);
  await eventually(() => other.calls.length === 2, WITHIN_MS, 'the shadow job');
  const served = provider.last;
  t.equal(received(), `Use ${HIDDEN}`);
  t.strictSame([other.calls[0]!.json, other.last.json.request], [served.json, served.json]);
  await (await site.gateway(t, { config })).call(guarded, sent);
  t.ok(provider.last !== served && provider.last.body.equals(served.body));
});

t.test('a compressed body is not forwarded unread', async (t) => {
  const gateway = await site.gateway(t, { config });
  const body = gzipSync(JSON.stringify(withSecret(gitHubToken('zipped')).body));
  const sent = provider.calls.length;
  for (const headers of [{ 'content-encoding': 'gzip' }, {}]) {
    const reply = await gateway.call((await engineer()).guarded, { body, headers });
    t.equal(reply.outcome, '400 request_invalid');
  }
  t.equal(provider.calls.length, sent);
});

t.test('a placeholder tells secrets apart, and differs between users', async (t) => {
  const gateway = await site.gateway(t, { config });
  const ann = await engineer();
  const bob = await engineer();
  const seen = async ({ guarded }: typeof ann, name: string) => {
    await gateway.call(guarded, withSecret(gitHubToken(name)));
    return provider.last.json.messages[0].content;
  };
  const first = await seen(ann, 'one');
  t.equal(await seen(ann, 'one'), first);
  t.equal(new Set([first, await seen(ann, 'two'), await seen(bob, 'one')]).size, 3);
});

t.test('a session gets one line about its own secrets, with their file', async (t) => {
  const gateway = await site.gateway(t, { config });
  const { guarded, unguarded, list, notices } = await engineer();
  const read = (token: string, session: string) => {
    const content = [1, 2, 3].map((at) => gitHubToken(`${session} ${at}`)).join('\n');
    const called = {
      type: 'tool_use',
      id: 'a',
      name: 'Read',
      input: { file_path: '/a/shop/.env' },
    };
    const messages = [
      { role: 'assistant', content: [called] },
      { role: 'user', content: [{ type: 'tool_result', tool_use_id: 'a', content }] },
    ];
    const body = requestFor('messages', { messages });
    return gateway.call(token, {
      path: PATHS.messages,
      body,
      headers: { 'x-halo-session': session },
    });
  };
  await read(guarded, 'hiding');
  await read(unguarded, 'leaking');
  await eventually(async () => (await list('open')).length === 3, WITHIN_MS, 'the findings');
  const start = 'A secret (GitHub token) in “shop/.env”';
  matches(t, await notices('hiding'), [
    { session: 'hiding', text: containing(`${start} was hidden from the model (3 in this`) },
  ]);
  const advice = 'Rotate them, then close the findings:';
  const text = `${start} and 2 more reached the model provider anthropic. ${advice}`;
  matches(t, await notices('leaking'), [{ session: 'leaking', text }]);
  t.strictSame(await notices('another'), []);
  matches(t, await notices(), [{ text }], 'the status lists every leak');
});

t.test('a value marked as harmless is neither hidden nor reported, until unmarked', async (t) => {
  const gateway = await site.gateway(t, { config });
  const ann = await engineer();
  const bob = await engineer();
  const fixture = gitHubToken('fixture');
  const isSentBy = async (token: string) => {
    await gateway.call(token, withSecret(fixture));
    return received() === `Use ${fixture}`;
  };
  t.notOk(await isSentBy(ann.guarded));
  await ann.until('hidden');
  const [{ id }] = await ann.list('hidden');
  const path = `/api/v1/secret-findings/${id}`;
  const body = { resolution: 'harmless' };
  for (const token of [ann.guarded, ann.credential]) {
    t.equal((await server.call('POST', `${path}/close`, { token, body })).status, 401, 'an agent');
  }
  t.equal((await server.admin('POST', `${path}/close`, { resolution: 'rotated' })).status, 404);

  await server.admin('POST', `${path}/close`, body);
  await eventually(() => isSentBy(ann.guarded), WITHIN_MS, 'the mark');
  t.notOk(await isSentBy(bob.guarded), 'it is still hidden for another user');
  await server.admin('POST', `${path}/close`, { ...body, everyone: true });
  await eventually(() => isSentBy(bob.guarded), WITHIN_MS, 'the mark for everyone');
  await isSentBy(bob.unguarded);
  await gateway.call(bob.unguarded, withSecret(gitHubToken('real')));
  await bob.until('open');
  t.equal((await bob.list('open')).length, 1, 'only the real secret is reported');
  matches(t, await ann.list('harmless'), [{ id, harmless: { everyone: true } }]);
  t.strictSame(await ann.list('hidden'), []);

  await server.admin('DELETE', `${path}/harmless`);
  await eventually(async () => !(await isSentBy(ann.guarded)), WITHIN_MS, 'the removal');
  matches(t, await ann.list('open'), [{ id }], 'the provider got it while it was marked');
  for (const kind of ['finding.marked', 'finding.unmarked']) {
    const records = async () => (await server.admin('GET', `/api/v1/audit?kind=${kind}`)).text;
    await eventually(async () => (await records()).includes(id), WITHIN_MS, kind);
  }
});

t.test('no model sees a placeholder before the server knows its session', async (t) => {
  const proxy = await InterceptingProxy.start(server.url);
  t.teardown(() => proxy.stop());
  proxy.intercept = (call) => (call.endsWith('/fingerprints') ? 'lose' : undefined);
  const onOutage = { credentials: '1h', budgets: 'allow' };
  const serverUrls = [proxy.url];
  const gateway = await site.gateway(t, { config: { onOutage }, serverUrls, isPatient: true });
  const { guarded } = await engineer();
  const send = (session: string) =>
    gateway.call(guarded, {
      ...withSecret(gitHubToken('late')),
      headers: { 'x-halo-session': session },
    });
  const isReport = (call: string) => call.endsWith('/hiding-sessions');
  const sent = provider.calls.length;
  t.equal((await send('earliest')).outcome, '503 control_plane_unavailable', 'without the key');
  proxy.intercept = undefined;
  await eventually(async () => (await send('earliest')).status === 200, WITHIN_MS, 'the key');
  proxy.intercept = (call) => (isReport(call) ? 'lose' : undefined);
  const rejected = await send('first');
  t.equal(rejected.outcome, '503 control_plane_unavailable');
  t.equal(rejected.headers['x-should-retry'], 'true');
  t.equal(provider.calls.length, sent + 1);
  proxy.intercept = undefined;
  t.equal((await send('first')).outcome, '200');

  proxy.intercept = () => 'lose';
  t.equal((await send('second')).outcome, '200', 'an outage lets the call pass');
  t.equal(received(), `Use ${HIDDEN}`);
  let isReported = false;
  proxy.intercept = (call, moment) => {
    isReported ||= isReport(call) && moment === 'after';
  };
  await eventually(() => isReported, WITHIN_MS, 'the report, without another call');
});

t.test('a hook that guards by name gets the wider kinds reported instead of hidden', async (t) => {
  const gateway = await site.gateway(t, { config });
  const line = `db_password = "a1${randomText('tfvars', 22)}"`;
  const sent = withSecret(`${line}\n${gitHubToken('narrow')}`);
  const byContent = await engineer();
  await gateway.call(byContent.guardedByContent, sent);
  t.equal(received(), `Use db_password = "${HIDDEN}"\n${HIDDEN}`);
  const byName = await engineer();
  await gateway.call(byName.guarded, sent);
  t.equal(received(), `Use ${line}\n${HIDDEN}`);
  await byName.until('open');
  matches(t, await byName.list('open'), [{ kind: /password/ }]);
});
