/** Failover between two providers of each dialect, for each kind of failure that triggers it. */
import t from 'tap';
import {
  APIS,
  type Api,
  open,
  PATHS,
  requestFor,
  streamOf,
} from '../../fixtures/gateway/client.js';
import { COST, event, eventsFor } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import type { ProviderCall } from '../../fixtures/gateway/stand-in.js';
import { containing, matches } from '../../fixtures/match.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { KEEP_ALIVES, SECOND_COST, twoProviders } from './fixtures/two-providers.js';

const { site, first, second, setUp } = await twoProviders(t);
const finish = (call: ProviderCall): void => call.finish();

const OVERLOADED = { type: 'overloaded_error', message: 'Overloaded' };
const NO_CREDIT = {
  type: 'invalid_request_error',
  message: 'Your credit balance is too low to access the Anthropic API.',
};
const begun = (call: ProviderCall, end: () => void): void => {
  const { response, json, events } = call;
  if (!json.stream) end();
  else response.writeHead(200, { 'content-type': 'text/event-stream' }).write(events[0], end);
};

const FAULTS: Readonly<Record<string, ((call: ProviderCall) => void) | undefined>> = {
  'a closed port': undefined,
  'a reset connection': (call) => begun(call, () => call.response.destroy()),
  ...Object.fromEntries(
    [401, 403, 408, 429, 500, 529].map((status) => [
      `status ${status}`,
      (call: ProviderCall) => call.reply(status, { error: OVERLOADED }),
    ]),
  ),
  'an empty balance': (call) => call.reply(400, { error: NO_CREDIT }),
  'status 402': (call) => call.reply(402, { error: { type: 'billing_error', message: 'Unpaid.' } }),
  'an error before any output': (call) =>
    begun(call, () => {
      if (!call.json.stream) call.reply(200, { error: OVERLOADED });
      else call.response.end(event({ type: 'error', error: OVERLOADED }));
    }),
};

for (const [name, fault] of Object.entries(FAULTS)) {
  t.test(`after ${name}, concurrent calls fail over and are charged once`, async (t) => {
    const closed = `http://127.0.0.1:${await freePort()}`;
    const { gateway, user, credential, skip } = await setUp(t, fault ? first.url : closed);
    if (fault) first.onCall = fault;
    const callAll = (): Promise<boolean[]> =>
      Promise.all(
        Array.from({ length: 30 }, async (_, index) => {
          const api = APIS[index % 3]!;
          const plain = { path: PATHS[api], body: requestFor(api) };
          const stream = streamOf(
            api,
            api === 'chat' ? { stream_options: { include_usage: true } } : {},
          );
          const { status, text } = await gateway.call(credential, index % 2 ? plain : stream);
          return index % 2
            ? status === 200 && /usage/.test(text)
            : text.replace(KEEP_ALIVES, '') === eventsFor(PATHS[api]).join('');
        }),
      );
    t.strictSame(new Set(await callAll()), new Set([true]), 'each client has one whole response');
    await gateway.settled();
    const used = 10 * APIS.reduce((sum, api) => sum + SECOND_COST[api], 0);
    t.strictSame(await site.spent(user), { used, held: 0 });
    t.strictSame(
      new Set(second.calls.map(({ json }) => json.model)),
      new Set(['us.mini', 'us.claude']),
    );
    t.equal(gateway.metric('halo_gateway_provider_failing_models'), 2);
    t.ok(gateway.metric('halo_gateway_failovers_total', { provider: 'openai' }) > 0);
    if (fault === undefined) return;

    first.onCall = finish;
    skip(60_000);
    for (const api of APIS) await gateway.call(credential, streamOf(api));
    await callAll();
    t.strictSame(
      [second.calls.length, gateway.metric('halo_gateway_provider_failing_models')],
      [30, 0],
    );
  });
}

t.test('a failing provider is skipped for its Retry-After, then probed by one call', async (t) => {
  const { gateway, credential, skip } = await setUp(t);
  first.onCall = (call) => call.reply(429, {}, { 'retry-after': '200' });
  await gateway.call(credential);
  skip(150_000);
  await gateway.call(credential);
  t.equal(first.calls.length, 1);
  skip(50_000);
  const probing = first.next();
  const probe = gateway.call(credential);
  const upstream = await probing;
  await Promise.all([1, 2, 3].map(() => gateway.call(credential)));
  t.strictSame([first.calls.length, second.calls.length], [2, 5]);
  upstream.finish();
  t.equal((await probe).outcome, '200');
});

t.test('if all providers fail, the last error passes and later calls still try one', async (t) => {
  const { gateway, user, credential } = await setUp(t);
  first.onCall = (call) => call.reply(500, {}, { 'retry-after': '100' });
  second.onCall = (call) => call.reply(503, { error: OVERLOADED }, { 'retry-after': '200' });
  const reply = await gateway.call(credential);
  t.strictSame([reply.status, reply.json], [503, { error: OVERLOADED }]);
  first.onCall = finish;
  t.equal((await gateway.call(credential)).outcome, '200');
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: COST, held: 0 });
});

t.test('a request error, or a failure after output, causes no failover', async (t) => {
  const { gateway, credential } = await setUp(t);
  const error = {
    type: 'invalid_request_error',
    code: 'context_length_exceeded',
    message: 'Long.',
  };
  void first.next().then((call) => call.reply(400, { error }));
  t.strictSame((await gateway.call(credential)).json, { error });
  void first
    .next()
    .then((call) => begun(call, () => call.response.end(event({ type: 'error', error }))));
  t.equal((await gateway.call(credential, streamOf('responses'))).outcome, `200 ${error.code}`);
  const bad = event({ error: { type: 'BadRequestError', code: 400, message: 'Long.' } });
  void first.next().then((call) => begun(call, () => call.response.end(bad)));
  matches(t, (await gateway.call(credential, streamOf('chat'))).text, containing(bad));
  const [reply, upstream] = await gateway.begin(credential, streamOf('messages'), 4);
  upstream.response.destroy();
  t.equal((await reply.ended).outcome, '200 provider_disconnected');
  t.equal(second.calls.length, 0);
});

t.test('a withheld stream is kept alive, and a later error becomes its event', async (t) => {
  for (const api of ['messages', 'responses'] as Api[]) {
    for (const [body, expected] of [
      [undefined, undefined],
      [{ error: OVERLOADED }, /overloaded_error.*Overloaded/],
      ['A page.', /The provider returned status 529/],
    ] as const) {
      const { gateway, credential, skip } = await setUp(t);
      if (body) second.onCall = (call) => call.reply(529, body);
      const arriving = first.next();
      const opening = open(gateway.url, credential, streamOf(api));
      const upstream = await arriving;
      upstream.send(upstream.events[0]!);
      skip(2_000);
      const reply = await opening;
      await reply.received(1);
      upstream.response.end(event({ type: 'error', error: OVERLOADED }));
      const text = (await reply.ended).text.replace(KEEP_ALIVES, '');
      if (!expected) t.equal(text, eventsFor(PATHS[api]).join(''), api);
      else t.match(text, new RegExp(`^event: (error|response\\.failed)\n.*${expected.source}`));
    }
  }
});

t.test('a session stays with its provider, and a killed provider is skipped', async (t) => {
  const { gateway, credential, skip } = await setUp(t);
  const servedBy = async (headers = {}): Promise<string> => {
    const { length } = second.calls;
    const { outcome } = await gateway.call(credential, { headers });
    return outcome !== '200' ? outcome : second.calls.length > length ? 'second' : 'first';
  };
  const session = { 'session-id': 'a' };
  void first.next().then((call) => call.reply(500, {}));
  t.equal(await servedBy(session), 'second');
  skip(60_000);
  t.strictSame([await servedBy(), await servedBy(session)], ['first', 'second']);
  await site.kill(t, 'provider', 'second-openai');
  t.equal(await servedBy(session), 'first');
  const [running] = await gateway.begin(credential, streamOf('chat'), 3);
  await site.kill(t, 'provider', 'openai');
  t.strictSame([(await running.ended).outcome, await servedBy()], ['200 killed', '403 killed']);
});

t.test('a session does not stay with a provider that rejected its call', async (t) => {
  const { gateway, credential, skip } = await setUp(t);
  const sent = { headers: { 'session-id': 'a' } };
  void first.next().then((call) => call.reply(529, {}));
  second.onCall = (call) => call.reply(400, { error: { code: 'invalid_value' } });
  t.equal((await gateway.call(credential, sent)).outcome, '400 invalid_value');
  skip(60_000);
  t.equal((await gateway.call(credential, sent)).outcome, '200');
});

t.test('a fallback that cannot serve a call does not make an overload final', async (t) => {
  for (const [status, error] of [
    [404, { message: 'Not found.' }],
    [400, { message: 'The provided model identifier is invalid.' }],
    [400, NO_CREDIT],
    [401, {}],
    [403, { message: 'You do not have access to the model.' }],
  ] as const) {
    const { gateway, credential } = await setUp(t);
    const sent = { ...streamOf('messages'), headers: { 'session-id': 'a' } };
    void first.next().then((call) => call.reply(529, {}, { 'retry-after': '1' }));
    second.onCall = (call) => call.reply(status, { error });
    const { outcome, text } = await gateway.call(credential, sent);
    t.equal(outcome, '502 provider_unreachable', `after ${status}`);
    t.match(text, /anthropic failed \(529\), and then second-anthropic failed/);
    t.equal((await gateway.call(credential, sent)).outcome, '200', 'an immediate retry succeeds');
  }
});

t.test('a model that the first provider lacks is reported, not moved', async (t) => {
  const { gateway, credential } = await setUp(t);
  first.onCall = (call) => call.reply(404, { error: { code: 'model_not_found' } });
  const { outcome } = await gateway.call(credential);
  t.strictSame(
    [outcome, second.calls.length, gateway.inner.failing],
    ['404 model_not_found', 0, []],
  );
});

t.test('counting tokens neither pauses nor probes a provider, and moves no session', async (t) => {
  const { gateway, credential, skip } = await setUp(t);
  const sent = { ...streamOf('messages'), headers: { 'session-id': 'a' } };
  const count = { ...sent, path: '/v1/messages/count_tokens', body: requestFor('messages') };
  const failing = () => gateway.metric('halo_gateway_provider_failing_models');
  void first.next().then((call) => call.reply(403, {}));
  t.equal((await gateway.call(credential, count)).outcome, '200');
  await gateway.call(credential, sent);
  t.strictSame([first.calls.length, second.calls.length, failing()], [2, 1, 0]);
  void first.next().then((call) => call.reply(529, {}));
  await gateway.call(credential, streamOf('messages'));
  skip(60_000);
  await gateway.call(credential, count);
  t.strictSame([first.calls.length, failing()], [4, 1]);
  await gateway.call(credential, sent);
  t.strictSame([first.calls.length, failing()], [5, 0]);
});

t.test('unknown context causes a failover even without an error code', async (t) => {
  const { gateway, credential } = await setUp(t);
  for (const message of [
    'The encrypted content for item rs_1 could not be verified.',
    "Previous response with id 'resp_0' not found.",
  ]) {
    first.onCall = (call) => call.reply(400, { error: { code: null, message } });
    t.equal((await gateway.call(credential, streamOf('responses'))).outcome, '200', message);
  }
});

const CODEX = { originator: 'codex_exec', 'session-id': 'a' };

t.test('Codex moves without the reasoning that only the failing provider can read', async (t) => {
  const { gateway, credential } = await setUp(t);
  const turn = (sealed: string) => [
    { type: 'reasoning', id: `rs_${sealed}`, encrypted_content: sealed },
    { type: 'function_call', id: `fc_${sealed}`, call_id: sealed, arguments: '"wörld"' },
  ];
  const send = async (input: object[], headers: Record<string, string> = CODEX) =>
    (await gateway.call(credential, { ...streamOf('responses', { input }), headers })).outcome;
  second.onCall = (call) =>
    call.body.includes('"encrypted_content":"first')
      ? call.reply(400, { error: { code: 'invalid_encrypted_content' } })
      : call.finish();
  // The header makes the pause last, because the default one could end between two calls.
  first.onCall = (call) => call.reply(529, {}, { 'retry-after': '100' });
  const kept = { type: 'function_call', call_id: 'first', arguments: '"wörld"' };
  t.strictSame([await send(turn('first')), second.last.json.input], ['200', [kept]]);
  t.equal(await send([...turn('first'), ...turn('second')]), '200');
  t.strictSame(second.last.json.input, [kept, ...turn('second')], 'its own reasoning stays');
  t.strictSame([first.calls.length, second.calls.length], [1, 3], 'only one call is rejected');
  t.equal(await send(turn('first-2')), '200');
  t.equal(first.calls.length, 1, 'another conversation does not wait for the paused provider');
  t.not(await send(turn('first-3'), {}), '200', 'other programs may depend on their reasoning');
});

t.test('reasoning is kept while a healthy provider can read it', async (t) => {
  const { gateway, credential } = await setUp(t);
  const input = [{ type: 'reasoning', encrypted_content: 'second' }];
  first.onCall = (call) => call.reply(400, { error: { code: 'invalid_encrypted_content' } });
  await gateway.call(credential, { ...streamOf('responses', { input }), headers: CODEX });
  t.strictSame([first.calls.length, second.last.json.input], [1, input]);
});

t.test('after two rate limits, Codex is told to wait', async (t) => {
  const { gateway, credential } = await setUp(t);
  for (const provider of [first, second]) provider.onCall = (call) => call.reply(429, {});
  const reply = await gateway.call(credential, { ...streamOf('responses'), headers: CODEX });
  t.strictSame([reply.status, reply.headers['retry-after'], second.calls.length], [429, '10', 1]);
});

t.test('stored context goes to the provider that has it', async (t) => {
  const { gateway, credential, skip } = await setUp(t);
  const unknown = (call: ProviderCall): void =>
    call.reply(400, { error: { code: 'previous_response_not_found', message: 'Unknown.' } });
  const follow = (id: string) =>
    gateway.call(credential, streamOf('responses', { previous_response_id: id }));
  first.onCall = unknown;
  t.strictSame([(await follow('resp_0')).outcome, first.calls.length], ['200', 1]);
  t.equal(gateway.metric('halo_gateway_provider_failing_models'), 0);
  t.strictSame([(await follow('resp_1')).outcome, first.calls.length], ['200', 1]);
  second.onCall = (call) => call.reply(500, {});
  t.equal((await follow('resp_1')).outcome, '502 provider_unreachable');
  skip(60_000);
  second.onCall = unknown;
  t.equal((await follow('resp_0')).outcome, '400 previous_response_not_found');
});

t.test('a call is held at the highest price, and a failure is published', async (t) => {
  const { gateway, user, credential } = await setUp(t);
  const [, upstream] = await gateway.begin(credential, streamOf('chat'), 3);
  const input = Math.ceil(JSON.stringify(streamOf('chat').body).length / 3);
  t.equal((await site.spent(user)).held, input * 4 + 100 * 20);
  upstream.finish(3);
  first.onCall = (call) => call.reply(529, {});
  await gateway.call(credential);
  await gateway.inner.publish();
  const published = async () => (await site.server.admin('GET', '/api/v1/catalog')).text;
  const failing = JSON.stringify({ provider: 'openai', model: 'mini', cause: '529' });
  await eventually(async () => (await published()).includes(failing), WITHIN_MS);
  matches(t, await published(), containing('"failover":["second-openai"]'));
});

const SESSION = { 'session-id': 'a' };

t.test('a lack of flex capacity moves only that call', async (t) => {
  const { gateway, credential } = await setUp(t);
  first.onCall = (call) => call.reply(429, { error: { message: 'Resource unavailable.' } });
  const { outcome } = await gateway.call(credential, streamOf('chat', { service_tier: 'flex' }));
  t.strictSame([outcome, gateway.inner.failing], ['200', []]);
});

t.test('after a stream breaks, the retry goes to another provider', async (t) => {
  const breaks: Record<string, (call: ProviderCall) => void> = {
    reset: (call) => call.response.destroy(),
    'early end': (call) => call.response.end(),
    'error event': (call) => call.response.end(event({ type: 'error', error: OVERLOADED })),
  };
  for (const [name, interrupt] of Object.entries(breaks)) {
    const { gateway, credential, skip } = await setUp(t);
    const headers = { ...SESSION, 'user-agent': 'claude-cli/2.1.0' };
    const sent = { ...streamOf('messages', { max_tokens: 10_000 }), headers };
    const [reply, upstream] = await gateway.begin(credential, sent, 4);
    interrupt(upstream);
    t.match((await reply.ended).text, /event: error/, name);
    t.equal(gateway.inner.failing[0]?.cause, 'stream_broken');
    skip(600_000);
    t.strictSame([(await gateway.call(credential, sent)).outcome, second.calls.length], ['200', 1]);
  }
});

t.test('a stream that breaks before its usage is charged as its session continued', async (t) => {
  const { gateway, user, credential } = await setUp(t);
  const sent = {
    ...streamOf('responses', { max_output_tokens: 1, input: 'a'.repeat(9_000) }),
    headers: SESSION,
  };
  await gateway.call(credential, sent);
  const [reply, upstream] = await gateway.begin(credential, sent, 4);
  upstream.response.end();
  await reply.ended;
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: COST + 100 + 10, held: 0 }, '100 cached tokens');
});

t.test('sessions keep their caches until three callers have failed in a row', async (t) => {
  const { gateway, credential } = await setUp(t);
  const isFirst = async (key: string, headers = {}): Promise<boolean> => {
    const { length } = second.calls;
    await gateway.call(key, { headers });
    return second.calls.length === length;
  };
  const others = await Promise.all([1, 2, 3, 4].map(() => site.device()));
  for (const one of [{ credential }, ...others]) await isFirst(one.credential, SESSION);
  const fail = (key: string): Promise<boolean> => {
    void first.next().then((call) => call.reply(529, {}, { 'retry-after': '100' }));
    return isFirst(key, SESSION);
  };
  await fail(others[0]!.credential);
  t.strictSame([await isFirst(credential), await isFirst(credential, SESSION)], [false, true]);
  for (const one of others.slice(1)) await fail(one.credential);
  t.equal(await isFirst(credential, SESSION), false);
});

t.test('one caller’s requests never pause a provider for the others', async (t) => {
  const { gateway, credential } = await setUp(t);
  const other = await site.device();
  const echo = 'Your credit balance is too low: Extra inputs are not permitted';
  for (const [status, error] of [
    [400, { ...NO_CREDIT, message: echo }],
    [429, { code: 'rate_limit_exceeded', message: 'Request too large for mini on tokens per min' }],
    [402, { message: 'This request requires more credits, or fewer max_tokens.' }],
    [200, { code: 'image_parse_error', message: 'Unreadable.' }],
    [403, { message: 'Blocked.' }],
    [500, { message: 'Internal error.' }],
  ] as const) {
    first.onCall = (call) => call.reply(status, { error });
    for (const id of ['a', 'b', 'c']) {
      await gateway.call(credential, { headers: { 'session-id': `${id}${status}` } });
    }
    if (status !== 403 && status !== 500) t.strictSame(gateway.inner.failing, [], error.message);
    first.onCall = finish;
    const { length } = first.calls;
    await gateway.call(other.credential);
    t.equal(first.calls.length, length + 1, error.message);
  }
});

t.test('an empty balance moves every session, and the overview names the provider', async (t) => {
  const { gateway, credential } = await setUp(t);
  const other = await site.device();
  await gateway.call(other.credential, { headers: SESSION });
  first.onCall = (call) => call.reply(429, { error: { code: 'project_spend_limit_exceeded' } });
  await gateway.call(credential);
  await gateway.call(other.credential, { headers: SESSION });
  t.strictSame([first.calls.length, second.calls.length], [2, 2]);
  await gateway.inner.publish();
  const title = 'Provider openai is out of credit or has reached its spending limit';
  const overview = async () => (await site.server.admin('GET', '/api/v1/overview')).json.problems;
  const isNamed = (one: any) => one.title === title && one.severity === 'critical';
  await eventually(async () => (await overview()).some(isNamed), WITHIN_MS, 'the problem');
});

t.test(
  'the model list has Codex’s field only for a client that cannot be using HTTPS',
  async (t) => {
    const { gateway, credential } = await setUp(t);
    const path = '/v1/models?client_version=0.177.3';
    const { json } = await gateway.call(credential, { method: 'GET', path });
    t.strictSame([json.models, json.data.length], [[], 2]);
    for (const [name, value] of [
      ['x-forwarded-proto', 'https'],
      ['x-forwarded-for', '192.0.2.7'],
      ['host', 'halos.example.com'],
    ] as const) {
      const headers = { [name]: value };
      const proxied = await gateway.call(credential, { method: 'GET', path, headers });
      t.strictSame([proxied.json.models, proxied.json.data.length], [undefined, 2], name);
    }
  },
);

t.test('compaction is charged, and counting input tokens is free', async (t) => {
  const { gateway, user, credential } = await setUp(t);
  const body = { model: 'mini', input: 'Hello' };
  first.onCall = (call) => call.reply(200, { usage: { input_tokens: 100, output_tokens: 20 } });
  for (const path of ['/v1/responses/compact', '/v1/responses/input_tokens']) {
    t.strictSame(
      [(await gateway.call(credential, { path, body })).status, first.last.path],
      [200, path],
    );
  }
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: COST, held: 0 });
});
