/** Tool updates, stored history and the size of fallbacks, without a server. */
import t from 'tap';
import { meteredOutput } from '#apps/gateway/models/cost/charge.js';
import { firstHold, STEP_TOKENS } from '#apps/gateway/models/cost/spending.js';
import { throwsWith } from '#test/fixtures/match.js';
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
