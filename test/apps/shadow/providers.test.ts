/** Behavior of real providers: large streamed responses, split tool calls, rate limits, billing. */
import { writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import t from 'tap';
import { candidateRequest } from '#apps/shadow/candidate-request.js';
import { Comparison, comparisonText } from '#apps/shadow/comparison.js';
import { retryAfterMs } from '#apps/shadow/provider-error.js';
import { StreamedResponse } from '#apps/shadow/response.js';
import { systemClock } from '#runtime/time/clock.js';
import { containing, matches, throwsWith } from '../../fixtures/match.js';
import { completing, openProvider, sending, silent } from '../../fixtures/mocks/provider.js';
import { candidateOf, jobOf, KEY, openWorker, pairIn } from '../../fixtures/mocks/shadow-worker.js';

const event = (delta: object, more = {}): string =>
  `data: ${JSON.stringify({ choices: [{ delta }], ...more })}\n\n`;

function streamOf(...pieces: string[]) {
  const stream = new StreamedResponse();
  for (const piece of [...pieces, 'data: [DONE]']) stream.feed(piece);
  return stream.end();
}

function sent(request: object, more = {}) {
  const candidate = candidateOf({ url: '', calls: [] }, 'small', more);
  const body = candidateRequest(jobOf('job', request).request, candidate)?.body;
  return body === undefined ? undefined : JSON.parse(body.toString());
}

t.test('a streamed response is limited by its content, not by its framing', async (t) => {
  const framed = event({ content: ' sea' }, { id: 'x'.repeat(400) });
  t.equal(streamOf(...Array(16_000).fill(framed)).text.length, 64_000);
  const large = 'x'.repeat(1_000_000);
  for (const piece of [
    large,
    event({ content: large }),
    event({ tool_calls: [{ function: { arguments: large } }] }),
  ]) {
    throwsWith(
      t,
      () => streamOf('data: {}\n\n', ...Array(5).fill(piece === large ? `data: ${large}` : piece)),
      { message: 'too_long' },
    );
  }
});

t.test('tool calls are reassembled wherever the response is split', async (t) => {
  const start = (index: number, id: string) => ({
    index,
    id,
    type: 'function',
    function: { name: id, arguments: '' },
  });
  const more = (index: number, text: string) => ({
    index,
    id: null,
    function: { name: null, arguments: text },
  });
  const pieces = [
    start(0, 'a'),
    start(1, 'b'),
    more(0, '{"x":'),
    more(1, '{}'),
    more(0, '1}'),
    start(0, 'c'),
    more(0, '[]'),
  ];
  const text = pieces.map((piece) => event({ tool_calls: [piece] })).join('');
  const expected = Object.entries({ a: '{"x":1}', b: '{}', c: '[]' }).map(([id, text]) => ({
    id,
    type: 'function',
    function: { name: id, arguments: text },
  }));
  t.strictSame(streamOf(text).toolCalls, expected);
  await fc.assert(
    fc.property(fc.nat(text.length), (at) => {
      return (
        JSON.stringify(streamOf(text.slice(0, at), text.slice(at)).toolCalls) ===
        JSON.stringify(expected)
      );
    }),
  );
});

t.test('a candidate gets everything that shapes the response, or is not called', async (t) => {
  const plain = sent({});
  const shaping = { reasoning_effort: 'low', verbosity: 'low', top_k: 3, temperature: 0 };
  t.strictSame(sent(shaping), { ...plain, ...shaping });
  t.strictSame(sent({ temperature: 0 }, { omit: ['temperature'] }), plain);
  t.strictSame(
    sent({ safety_identifier: 'a', session_id: 'b', store: true, service_tier: 'priority' }),
    plain,
  );
  t.strictSame(
    sent(
      { audio: null, functions: null, tools: [], tool_choice: 'none', logit_bias: {} },
      { omit: ['logit_bias'] },
    ),
    plain,
  );
  const history = [{ role: 'assistant', content: null, tool_calls: [], audio: null }];
  t.strictSame(sent({ messages: history }).messages, [{ role: 'assistant', content: null }]);
  const functions = { functions: [{ name: 'look' }], function_call: 'auto' };
  matches(t, sent(functions, { takes: ['tools'] }), functions);
  for (const request of [
    { system: 'Dutch' },
    { logit_bias: { 1: 5 } },
    { web_search_options: {} },
    { tools: [{ type: 'web_search' }] },
  ]) {
    t.equal(sent(request, { takes: ['tools'] }), undefined, JSON.stringify(request));
  }
});

t.test('failures and other models stay out of a row’s figures', async (t) => {
  const comparison = new Comparison();
  const add = (model: string, cost: number, more = {}): void => {
    const side = { cost, latencyMs: cost, characters: cost };
    comparison.add({
      id: 'a',
      summary: { candidate: 'one', model, production: side, answer: side, ...more },
    });
  };
  add('small', 10);
  add('small', 500, { failure: 'empty' });
  add('small', 0, { failure: 'refused', cause: '400 unsupported_value' });
  add('large', 100);
  const figures = { cost: 10, characters: 10, latencyMs: { p95: 10 } };
  matches(t, comparison.result(), [
    { model: 'small', pairs: 3, failedCost: 500, answers: figures, production: figures },
    { model: 'large', pairs: 1, answers: { cost: 100 } },
  ]);
  matches(
    t,
    comparisonText(comparison.result()),
    containing('one failed: empty 1, refused 1; cost $0.000500; last cause: 400 unsupported_value'),
  );
});

t.test('a rejection keeps its reason, and Retry-After pauses the candidate', async (t) => {
  const error = {
    message: `No temperature for ${KEY}.`,
    code: 'unsupported_value',
    param: 'temperature',
  };
  const provider = await openProvider(t, {
    small: (response) =>
      void response.writeHead(429, { 'retry-after': '30' }).end(JSON.stringify({ error })),
  });
  let skippedMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + skippedMs };
  const { worker, settled, idle } = openWorker(t, [candidateOf(provider, 'small')], { clock });
  await worker.take(jobOf('first'));
  await idle();
  const { cause, plain } = pairIn(settled[0]!);
  t.strictSame(
    [cause, JSON.parse(plain).answer.error],
    ['429 unsupported_value temperature', 'No temperature for [key].'],
  );
  matches(t, await worker.take(jobOf('early')), [{ reason: 'rate_limited' }]);
  skippedMs = 30_000;
  matches(t, await worker.take(jobOf('later')), [{ pair: String }]);
  const after = (headers: Record<string, string>) => retryAfterMs(new Headers(headers), 0);
  t.strictSame(
    [
      after({ 'retry-after': new Date(5_000).toUTCString() }),
      after({ 'retry-after-ms': '250' }),
      after({ 'retry-after': '999999' }),
      after({}),
    ],
    [5_000, 250, 3_600_000, undefined],
  );
});

t.test('reasoning over the cap is charged, then reserved; cached input costs less', async (t) => {
  const usage = { prompt_tokens: 10, completion_tokens: 100, total_tokens: 1_010 };
  const body = JSON.stringify({ choices: [{ message: { content: 'Hi' } }], usage });
  const provider = await openProvider(t, { small: sending(200, 'application/json', body) });
  const prices = new Map([['large', { input: 1, output: 10, cacheRead: 0.1 }]]);
  const { worker, settled, idle } = openWorker(t, [candidateOf(provider, 'small')], { prices });
  const cached = {
    prompt_tokens: 20_000,
    completion_tokens: 10,
    prompt_tokens_details: { cached_tokens: 19_000 },
  };
  await worker.take({
    ...jobOf('first', { model: 'large' }),
    production: { response: 'Hi', latencyMs: 1, usage: cached },
  });
  await idle();
  matches(t, pairIn(settled[0]!), { answer: { cost: 2_010 }, production: { cost: 3_000 } });
  const [second] = await worker.take(jobOf('second'));
  t.ok((second?.reserved ?? 0) >= 2_010, `reserved ${second?.reserved}`);
});

t.test('an Azure deployment gets its query and its key header', async (t) => {
  let key: unknown;
  const provider = await openProvider(t, {
    small: (response, body) => {
      key = response.req.headers['api-key'];
      return completing('Hi', [1, 1])(response, body);
    },
  });
  const azure = { url: `${provider.url}/?api-version=1`, keyHeader: 'api-key' };
  const { worker, idle } = openWorker(t, [candidateOf(provider, 'small', azure)]);
  await worker.take(jobOf('job'));
  await idle();
  t.strictSame(
    [provider.calls[0]?.path, provider.calls[0]?.authorization, key],
    ['/v1/chat/completions?api-version=1', undefined, KEY],
  );
});

t.test('a rotated provider key applies to the next call', async (t) => {
  const keyFile = `${t.testdir({ key: 'sk-new\n' })}/key`;
  const provider = await openProvider(t, { small: completing('Hi', [1, 1]) });
  const { worker, idle } = openWorker(t, [candidateOf(provider, 'small', { keyFile })]);
  for (const id of ['rotated', 'file emptied']) {
    await worker.take(jobOf(id));
    await idle();
    t.equal(provider.calls.at(-1)?.authorization, 'Bearer sk-new', id);
    writeFileSync(keyFile, '');
  }
});

t.test('queued bytes are bounded, and every accepted job is settled', async (t) => {
  const provider = await openProvider(t, { small: silent });
  const candidates = [candidateOf(provider, 'small', { timeoutMs: 50 })];
  const { worker, settled, idle } = openWorker(t, candidates, { queuedBytesMax: 70_000 });
  const job = (id: string, size: number) =>
    jobOf(id, { messages: [{ role: 'user', content: 'x'.repeat(size) }] });
  const results = await Promise.allSettled([...'abcde'].map((id) => worker.take(job(id, 10_000))));
  t.strictSame(
    results.map(({ status }) => status === 'fulfilled'),
    [true, true, true, false, false],
  );
  await idle();
  matches(
    t,
    await worker.take(job('alone', 100_000)),
    [{ pair: String }],
    'an idle worker takes any job',
  );
  await idle();
  t.equal(settled.length, 4);
});
