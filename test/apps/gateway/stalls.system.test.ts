/** A slow call runs once and completes. Only missing headers or a client that gives up move it. */
import t from 'tap';
import {
  APIS,
  type Api,
  open,
  PATHS,
  requestFor,
  type Sent,
  streamOf,
} from '../../fixtures/gateway/client.js';
import { COST, event, eventsFor } from '../../fixtures/gateway/replies.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { KEEP_ALIVES, SECOND_COST, type Setup, twoProviders } from './fixtures/two-providers.js';

const { site, first, second, setUp } = await twoProviders(t);
const MINUTE_MS = 60_000;
const CLAUDE_CODE = { 'session-id': 'a', 'user-agent': 'claude-cli/2.1.0' };
/** So many of a stream's events include its first output, in every API. */
const WITH_OUTPUT = 4;
const unstreamed = (api: Api): Sent => ({ path: PATHS[api], body: requestFor(api) });

/** Resolves when the first provider has the call. */
async function send({ gateway, credential }: Setup, sent: Sent) {
  const client = new AbortController();
  const arriving = first.next();
  const opening = open(gateway.url, credential, sent, client.signal);
  const leave = (): void => {
    opening.catch(() => undefined);
    client.abort();
  };
  return { upstream: await arriving, opening, leave };
}

t.test('after its headers, a stream may be silent, and runs once', async (t) => {
  const setup = await setUp(t);
  for (const api of APIS) {
    for (const sentEvents of [0, 1, WITH_OUTPUT]) {
      const fields = api === 'chat' ? { stream_options: { include_usage: true } } : {};
      const sent = { ...streamOf(api, fields), headers: CLAUDE_CODE };
      const { upstream, opening } = await send(setup, sent);
      upstream.send(upstream.events.slice(0, sentEvents).join(''));
      await setup.pass(2_000);
      const reply = await opening;
      await setup.pass(14 * MINUTE_MS);
      upstream.finish(sentEvents);
      const text = (await reply.ended).text.replace(KEEP_ALIVES, '');
      t.equal(text, eventsFor(PATHS[api]).join(''), `${api}, after ${sentEvents} events`);
    }
  }
  await setup.gateway.settled();
  t.strictSame([second.calls.length, setup.gateway.inner.failing], [0, []]);
  t.strictSame(await site.spent(setup.user), { used: 9 * COST, held: 0 });
});

t.test('after a minute, the client gets the provider’s keep-alives and no others', async (t) => {
  const setup = await setUp(t);
  const sent = { ...streamOf('responses'), headers: { originator: 'codex_exec' } };
  const { upstream, opening } = await send(setup, sent);
  upstream.send(upstream.events[0]!);
  await setup.pass(2_000);
  const reply = await opening;
  await reply.received(1);
  t.match(reply.text, /^event: keepalive\n/, 'until then, Codex gets events that it counts');
  await setup.pass(MINUTE_MS);
  await setup.pass(MINUTE_MS);
  upstream.send(': without an empty line\n');
  const expected = `${upstream.events[0]}: without an empty line\n`;
  await eventually(() => reply.text.includes(': without'), WITHIN_MS, 'the comment');
  t.equal(reply.text.slice(-expected.length), expected);
  upstream.finish(1);
});

t.test('a stream without headers moves uncharged, and its user’s next call too', async (t) => {
  for (const api of APIS) {
    const setup = await setUp(t);
    const { gateway, user, credential } = setup;
    const { upstream, opening } = await send(setup, streamOf(api));
    await setup.pass(30_000);
    t.equal(second.calls.length, 0);
    setup.skip(31_000);
    t.equal((await (await opening).ended).outcome, '200', api);
    await upstream.closed;
    await gateway.call(credential, streamOf(api));
    await gateway.settled();
    t.strictSame([first.calls.length, gateway.inner.failing[0]?.cause], [1, 'stalled']);
    t.strictSame(await site.spent(user), { used: 2 * SECOND_COST[api], held: 0 });
  }
});

t.test('any other call may wait for its headers', async (t) => {
  const cases: Record<string, readonly [Sent, object?]> = {
    unstreamed: [unstreamed('messages')],
    'in the flex tier': [streamOf('responses', { service_tier: 'flex' })],
    'without stallTimeout': [streamOf('chat'), {}],
  };
  for (const [name, [sent, settings]] of Object.entries(cases)) {
    const setup = await setUp(t, first.url, settings);
    const { upstream, opening } = await send(setup, sent);
    await setup.pass(14 * MINUTE_MS);
    upstream.finish();
    const { outcome } = await (await opening).ended;
    t.strictSame([outcome, second.calls.length, setup.gateway.inner.failing], ['200', 0, []], name);
  }
});

t.test('a stream does not leave a slow provider for one that is failing', async (t) => {
  const setup = await setUp(t);
  const { gateway, credential } = setup;
  void first.next().then((call) => call.reply(529, {}, { 'retry-after': '1' }));
  second.onCall = (call) => call.reply(529, {}, { 'retry-after': '300' });
  await gateway.call(credential);
  setup.skip(1_000);
  const { upstream, opening } = await send(setup, streamOf('chat'));
  await setup.pass(2 * MINUTE_MS);
  upstream.send('');
  const reply = await opening;
  t.equal(reply.status, 200, 'late headers pass without waiting for an event');
  upstream.finish();
  t.strictSame([(await reply.ended).outcome, second.calls.length], ['200', 1]);
});

t.test('a client that gives up after four minutes retries at the next provider', async (t) => {
  const stream = streamOf('messages', { max_tokens: 10_000 });
  for (const [minutes, failing, retries] of [
    [3.5, [], 0],
    [4, ['stalled'], 1],
  ] as const) {
    const setup = await setUp(t);
    const { gateway, user, credential } = setup;
    const sent = { ...stream, headers: CLAUDE_CODE };
    const [reply, upstream] = await gateway.begin(credential, sent, WITH_OUTPUT);
    await setup.pass(minutes * MINUTE_MS);
    reply.disconnect();
    await upstream.closed;
    await gateway.settled();
    t.strictSame(
      gateway.inner.failing.map(({ cause }) => cause),
      failing,
    );
    // Metered by time, either call costs 100,000.
    t.equal(
      (await site.spent(user)).used < 30_000,
      retries === 1,
      'only a stall’s silence is free',
    );
    setup.skip(10 * MINUTE_MS);
    await gateway.call(credential, sent);
    t.equal(second.calls.length, retries, `after ${minutes} minutes`);
  }
});

t.test('output restarts the four minutes, and a keep-alive does not', async (t) => {
  for (const [text, stalls] of [
    [eventsFor(PATHS.messages)[WITH_OUTPUT]!, 0],
    [event({ type: 'ping' }), 1],
  ] as const) {
    const setup = await setUp(t);
    const { gateway, credential } = setup;
    const [reply, upstream] = await gateway.begin(credential, streamOf('messages'), WITH_OUTPUT);
    await setup.pass(3 * MINUTE_MS);
    upstream.send(text);
    await reply.received(reply.text.length + 1);
    await setup.pass(3 * MINUTE_MS);
    reply.disconnect();
    await gateway.settled();
    t.equal(gateway.inner.failing.length, stalls);
  }
});

t.test('a client that stops reading does not make its provider count as stalled', async (t) => {
  const setup = await setUp(t);
  const { gateway, credential } = setup;
  const [reply, upstream] = await gateway.begin(credential, streamOf('messages'), WITH_OUTPUT);
  reply.message.pause();
  // The buffers of both connections must be full first: until then, minutes count as silence.
  const comment = `: ${'x'.repeat(64 * 1024)}\n\n`;
  let commentsLeft = 2_000;
  let blockedPasses = 0;
  const fill = (): void => {
    blockedPasses = 0;
    commentsLeft -= 1;
    if (commentsLeft > 0 && upstream.send(comment)) fill();
  };
  upstream.response.on('drain', fill);
  fill();
  for (; blockedPasses < 5; blockedPasses += 1) await setup.pass(0);
  upstream.response.off('drain', fill);
  t.ok(commentsLeft > 0, 'the provider has to wait');
  for (let minutes = 0; minutes < 12; minutes += 1) await setup.pass(MINUTE_MS);
  reply.disconnect();
  await gateway.settled();
  t.strictSame(gateway.inner.failing, []);
});

t.test('stalls pause a provider for others only once two users have met them', async (t) => {
  const setup = await setUp(t);
  const { gateway } = setup;
  const bystander = await site.device();
  const isSkipped = async (): Promise<boolean> => {
    const { length } = second.calls;
    // An error that does not end the pause, as a success would.
    first.onCall = (call) => call.reply(400, { error: { code: 'unknown_parameter' } });
    await gateway.call(bystander.credential);
    return second.calls.length > length;
  };
  const begin = async () => send({ ...setup, ...(await site.device()) }, unstreamed('chat'));
  const calls = [await begin(), await begin()];
  await setup.pass(5 * MINUTE_MS);
  calls[0]!.leave();
  await eventually(() => gateway.inner.failing.length > 0, WITHIN_MS, 'the stall');
  t.equal(await isSkipped(), false);
  calls[1]!.leave();
  await eventually(isSkipped, WITHIN_MS, 'the pause');
  for (const { upstream } of calls) upstream.finish();
});

t.test('a stream that reaches the silence limit has stalled', async (t) => {
  const setup = await setUp(t);
  const { gateway, user } = setup;
  const { opening } = await send(setup, streamOf('messages'));
  await site.kill(t, 'provider', 'second-anthropic');
  setup.skip(15 * MINUTE_MS);
  t.equal((await (await opening).ended).outcome, '504 call_timeout');
  await gateway.settled();
  t.equal(gateway.inner.failing[0]?.cause, 'stalled');
  t.strictSame(await site.spent(user), { used: 0, held: 0 }, 'without headers, it is free');
});

t.test('the early headers and blank lines of an unstreamed response pass', async (t) => {
  for (const ending of ['its body', 'an error', 'a kill'] as const) {
    const setup = await setUp(t);
    const { upstream, opening } = await send(setup, unstreamed('chat'));
    upstream.response.writeHead(200, { 'content-type': 'application/json' }).write('\n');
    let hasBegun = false;
    void opening.then(() => {
      hasBegun = true;
    });
    for (let ms = 0; !hasBegun && ms < MINUTE_MS; ms += 5_000) await setup.pass(5_000);
    const reply = await opening;
    upstream.response.write(' \n');
    await reply.received(3);
    if (ending === 'a kill') {
      await site.kill(t, 'user', setup.user);
      await reply.ended;
      t.strictSame([reply.text, reply.message.complete], ['\n \n', false], 'the connection is cut');
    } else if (ending === 'an error') {
      upstream.response.end('{"error":{"type":"overloaded_error"}}');
      t.equal((await reply.ended).json.object, 'chat.completion', 'the call still fails over');
    } else {
      upstream.response.end('{"choices":[]}');
      t.equal((await reply.ended).text, '\n \n{"choices":[]}');
    }
  }
});
