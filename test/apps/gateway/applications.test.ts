/** What applications send: many unstreamed calls without an output limit, and large batches. */
import { once } from 'node:events';
import t from 'tap';
import {
  errorIn,
  FILE_UNKNOWN,
  failureOf,
} from '#apps/gateway/models/providers/provider-errors.js';
import { open, PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { COST } from '#test/fixtures/gateway/replies.js';
import { PROVIDER_KEY, type TestGateway, WITHIN_MS } from '#test/fixtures/gateway/site.js';
import type { ProviderCall } from '#test/fixtures/gateway/stand-in.js';
import { matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { twoProviders } from './fixtures/two-providers.js';

const { site, first, second, setUp } = await twoProviders(t);
const UNLIMITED = { body: { model: 'mini', messages: [] } };
const EMBEDDINGS = { path: '/v1/embeddings', body: { model: 'mini', input: ['a title'] } };
/** More than the gateway buffers. */
const VECTOR = `{"embedding":[${'-0.012345678,'.repeat(100_000)}0]},`;
const END = `{"echo":"${PROVIDER_KEY}"}],"usage":{"prompt_tokens":700,"total_tokens":700}}`;

async function lastCall(gateway: TestGateway) {
  await gateway.settled();
  return gateway.logs.findLast((line) => 'costMicrousd' in line)!;
}

/** Resolves when the client has the start of a large response. */
async function beginBatch(gateway: TestGateway, credential: string, isChunked = true) {
  const arriving = first.next();
  const opening = open(gateway.url, credential, EMBEDDINGS);
  const { response } = await arriving;
  response.useChunkedEncodingByDefault = isChunked;
  response.writeHead(200, { 'content-type': 'application/json' }).write(`{"data":[${VECTOR}`);
  return { reply: await opening, response };
}

t.test('likely holds bound the calls of all gateways, and so the overshoot', async (t) => {
  const models = [{ name: 'mini', provider: 'openai', maxInputTokens: 1_000 }];
  const limit = 1_000_000;
  const worst = 2 + 128_000 * 10;
  for (const [settings, spent, expected] of [
    [{ likelyHolds: 8 }, 0, 8],
    [{ likelyHolds: 8 }, limit / 2, 4],
    [{ likelyHolds: 8 }, limit - 10, 1],
    [{}, 0, 1],
    [{ likelyHolds: 8, holds: 'maximum' }, 0, 0],
  ] as const) {
    const options = { config: { models, holds: 'metered', ...settings }, limits: { waitMs: 0 } };
    const gateways = [await site.gateway(t, options), await site.gateway(t, options)];
    const { user, credential } = await site.device();
    await site.setLimit(user, limit);
    gateways[0]!.inner.budgets.report([{ budget: 'spend', subject: user, amount: spent }]);
    await gateways[0]!.settled();
    const running: ProviderCall[] = [];
    let ended = 0;
    first.onCall = (call) => running.push(call);
    const calls = Array.from({ length: 12 }, async (_, at) => {
      await gateways[at % 2]!.call(credential, UNLIMITED);
      ended += 1;
    });
    await eventually(() => running.length + ended === calls.length, WITHIN_MS);
    t.equal(running.length, expected, `${JSON.stringify(settings)}, with ${spent} spent`);
    const usage = { prompt_tokens: 1, completion_tokens: 128_000 };
    for (const call of running) call.reply(200, { usage });
    await Promise.all([...calls, ...gateways.map((one) => one.settled())]);
    t.strictSame(await site.spent(user), { used: spent + expected * worst, held: 0 });
  }
});

t.test('a large response passes as it arrives, masked, and is charged its usage', async (t) => {
  const { gateway, credential } = await setUp(t);
  for (const isChunked of [true, false]) {
    const { reply, response } = await beginBatch(gateway, credential, isChunked);
    response.end(VECTOR + END);
    const masked = END.replace(PROVIDER_KEY, '*'.repeat(PROVIDER_KEY.length));
    t.ok((await reply.ended).text === `{"data":[${VECTOR}${VECTOR}${masked}`);
    matches(t, await lastCall(gateway), { outcome: 'ok', costMicrousd: 1_400 });
  }
  t.equal(gateway.metric('halo_gateway_buffered_bytes'), 0);
});

t.test('a slow client slows the provider down, and pays in full if it leaves', async (t) => {
  const { gateway, credential, pass } = await setUp(t);
  const { reply, response } = await beginBatch(gateway, credential);
  reply.message.pause();
  // More than the buffers of both connections hold.
  const vectors = 50;
  let sent = 0;
  const sending = (async () => {
    for (; sent < vectors; sent += 1) if (!response.write(VECTOR)) await once(response, 'drain');
    response.end(END);
  })();
  for (let before = -1; before < sent; await pass(0)) before = sent;
  t.ok(sent < vectors, `the provider waits after ${sent} vectors`);
  t.ok(gateway.metric('halo_gateway_buffered_bytes') < VECTOR.length);
  reply.disconnect();
  await sending;
  matches(t, await lastCall(gateway), { outcome: 'client_closed', costMicrousd: 1_400 });
});

t.test('a large response that is cut neither looks complete nor fails over', async (t) => {
  for (const cause of ['reset', 'close', 'kill']) {
    const { gateway, credential, user } = await setUp(t);
    const { reply, response } = await beginBatch(gateway, credential, cause !== 'close');
    if (cause === 'kill') await site.kill(t, 'user', user);
    else if (cause === 'close') response.end();
    else response.destroy();
    t.notOk((await reply.ended).message.complete, cause);
    const outcome = cause === 'kill' ? 'killed' : 'provider_disconnected';
    matches(t, await lastCall(gateway), { outcome, estimated: true });
    t.equal(second.calls.length, 0);
  }
});

t.test('a connection that closes without a response is free within five seconds', async (t) => {
  const { gateway, credential, skip } = await setUp(t);
  for (const afterMs of [0, 5_000]) {
    first.onCall = ({ response }) => {
      skip(afterMs);
      response.destroy();
    };
    second.onCall = first.onCall;
    t.equal((await gateway.call(credential)).outcome, '502 provider_disconnected');
    t.equal((await lastCall(gateway))['costMicrousd'] === 0, afterMs === 0);
  }
  first.onCall = ({ response }) => response.socket!.end('HTTP/1.1 200 OK\r\ncontent-ty');
  second.onCall = first.onCall;
  await gateway.call(credential);
  t.not((await lastCall(gateway))['costMicrousd'], 0, 'partial headers are charged');
});

t.test('a fallback to another model is charged and recorded as that model', async (t) => {
  const { credential, user } = await setUp(t);
  const providers = [
    { name: 'main', dialect: 'openai', url: first.url },
    { name: 'spare', dialect: 'openai', url: second.url },
  ];
  const models = [
    { name: 'opus', providers: [{ name: 'main' }, { name: 'spare', model: 'mini' }] },
  ];
  const gateway = await site.gateway(t, { config: { providers, models } });
  first.onCall = (call) => call.reply(503, {});
  await gateway.call(credential, { body: requestFor('chat', { model: 'opus' }) });
  const records = async () =>
    (await site.server.admin('GET', `/api/v1/calls?user=${user}`)).json.items;
  await eventually(async () => (await records()).length > 0, WITHIN_MS);
  matches(t, (await records())[0], { model: 'mini', provider: 'spare', microusd: COST });
});

t.test('a kind of token without a price makes the charge an estimate', async (t) => {
  const { gateway, credential } = await setUp(t);
  const written = (lifetimes: object) => ({
    input_tokens_details: { cache_write_tokens: 5, cache_write_tokens_details: lifetimes },
  });
  for (const [details, isEstimate] of [
    [written({ ttl_30m_tokens: 5, ttl_12h_tokens: 0 }), false],
    [written({ ttl_30m_tokens: 0, ttl_12h_tokens: 5 }), true],
    [{ input_tokens_details: { audio_tokens: 0, image_tokens: 5 } }, false],
    [{ input_tokens_details: { audio_tokens: 5 } }, true],
    [{ output_tokens_details: { image_tokens: 5 } }, true],
  ] as const) {
    const usage = { input_tokens: 10, output_tokens: 10, ...details };
    first.onCall = (call) => call.reply(200, { usage });
    await gateway.call(credential, { path: PATHS.responses, body: requestFor('responses') });
    t.equal((await lastCall(gateway))['estimated'] === true, isEstimate, JSON.stringify(details));
  }
});

t.test('a file that a fallback lacks leaves the call retryable', async (t) => {
  const { gateway, credential } = await setUp(t);
  const error = { type: 'invalid_request_error', message: 'Files [file-1] were not found' };
  second.onCall = (call) => call.reply(400, { error });
  first.onCall = second.onCall;
  t.strictSame((await gateway.call(credential)).json, { error }, 'the first provider’s passes');
  t.equal(second.calls.length, 0);
  first.onCall = (call) => call.reply(503, {});
  const { json, headers } = await gateway.call(credential);
  t.match(json.error.message, /openai failed \(503\).*file_unknown/);
  t.equal(headers['x-should-retry'], 'true');
  first.onCall = (call) => call.finish();
  t.equal((await gateway.call(credential)).status, 200, 'the retry reaches the paused provider');
});

t.test('a missing file is recognized in each provider’s wording', async (t) => {
  for (const message of [
    'File not found: file_1',
    "No file found with id 'file-1' in vector store 'vs_1'.",
    'Files [assistant-1] were not found due to ownership verification failure.',
    "Invalid 'input[0].content[0].file_id': 'file-1'. Expected an ID that begins with 'assistant'.",
    "messages.0.content.1.document.source: Input tag 'file' found using 'type' does not match",
  ]) {
    t.equal(failureOf(400, errorIn({ message }), [], 0), FILE_UNKNOWN, message);
  }
});

t.test('WebSocket mode is rejected with its reason', async (t) => {
  const { gateway, credential } = await setUp(t);
  const direct = { connection: 'upgrade', upgrade: 'websocket' };
  const proxied = {
    'sec-websocket-key': 'a2V5',
    'user-agent': 'codex_cli_rs/0.177.3',
    originator: 'codex_cli_rs',
  };
  for (const headers of [direct, proxied]) {
    const reply = await gateway.call(credential, { method: 'GET', path: PATHS.responses, headers });
    t.equal(reply.status, 426);
    t.match(reply.text, /does not support WebSocket mode/);
  }
});
