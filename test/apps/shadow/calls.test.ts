/** A worker's calls: sampling, reservations, provider responses, aborts and charges. */
import t from 'tap';
import { Comparison, comparisonText } from '#apps/shadow/comparison.js';
import { type Killed, NOTHING_KILLED } from '#apps/shadow/killed.js';
import { silentLog } from '#runtime/log/log.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import {
  completing,
  openProvider,
  type Script,
  sending,
  silent,
  streaming,
} from '../../fixtures/mocks/provider.js';
import { candidateOf, jobOf, KEY, openWorker, pairIn } from '../../fixtures/mocks/shadow-worker.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

/** 10 input and 5 output tokens, which cost 20 microusd. */
const USAGE = { prompt_tokens: 10, completion_tokens: 5 };
const textDelta = (content: string) => ({ choices: [{ delta: { content } }] });
const finished = { choices: [{ delta: {}, finish_reason: 'stop' }] };

const withChoice = (content: unknown, finish_reason: string): Script =>
  sending(
    200,
    'application/json',
    JSON.stringify({ choices: [{ message: { content }, finish_reason }], usage: USAGE }),
  );

/** Provider behaviors, each with the pair's expected text, failure and charge. */
const CASES: Readonly<
  Record<
    string,
    readonly [
      Script,
      text: string | undefined,
      failure: string | undefined,
      cost: 'usage' | 'reserved' | 'nothing',
    ]
  >
> = {
  plain: [completing('Hé', [10, 5]), 'Hé', undefined, 'usage'],
  streamed: [
    streaming([textDelta('H'), textDelta('é'), finished, { choices: [], usage: USAGE }, '[DONE]']),
    'Hé',
    undefined,
    'usage',
  ],
  'no-usage': [completing('Hé'), 'Hé', undefined, 'reserved'],
  'odd-usage': [completing('Hé', [-1, 1e300]), 'Hé', undefined, 'reserved'],
  'stream-without-usage': [
    streaming([textDelta('Hé'), finished, '[DONE]']),
    'Hé',
    undefined,
    'reserved',
  ],
  'cut-stream': [streaming([textDelta('Hé')], true), undefined, 'broken_off', 'reserved'],
  'short-stream': [streaming([textDelta('Hé')]), undefined, 'broken_off', 'reserved'],
  'stream-with-error': [
    streaming([{ error: { message: 'no' } }]),
    undefined,
    'not_an_answer',
    'reserved',
  ],
  html: [sending(200, 'text/html', '<h1>Welcome</h1>'), undefined, 'not_json', 'reserved'],
  'no-choice': [
    sending(200, 'application/json', '{"choices":[]}'),
    undefined,
    'not_an_answer',
    'reserved',
  ],
  'zero-usage': [completing('Hé', [0, 0]), 'Hé', undefined, 'reserved'],
  'uncounted-output': [completing('Hé', [10, 0]), 'Hé', undefined, 'reserved'],
  accepted: [sending(202, 'application/json', '{}'), undefined, 'not_an_answer', 'reserved'],
  'cdn-timeout': [sending(524, 'text/html', ''), undefined, 'server_error', 'reserved'],
  'null-error': [
    streaming([
      { ...textDelta('Hé'), error: null },
      { ...finished, usage: USAGE },
    ]),
    'Hé',
    undefined,
    'usage',
  ],
  parts: [
    withChoice(
      [
        { type: 'thinking', text: 'Hm' },
        { type: 'text', text: 'Hé' },
      ],
      'stop',
    ),
    'Hé',
    undefined,
    'usage',
  ],
  filtered: [withChoice(null, 'content_filter'), '', 'filtered', 'usage'],
  'only-reasoning': [withChoice('', 'length'), '', 'empty', 'usage'],
  'ends-in-error': [withChoice('H', 'error'), 'H', 'not_an_answer', 'usage'],
  'too-many': [sending(429, 'application/json', '{}'), undefined, 'refused', 'nothing'],
  broken: [sending(500, 'text/plain', 'no'), undefined, 'server_error', 'nothing'],
  'gave-up': [sending(504, 'text/html', '<h1>no</h1>'), undefined, 'server_error', 'reserved'],
  elsewhere: [
    (response) => void response.writeHead(307, { location: 'http://127.0.0.1:9/' }).end(),
    undefined,
    'refused',
    'nothing',
  ],
  cut: [(response) => void response.destroy(), undefined, 'broken_off', 'reserved'],
  endless: [
    (response) => {
      response.writeHead(200, { 'content-type': 'application/json' });
      const more = (error?: Error | null): void => {
        if (!error && !response.destroyed) response.write('x'.repeat(500_000), more);
      };
      more();
    },
    undefined,
    'too_long',
    'reserved',
  ],
};

t.test('every provider response becomes a pair with its text or failure reason', async (t) => {
  const scripts = Object.fromEntries(
    Object.entries(CASES).map(([name, [script]]) => [name, script]),
  );
  const provider = await openProvider(t, scripts);
  const candidates = Object.keys(CASES).map((name) => candidateOf(provider, name));
  const { worker, settled, reserved, idle } = openWorker(t, candidates);
  await worker.take(jobOf('job'));
  await idle();
  t.equal(settled.length, candidates.length);
  for (const [name, [, text, failure, cost]] of Object.entries(CASES)) {
    const call = reserved[0]?.calls.find(({ candidate }) => candidate === name) as {
      pair: string;
      amount: number;
    };
    const one = settled.find(({ pair }) => pair === call.pair)!;
    const pair = pairIn(one);
    const { answer } = JSON.parse(pair.plain);
    t.strictSame([answer.text, pair.failure], [text, failure], name);
    t.equal(
      one.charged,
      { usage: 20, reserved: call.amount, nothing: 0 }[cost],
      `${name}: ${cost}`,
    );
    t.notMatch(JSON.stringify(one), KEY, 'no pair has the key');
  }
});

t.test('a request that was never sent costs nothing, and its cause is logged once', async (t) => {
  const provider = await openProvider(t, { small: sending(401, 'application/json', '{}') });
  const warnings: object[] = [];
  const log = { ...silentLog, warn: (fields: object) => void warnings.push(fields) };
  const tls = { name: 'tls', url: provider.url.replace('http:', 'https:') };
  const candidates = [candidateOf(provider, 'small'), candidateOf(provider, 'small', tls)];
  const { worker, settled, idle } = openWorker(t, candidates, { log });
  for (const id of ['a', 'b']) {
    await worker.take(jobOf(id));
    await idle();
  }
  t.strictSame(
    settled.map(({ charged }) => charged),
    [0, 0, 0, 0],
  );
  const byName = warnings.sort((one, other) =>
    JSON.stringify(one) < JSON.stringify(other) ? -1 : 1,
  );
  matches(t, byName, [
    { candidate: 'small', reason: 'refused', status: 401 },
    { candidate: 'tls', reason: 'unreachable', error: 'ERR_SSL_WRONG_VERSION_NUMBER' },
  ]);
  t.equal(warnings.length, 2, 'a repeated failure is not logged immediately');
});

t.test('a comparison reports why calls failed', (t) => {
  const comparison = new Comparison();
  const side = { cost: 0, latencyMs: 1, characters: null };
  for (const failure of ['refused', 'refused', 'timeout']) {
    const summary = { candidate: 'small', production: side, answer: side, failure };
    comparison.add({ id: 'a', summary });
  }
  const text = comparisonText(comparison.result());
  t.match(text, /\nsmall failed: refused 2, timeout 1\n$/);
  t.end();
});

t.test('a candidate’s request matches the reservation and omits caller metadata', async (t) => {
  const provider = await openProvider(t, { small: completing('Hé', [10, 5]) });
  const { worker, reserved, idle } = openWorker(t, [candidateOf(provider, 'small')]);
  const wanted = { n: 5, max_tokens: 40, metadata: { order: 1 }, temperature: 0.5, stream: true };
  await worker.take(jobOf('job', wanted));
  await idle();
  const [call] = provider.calls;
  t.equal(call?.path, '/v1/chat/completions');
  t.equal(call?.authorization, `Bearer ${KEY}`);
  t.strictSame(call?.body, {
    model: 'small',
    messages: [{ role: 'user', content: 'Hello' }],
    temperature: 0.5,
    max_tokens: 40,
    stream: true,
    stream_options: { include_usage: true },
  });
  const bytes = Buffer.byteLength(JSON.stringify(call?.body));
  matches(t, reserved[0]?.calls, [{ candidate: 'small', amount: bytes + 80 }]);
});

t.test('no provider is called without a reservation', async (t) => {
  const provider = await openProvider(t, { small: completing('Hé', [10, 5]) });
  const { worker, budget, settled, idle } = openWorker(t, [candidateOf(provider, 'small')]);
  budget.isAway = true;
  await rejectsWith(t, worker.take(jobOf('job')), { code: 'store_unavailable' });
  t.equal(worker.inFlight, 0);
  budget.isAway = false;
  await worker.take(jobOf('later'));
  // This call ends during a storage outage, and is settled afterward.
  budget.isAway = true;
  await eventually(() => provider.calls.length === 1, 30_000, 'the call');
  budget.isAway = false;
  await idle();
  t.equal(provider.calls.length, 1, 'the rejected job was never sent');
  t.equal(settled.length, 1);
});

t.test('a repeated job is not called again, and a lost response loses no call', async (t) => {
  const provider = await openProvider(t, { small: completing('Hé', [10, 5]) });
  const { worker, budget, settled, idle } = openWorker(t, [candidateOf(provider, 'small')]);
  const first = await worker.take(jobOf('job'));
  t.strictSame(await worker.take(jobOf('job')), first);
  await idle();
  t.equal(provider.calls.length, 1);
  budget.loses.push(true);
  matches(t, await worker.take(jobOf('lost')), [{ reserved: Number }]);
  await idle();
  t.strictSame([provider.calls.length, settled.length], [2, 2]);
  budget.loses.push(true, true);
  await rejectsWith(t, worker.take(jobOf('lost twice')), { code: 'outcome_unknown' });
  budget.loses.push(true);
  const taking = worker.take(jobOf('lost, and then the store'));
  budget.isAway = true;
  await rejectsWith(t, taking, { code: 'outcome_unknown' });
  t.equal(worker.inFlight, 0);
});

t.test('a call is aborted on timeout, when its model is killed, or on shutdown', async (t) => {
  const provider = await openProvider(t, { slow: silent, killed: silent, last: silent });
  const dead = new Set<string>();
  let notifyKilled = (): void => undefined;
  const killed: Killed = {
    ...NOTHING_KILLED,
    has: ({ model }) => dead.has(model),
    onChange: (changed) => {
      notifyKilled = changed;
    },
  };
  // The test triggers the timeout of `slow`, once its request has reached the provider.
  let timeOut = (): void => undefined;
  const schedule: Clock['schedule'] = (callback, delayMs) => {
    if (delayMs !== 1_500) return systemClock.schedule(callback, delayMs);
    timeOut = callback;
    return { cancel: () => undefined };
  };
  const clock = { ...systemClock, schedule };
  const candidates = [
    candidateOf(provider, 'slow', { timeoutMs: 1_500 }),
    candidateOf(provider, 'killed', { timeoutMs: 60_000 }),
    candidateOf(provider, 'last', { timeoutMs: 60_000 }),
  ];
  const { worker, settled } = openWorker(t, candidates, { killed, clock });
  await worker.take(jobOf('job'));
  await eventually(() => provider.calls.length === 3, 30_000, 'the calls');
  timeOut();
  await eventually(() => settled.length === 1, 30_000, 'a timeout');
  dead.add('killed');
  notifyKilled();
  await eventually(() => settled.length === 2, 30_000, 'an abort');
  await worker.stop(0);
  t.strictSame(
    settled.map((one) => pairIn(one).failure),
    ['timeout', 'killed', 'stopped'],
  );
  await eventually(() => provider.calls.every(({ isAborted }) => isAborted), 30_000, 'all aborted');
  const pairs = await openWorker(t, candidates.slice(1, 2), { killed }).worker.take(jobOf('b'));
  t.strictSame(pairs, [{ candidate: 'killed', reason: 'killed' }]);
  t.equal(provider.calls.length, 3);
});

t.test('a candidate is not sent requests that it does not support', async (t) => {
  const provider = await openProvider(t, {
    text: completing('a', [1, 1]),
    all: completing('a', [1, 1]),
  });
  const all = candidateOf(provider, 'all', { takes: ['tools', 'images'] });
  const { worker, reserved, idle } = openWorker(t, [candidateOf(provider, 'text'), all]);
  const image = { type: 'image_url', image_url: { url: 'https://images.example/1' } };
  const requests = {
    tools: { tools: [{ type: 'function', function: { name: 'look' } }] },
    'an image': { messages: [{ role: 'user', content: [{ type: 'text', text: 'a' }, image] }] },
  };
  for (const [what, request] of Object.entries(requests)) {
    const pairs = await worker.take(jobOf(what, request));
    t.strictSame([pairs[0]?.reason, pairs[1]?.reason], ['not_shadowable', undefined], what);
  }
  await idle();
  t.strictSame(
    provider.calls.map(({ body }) => body.model),
    ['all', 'all'],
  );
  const amounts = reserved.map(({ calls }) => (calls[1] as { amount: number }).amount);
  t.ok(amounts[1]! > 50_000, 'an image is not priced by its URL length');
  const spoken = { messages: [{ role: 'user', content: [{ type: 'input_audio' }] }] };
  const none = await worker.take(jobOf('spoken', spoken));
  t.strictSame(
    none.map(({ reason }) => reason),
    ['not_shadowable', 'not_shadowable'],
  );
  t.equal(reserved.length, 2, 'nothing is reserved for it');
});

t.test('sampling selects its share of jobs, the same ones on every worker', async (t) => {
  const provider = await openProvider(t, { small: completing('a', [1, 1]) });
  const candidates = [candidateOf(provider, 'small', { sample: 0.25 })];
  const taken = async (): Promise<string[]> => {
    const { worker, reserved, idle } = openWorker(t, candidates);
    for (let index = 0; index < 200; index += 1) await worker.take(jobOf(`job-${index}`));
    await idle();
    return reserved.map(({ job }) => job);
  };
  const one = await taken();
  const two = await taken();
  t.strictSame(one, two);
  t.ok(one.length > 25 && one.length < 75, `${one.length} of 200`);
});
