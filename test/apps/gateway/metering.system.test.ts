/** Metered holds and waiting, with realistic traffic and a provider that keeps its own bill. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import t from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import {
  open,
  type Reply,
  requestFor,
  type Sent,
  streamOf,
} from '../../fixtures/gateway/client.js';
import { event } from '../../fixtures/gateway/replies.js';
import { GatewaySite, MODELS, type TestGateway, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { BillingProvider, type Plan } from './fixtures/billing-provider.js';
import { CLIENTS } from './fixtures/client-sessions.js';

const LIMIT = 5_000_000;
/** What 4,096 output tokens cost. */
const STEP = 102_400;
const SIZES = { providerModel: 'opus', maxInputTokens: 1_000_000, maxOutputTokens: 128_000 };
const models = [
  { name: 'opus', provider: 'anthropic', ...SIZES },
  { name: 'gpt', provider: 'openai', ...SIZES },
  ...MODELS,
];
const config = { models, holds: 'metered', drain: '1ms' };

const site = await GatewaySite.start(t);
const billing = new BillingProvider();
const usual = site.provider.onCall;
site.provider.onCall = (call) => (call.headers['x-call'] ? billing.onCall(call) : usual(call));
let skippedMs = 0;
const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };
const gateway = await site.gateway(t, { config, clock });

async function newUser(limit = LIMIT) {
  const device = await site.device();
  await site.setLimit(device.user, limit);
  billing.bill = 0;
  site.provider.calls.length = 0;
  return device;
}

async function spentBy(user: string, through = [gateway]): Promise<number> {
  for (const one of through) await one.settled();
  const { used, held } = await site.spent(user);
  assert.equal(held, 0, 'A hold is left.');
  return used;
}

type Script = Omit<Plan, 'paced'> & { readonly interruptAtChunk?: number | undefined };

/** The provider generates each chunk once the client has received the previous one. */
async function play(through: TestGateway, credential: string, sent: Sent, script: Script) {
  const id = `call_${billing.plans.size}`;
  let generated = 0;
  let wake = (): void => undefined;
  const paced = () => {
    generated += 1;
    return new Promise<void>((resolve) => {
      wake = resolve;
    });
  };
  billing.plans.set(id, { ...script, paced });
  const reply = await open(through.url, credential, {
    ...sent,
    headers: { ...sent.headers, 'x-call': id },
  });
  const onData = (): void => {
    if (reply.text.split(/content_block_delta\n|output_text.delta\n/).length <= generated) return;
    if (generated === script.interruptAtChunk) reply.disconnect();
    else wake();
  };
  reply.message.on('data', onData);
  onData();
  await reply.ended;
  return { id, reply, isComplete: /message_stop|response\.completed/.test(reply.text) };
}

for (const [name, client] of Object.entries(CLIENTS)) {
  t.test(`five sub-agents of ${name} can spend their whole budget`, async (t) => {
    const { user, credential } = await newUser();
    let billAtDenial: number | undefined;
    const agents = [0, 1, 2, 3, 4].map(async (agent) => {
      const next = client(`session-${user}`);
      let lastId: string | undefined;
      for (let turn = agent; billAtDenial === undefined; turn += 1) {
        const script = { thread: `${user}/${agent}`, outputTokens: turn % 6 === 5 ? 9_000 : 700 };
        const { id, reply, isComplete } = await play(gateway, credential, next(lastId), script);
        if (reply.outcome.endsWith('insufficient_quota')) billAtDenial ??= billing.bill;
        else if (!isComplete) throw new Error(`The call ended with ${reply.outcome}.`);
        lastId = id;
      }
    });
    await Promise.all(agents);
    const share = (bill: number) => `${((100 * bill) / LIMIT).toFixed(1)}%`;
    t.ok(billAtDenial! >= 0.95 * LIMIT, `${share(billAtDenial!)} before the first denial`);
    t.ok(billing.bill < 1.15 * LIMIT, `${share(billing.bill)} in the end`);
  });

  t.test(`failed and interrupted calls of ${name} are charged near the bill`, async (t) => {
    const { user, credential } = await newUser(1e9);
    const next = client(`session-${user}`);
    let lastId: string | undefined;
    for (let turn = 0; turn < 30; turn += 1) {
      const failure = turn % 10 !== 2 ? undefined : turn === 12 ? 'status' : 'event';
      const interruptAtChunk = turn % 10 === 6 ? 2 : undefined;
      const script = { thread: user, outputTokens: 900, failure, interruptAtChunk } as const;
      const { id, isComplete } = await play(gateway, credential, next(lastId), script);
      t.equal(isComplete, !failure && !interruptAtChunk);
      lastId = isComplete ? id : undefined;
    }
    const ratio = (await spentBy(user)) / billing.bill;
    t.ok(ratio > 0.9 && ratio < 1.1, `charged ${ratio.toFixed(3)} of the bill`);
  });
}

const short = (api: 'messages' | 'responses'): Sent =>
  streamOf(api, {
    model: api === 'messages' ? 'opus' : 'gpt',
    [api === 'messages' ? 'max_tokens' : 'max_output_tokens']: 128_000,
  });

t.test('200 runaway streams through two gateways stay below 115% of the limit', async (t) => {
  const { user, credential } = await newUser();
  // No call may give up waiting for the others' holds, however long they take.
  const limits = { waitMs: 600_000 };
  const two = await Promise.all([1, 2].map(() => site.gateway(t, { config, limits })));
  const streams = Array.from({ length: 200 }, (_, index) => {
    const sent = short(index % 4 < 2 ? 'messages' : 'responses');
    const script = { thread: user, outputTokens: 128_000, chunkTokens: 128 };
    return play(two[index % 2]!, credential, sent, script);
  });
  const outcomes = new Set((await Promise.all(streams)).map(({ reply }) => reply.outcome));
  t.strictSame(outcomes, new Set(['200 insufficient_quota', '429 insufficient_quota']));
  t.ok(billing.bill < 1.15 * LIMIT, `the bill is ${billing.bill}`);
  const spent = await spentBy(user, two);
  t.ok(spent >= LIMIT && spent < 1.2 * LIMIT, `${spent} is charged`);
});

t.test('a stream without an output limit is cut beyond its model’s maxOutputTokens', async (t) => {
  for (const maxOutputTokens of [1_000, 5_000]) {
    const low = { ...config, models: [{ ...models[1], maxOutputTokens }] };
    const own = await site.gateway(t, { config: low });
    const { user, credential } = await newUser(3 * STEP);
    const sent = streamOf('responses', { model: 'gpt', max_output_tokens: undefined });
    const { reply } = await play(own, credential, sent, { thread: user, outputTokens: 40_000 });
    t.equal(reply.outcome, '200 insufficient_quota');
    t.ok(billing.bill < 5 * STEP, `the bill is ${billing.bill}`);
  }
});

t.test('a short call takes one hold, and a long one a hold per step', async (t) => {
  const { user, credential } = await newUser();
  const holds = t.capture(gateway.inner.budgets, 'hold', gateway.inner.budgets.hold);
  await play(gateway, credential, short('messages'), { thread: user, outputTokens: 2_500 });
  t.equal(holds().length, 0);
  await play(gateway, credential, short('messages'), { thread: user, outputTokens: 12_000 });
  t.equal(holds().length, 3);
  t.ok(Math.abs((await spentBy(user)) - billing.bill) <= 2);
});

t.test('in a rolling period, a long stream settles each hold with its own share', async (t) => {
  const budgets = [{ name: 'burst', unit: 'tokens', period: '1h', limit: 1e9, per: 'user' }];
  const own = await GatewaySite.start(t, { 'budgets.yaml': JSON.stringify({ budgets }) });
  own.provider.onCall = (call) => billing.onCall(call);
  const through = await own.gateway(t, { config: { ...config, budgets: [] } });
  const { user, credential } = await own.device();
  const settled = t.capture(through.inner.budgets, 'settle', through.inner.budgets.settle);
  await play(through, credential, short('messages'), { thread: user, outputTokens: 12_000 });
  await through.settled();
  const shares = settled().map(({ args }) => args[1][0]!.amount);
  t.ok(shares.length === 4 && Math.max(...shares) < 5_000, `the shares are ${shares}`);
  const used = shares.reduce((sum, share) => sum + share);
  t.strictSame(await own.spent(user, 'burst'), { used, held: 0 });
  t.ok(used > 12_000);
});

t.test('a stream that ends while it waits for a further hold is closed at once', async (t) => {
  const { user, credential } = await newUser();
  const [reply, upstream] = await gateway.begin(credential, short('messages'), 1);
  const { budgets } = gateway.inner;
  const hold = budgets.hold.bind(budgets);
  const holds = t.capture(budgets, 'hold', (...given: Parameters<typeof hold>) =>
    reply.ended.then(() => hold(...given)),
  );
  const delta = { type: 'text_delta', text: 'abcd'.repeat(5_000) };
  const text = event({ type: 'content_block_delta', delta });
  const length = reply.text.length + text.length;
  upstream.send(text);
  await reply.received(length);
  t.equal(holds().length, 1);
  // One chunk, so that the relay pauses just after the last event.
  upstream.send(upstream.events.slice(3).join(''));
  upstream.response.end();
  await eventually(() => reply.message.complete, WITHIN_MS);
  t.match(reply.text, /message_stop"}\n\n$/);
  await eventually(async () => (await site.spent(user)).held === 0, WITHIN_MS);
});

/** A stream whose input is estimated at $1.50 and that stays open. */
async function overestimated(credential: string, usage?: object) {
  const sent = streamOf('messages', { model: 'opus', system: 'x'.repeat(900_000) });
  const [reply, upstream] = await gateway.begin(credential, sent, 0);
  if (usage) upstream.send(event({ type: 'message_start', message: { usage } }));
  if (usage) await reply.received(1);
  return upstream;
}

t.test('a stream continues through an overdraft, and borrows a sibling’s surplus', async (t) => {
  const cached = { input_tokens: 10, cache_read_input_tokens: 200_000, output_tokens: 1 };
  for (const [usage, tokens, outcome] of [
    [undefined, 4_000, '200'],
    [undefined, 20_000, '200 insufficient_quota'],
    [cached, 20_000, '200'],
  ] as const) {
    const { credential } = await newUser(1_000_000);
    const [reply, running] = await gateway.begin(credential, short('messages'), 1);
    const sibling = await overestimated(credential, usage);
    for (let sent = 0; sent < tokens && !reply.message.complete; sent += 500) {
      const delta = { type: 'text_delta', text: 'abcd'.repeat(500) };
      running.send(event({ type: 'content_block_delta', delta }));
      await Promise.race([once(reply.message, 'data'), reply.ended]);
    }
    running.finish(3);
    t.equal((await reply.ended).outcome, outcome, `${tokens} tokens`);
    sibling.finish(1);
  }
});

t.test('a silent stream is metered by its time, and cut with the budget error', async (t) => {
  const { user, credential } = await newUser(STEP);
  const [reply] = await gateway.begin(credential, short('responses'), 1);
  skippedMs += 100_000;
  await eventually(async () => (await site.spent(user)).held >= 2 * STEP, WITHIN_MS, 'a hold');
  skippedMs += 200_000;
  await reply.ended;
  t.equal(reply.outcome, '200 insufficient_quota');
  t.match(reply.text, /is full: \$0\.00 of \$0\.1024 are spent, and running calls hold \$0\.2/);
  t.ok((await spentBy(user)) >= 2 * STEP);
});

t.test('a running stream finishes during a control-plane outage', async (t) => {
  const [proxy, url] = await site.proxy(t);
  const cutOff = await site.gateway(t, { config, serverUrls: [url], isPatient: true });
  t.teardown(() => proxy.heal());
  const { credential } = await newUser(STEP);
  const [reply, upstream] = await cutOff.begin(credential, short('messages'), 1);
  proxy.refuse();
  const delta = { type: 'text_delta', text: 'abcd'.repeat(5_000) };
  for (let chunk = 0; chunk < 5; chunk += 1) {
    upstream.send(event({ type: 'content_block_delta', delta }));
    await once(reply.message, 'data');
  }
  upstream.finish(3);
  t.match((await reply.ended).text, /message_stop"}\n\n$/);
});

const denialsOf = async (user: string) =>
  (await site.server.admin('GET', '/api/v1/audit?kind=budget.refused')).json.items.filter(
    (record: unknown) => JSON.stringify(record).includes(`"${user}"`),
  );

for (const holds of ['maximum', 'metered']) {
  t.test(`with ${holds} holds, a call waits for running calls`, async (t) => {
    const limits = { waitingCalls: 8 };
    const own = await site.gateway(t, { config: { holds }, clock, limits });
    const { user, credential } = await newUser(holds === 'maximum' ? 2_200 : 1_000);
    const { waiting } = own.inner.admission;
    const wait = async (): Promise<[Promise<Reply>]> => {
      const { count } = waiting;
      const reply = own.call(credential);
      await eventually(() => waiting.count > count, WITHIN_MS);
      return [reply];
    };
    const [, running] = await own.begin(credential, streamOf('chat'));
    const [first] = await wait();
    const [second] = await wait();
    const surplus = await own.call(credential);
    t.strictSame(
      [surplus.outcome, surplus.headers['x-should-retry'], surplus.headers['retry-after']],
      ['429 rate_limit_exceeded', 'true', '2'],
    );
    skippedMs += 30_000;
    t.strictSame(
      [(await first).outcome, (await second).outcome],
      [surplus.outcome, surplus.outcome],
    );
    const [third] = await wait();
    running.finish(1);
    t.equal((await third).outcome, '200');
    await own.settled();
    t.strictSame(await denialsOf(user), []);

    const [, blocking] = await own.begin(credential, streamOf('chat'));
    const [killed] = await wait();
    const received = site.provider.calls.length;
    await t.test('a kill ends the wait', async (t) => {
      await site.kill(t, 'user', user);
      t.strictSame([(await killed).outcome, site.provider.calls.length], ['403 killed', received]);
      await blocking.closed;
    });
    await own.settled();
    await site.setLimit(user, 1);
    t.equal((await own.call(credential)).outcome, '429 insufficient_quota');
    const codex = { body: requestFor('chat'), headers: { originator: 'codex_exec' } };
    t.equal((await own.call(credential, codex)).outcome, '400 insufficient_quota');
    await eventually(async () => (await denialsOf(user)).length === 1, WITHIN_MS);
  });
}

t.test('a requests budget stays exact with metered holds', async (t) => {
  const budgets = [{ name: 'burst', unit: 'requests', per: 'user' }];
  const counted = await site.gateway(t, { config: { ...config, budgets } });
  const { user, credential } = await site.device();
  await site.setLimit(user, 3, 'burst');
  const replies = await Promise.all([1, 2, 3, 4, 5, 6].map(() => counted.call(credential)));
  t.equal(replies.filter(({ status }) => status === 200).length, 3);
});
