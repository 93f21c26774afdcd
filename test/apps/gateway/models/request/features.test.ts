/** Tool updates, stored history and the size of fallbacks, without a server. */
import t from 'tap';
import { finalCharge, meteredOutput } from '#apps/gateway/models/cost/charge.js';
import { firstHold, STEP_TOKENS } from '#apps/gateway/models/cost/spending.js';
import { Price } from '#pricing/price.js';
import { readUsage } from '#pricing/usage.js';
import { matches, throwsWith } from '#test/fixtures/match.js';
import { MODEL, prepared } from '../../fixtures/prepared.js';

const update = (tools: object) =>
  prepared('responses', { input: [{ type: 'configuration_update', tools }] });
const at = (settings: object) => ({ provider: { ...MODEL.provider, ...settings } });

t.test('a tool update can change the caller’s own tools, but add no hosted one', async (t) => {
  const own = { type: 'function', name: 'find' };
  const hosted = { type: 'mcp' };
  for (const tools of [
    { add: [{ definition: own }, { reference: { type: 'tool_search' } }], remove: [hosted] },
    { replace: [{ reference: own }, { definition: { type: 'video_read', execution: 'client' } }] },
  ]) {
    t.equal(update(tools).providerTools.size, 0);
  }
  for (const [tools, name] of [
    [{ add: [{ definition: hosted }] }, 'mcp'],
    [{ add: [hosted] }, 'mcp'],
    [{ replace: [{ reference: hosted }] }, 'mcp'],
    [{ add: [{ definition: { type: 'namespace', tools: [hosted] } }] }, 'mcp'],
    [{ add: [{ definition: { type: 'video_read', execution: 'server' } }] }, 'video_read'],
    [{ add: [{ preset: 'all' }] }, 'preset'],
    [{ enable: ['mcp'] }, 'enable'],
  ] as const) {
    throwsWith(t, () => update(tools), { code: 'provider_tool_denied', feature: { name } });
  }
});

t.test('`dropFields` never loses earlier messages', async (t) => {
  const model = at({ dropFields: ['thread', 'previous_response_id'] });
  t.equal(prepared('messages', { thread: { type: 'create' } }, model).body.toString(), '{}');
  throwsWith(t, () => prepared('messages', { thread: { type: 'continue' } }, model), {
    code: 'thread_not_found',
  });
  throwsWith(t, () => prepared('responses', { previous_response_id: 'a' }, model), {
    code: 'request_invalid',
  });
});

t.test('Vertex receives `thread` and `fallbacks` only with `keep`', async (t) => {
  const body = { thread: { type: 'create' }, fallbacks: [{ model: 'other' }] };
  for (const keep of [[], ['thread'], ['fallbacks']]) {
    const request = prepared('messages', body, at({ cloud: { type: 'vertex' }, keep }));
    t.strictSame(Object.keys(JSON.parse(request.body.toString())), keep);
  }
});

t.test('a stream is held and metered for its largest attempt', async (t) => {
  const fallbacks = [{ model: 'other', max_tokens: 64_000 }];
  const request = prepared('messages', { stream: true, max_tokens: 10, fallbacks });
  const progress = { usage: undefined, isFinal: false, generatedBytes: 1e6, elapsedMs: 0 };
  t.equal(meteredOutput(request, progress), 64_000);
  const { held } = firstHold(request, undefined, { holds: 'metered', likelyHolds: undefined });
  t.equal(held.microusd, request.likelyInputTokens * 20 + STEP_TOKENS * 100);
});

t.test('hosted subagents need `multi_agent` in providerTools', async (t) => {
  for (const setting of [{ enabled: true }, { enabled: 'false' }, {}, true]) {
    const body = { multi_agent: setting };
    throwsWith(t, () => prepared('responses', body), {
      code: 'provider_tool_denied',
      feature: { kind: 'tool', name: 'multi_agent' },
    });
    const allowed = prepared('responses', body, { providerTools: ['multi_agent'] });
    t.equal(allowed.bounds.inputTokens, MODEL.maxInputTokens);
  }
  for (const body of [{ multi_agent: { enabled: false } }, { multi_agent: null }, { novel: 1 }]) {
    t.equal(prepared('responses', body).body.toString(), JSON.stringify(body));
  }
});

t.test('searches and images are charged by `tool_usage` where it is reported', async (t) => {
  const chargeOf = (tool: object, item: string, toolUsage?: object, fees: object = {}) => {
    const price = new Price({ input: 1, output: 1, tools: { web_search: 10, ...fees } }, 'openai');
    const providerTools = ['web_search', 'image_generation'];
    const request = prepared('responses', { tools: [tool] }, { price, providerTools });
    const usage = readUsage('openai', {
      output: [{ type: item }, { type: item }],
      usage: { input_tokens: 1, output_tokens: 1 },
      tool_usage: toolUsage,
    });
    const progress = { usage, isFinal: true, generatedBytes: 0, elapsedMs: 0 };
    return finalCharge(request, progress, { isMetered: true, cachedShare: 0 });
  };
  const search = (toolUsage?: object) =>
    chargeOf({ type: 'web_search' }, 'web_search_call', toolUsage).toolMicrousd;
  t.equal(search({ web_search: { num_requests: 6 } }), 60_000);
  t.equal(search({ web_search: { num_requests: 0 } }), 0);
  t.equal(search({ web_search: { num_requests: -1 } }), 20_000);
  t.equal(search(), 20_000);

  const tokens = { image_gen: { input_tokens: 100, output_tokens: 4_000 } };
  const image = (model?: string, fees?: object) =>
    chargeOf({ type: 'image_generation', model }, 'image_generation_call', tokens, fees);
  matches(t, image(), { microusd: 161_002, toolMicrousd: 161_000, isPriceEstimated: true });
  t.equal(image('painter').toolMicrousd, 100 * 20 + 4_000 * 100, 'the named model’s prices');
  t.equal(image('listed').toolMicrousd, 161_000, 'the catalog has only prices for text');
  t.equal(image(undefined, { image_generation: 50 }).toolMicrousd, 100_000, 'a fee per image');
});
