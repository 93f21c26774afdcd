/** Token usage is read as each provider reports it, and missing usage is never read as zero. */
import * as fc from 'fast-check';
import t from 'tap';
import { type Dialect, readUsage, readUsageObject, UsageReader } from '#pricing/usage.js';
import { matches } from '../fixtures/match.js';

const none = { input: 0, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 0 };
const chat = (usage: unknown) => readUsage('openai', { choices: [{ message: {} }], usage });
const chunk = (usage: unknown, finish: string | null = null) => ({
  choices: [{ delta: {}, finish_reason: finish }],
  usage,
});

function streamed(dialect: Dialect, ...events: unknown[]): UsageReader {
  const reader = new UsageReader(dialect);
  for (const event of events) reader.take(event);
  return reader;
}

t.test('LiteLLM’s chat completions report Anthropic’s cache writes', async (t) => {
  const details = {
    cached_tokens: 60,
    cache_creation_tokens: 30,
    cache_creation_token_details: { ephemeral_5m_input_tokens: 25, ephemeral_1h_input_tokens: 5 },
  };
  const usage = chat({ prompt_tokens: 100, completion_tokens: 5, prompt_tokens_details: details });
  t.strictSame(usage, { input: 10, cacheRead: 60, cacheWrite: 25, cacheWrite1h: 5, output: 5 });
});

t.test('OpenAI counts cached tokens in the input, and Anthropic separately', async (t) => {
  const expected = { ...none, input: 10, cacheRead: 80, cacheWrite: 10, output: 5 };
  const details = { cached_tokens: 80, cache_write_tokens: 10 };
  t.strictSame(
    chat({ prompt_tokens: 100, completion_tokens: 5, prompt_tokens_details: details }),
    expected,
  );
  t.strictSame(
    readUsageObject({ input_tokens: 100, output_tokens: 5, input_tokens_details: details }),
    expected,
  );
  const anthropic = {
    input_tokens: 10,
    cache_read_input_tokens: 80,
    cache_creation_input_tokens: 10,
    output_tokens: 5,
  };
  t.strictSame(readUsage('anthropic', { type: 'message', usage: anthropic }), expected);
  t.strictSame(readUsageObject(anthropic), expected);
  t.strictSame(
    chat({ prompt_tokens: 50, completion_tokens: 5, prompt_cache_hit_tokens: 80 }),
    { ...none, cacheRead: 50, output: 5 },
    'the cached part never exceeds the input',
  );
});

t.test('reasoning tokens count exactly once, wherever they are reported', async (t) => {
  const completion_tokens_details = { reasoning_tokens: 900 };
  for (const usage of [
    { completion_tokens: 950, total_tokens: 970, completion_tokens_details },
    { completion_tokens: 50, total_tokens: 970, completion_tokens_details },
    { completion_tokens: 50, total_tokens: 970 },
    { completion_tokens: 50, completion_tokens_details },
    { total_tokens: 970 },
  ]) {
    t.equal(chat({ prompt_tokens: 20, ...usage })?.output, 950, JSON.stringify(usage));
  }
  t.strictSame(
    readUsage('openai', { usage: { prompt_tokens: 8, total_tokens: 8 } }),
    { ...none, input: 8 },
    'embeddings',
  );
});

t.test('zeros, nulls and invalid counts mean that usage is missing', async (t) => {
  for (const usage of [
    null,
    [],
    { prompt_tokens: 0, completion_tokens: 0, total_tokens: 0 },
    { prompt_tokens: 20 },
    { prompt_tokens: 20, completion_tokens: -1 },
    { prompt_tokens: '20', completion_tokens: 1 },
    { prompt_tokens: 1e12, completion_tokens: 1 },
  ]) {
    t.equal(chat(usage), undefined, JSON.stringify(usage));
  }
  t.equal(readUsage('anthropic', { usage: { input_tokens: 0, output_tokens: 0 } }), undefined);
  await fc.assert(
    fc.property(
      fc.jsonValue(),
      fc.constantFrom<Dialect>('openai', 'anthropic'),
      (value, dialect) => {
        const reader = streamed(dialect, value, { usage: value, choices: value, output: value });
        return reader.usage === undefined && !reader.isFinal;
      },
    ),
  );
});

t.test('running counts in a streamed chat are final only after the last choice', async (t) => {
  const running = chunk({ prompt_tokens: 20, completion_tokens: 1 });
  matches(t, streamed('openai', running), { isFinal: false, usage: { output: 1 } });
  const last = { choices: [], usage: { prompt_tokens: 20, completion_tokens: 9 } };
  const zeros = chunk({ prompt_tokens: 0, completion_tokens: 0 });
  const reader = streamed('openai', running, chunk(null, 'stop'), last, zeros);
  t.strictSame([reader.isFinal, reader.usage], [true, { ...none, input: 20, output: 9 }]);
});

t.test('a streamed Responses call reports usage, tier and tool calls at the end', async (t) => {
  const output = ['web_search_call', 'function_call', 'web_search_call'].map((type) => ({ type }));
  const response = { service_tier: 'flex', output, usage: { input_tokens: 7, output_tokens: 3 } };
  t.equal(streamed('openai', { type: 'response.created', response }).usage, undefined);
  const reader = streamed('openai', { type: 'response.incomplete', response });
  t.ok(reader.isFinal);
  t.strictSame(reader.usage, {
    ...none,
    input: 7,
    output: 3,
    tier: 'flex',
    tools: { web_search: 2 },
  });
});

t.test('Anthropic cache counts may repeat, arrive late or exceed their breakdown', async (t) => {
  const cache_creation = { ephemeral_5m_input_tokens: 10, ephemeral_1h_input_tokens: 30 };
  const first = { input_tokens: 5, cache_creation_input_tokens: 40, output_tokens: 1 };
  const start = { type: 'message_start', message: { usage: { ...first, cache_creation } } };
  const after = (usage: object) =>
    streamed('anthropic', start, { type: 'message_delta', usage: { ...usage, output_tokens: 9 } });
  const expected = { ...none, input: 5, cacheWrite: 10, cacheWrite1h: 30, output: 9 };
  t.notOk(streamed('anthropic', start).isFinal);
  t.ok(after({}).isFinal);
  t.strictSame(after(first).usage, expected);
  t.strictSame(after({ input_tokens: 0, cache_creation_input_tokens: null }).usage, expected);
  t.strictSame(after({ cache_read_input_tokens: 70 }).usage, { ...expected, cacheRead: 70 });
  t.strictSame(after({ cache_creation_input_tokens: 100 }).usage, { ...expected, cacheWrite: 70 });
  const extras = {
    speed: 'fast',
    server_tool_use: { web_search_requests: 2, web_fetch_requests: 0 },
    iterations: [
      { type: 'compaction', input_tokens: 1000, output_tokens: 100 },
      { type: 'message', ...first },
    ],
  };
  matches(t, after(extras).usage, {
    ...expected,
    input: 1005,
    output: 109,
    tier: 'fast',
    tools: { web_search: 2 },
  });
});

t.test('an empty finish_reason does not make running counts final', async (t) => {
  const reader = new UsageReader('openai');
  const usage = { prompt_tokens: 5, completion_tokens: 0 };
  reader.take({ choices: [{ delta: {}, finish_reason: '' }], usage });
  t.notOk(reader.isFinal);
});
