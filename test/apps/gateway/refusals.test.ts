/** Anthropic's `fallbacks` and refusals: what is forwarded, held and charged, without a server. */
import t from 'tap';
import { finalCharge, maximumCharge } from '#apps/gateway/models/cost/charge.js';
import type { ModelRequest } from '#apps/gateway/models/request/model-request.js';
import { ResponseReader } from '#apps/gateway/models/response/response-reader.js';
import { event } from '#test/fixtures/gateway/replies.js';
import { matches, throwsWith } from '#test/fixtures/match.js';
import { MODEL, prepared } from './fixtures/prepared.js';

/** Input costs 2 per token with `claude`, and 20 with any other model; output 10 and 100. */
const requestWith = (fields: object, model: object = {}): ModelRequest =>
  prepared('messages', { max_tokens: 100, ...fields }, { name: 'claude', ...model });
const REQUEST = requestWith({ fallbacks: [{ model: 'other' }] });

const counts = (input: number, output: number) => ({ input_tokens: input, output_tokens: output });
const declined = (output: number) => ({ type: 'message', model: 'claude', ...counts(500, output) });
const ANSWERED = { type: 'fallback_message', model: 'other', ...counts(400, 10) };
const ANSWER_COST = 400 * 20 + 10 * 100;
const refusal = (category: unknown) => ({ stop_reason: 'refusal', stop_details: { category } });
const handover = (category: unknown) => ({
  type: 'fallback',
  from: { model: 'claude' },
  to: { model: 'other' },
  trigger: { type: 'refusal', category },
});

function chargeOf(response: object | { type: string }[], request = REQUEST) {
  const reader = new ResponseReader(request.endpoint, false);
  if (Array.isArray(response)) reader.takeEvents(response.map(event).join(''));
  else reader.takeBody(JSON.stringify(response));
  const { usage, isFinal } = reader.usage;
  const progress = { usage, isFinal, generatedBytes: reader.generatedBytes, elapsedMs: 0 };
  return finalCharge(request, progress, { isMetered: true, cachedShare: 0 });
}

t.test('named fallbacks are checked and held, and `default` is removed', async (t) => {
  t.strictSame(REQUEST.otherModels, ['other']);
  t.strictSame(JSON.parse(REQUEST.body.toString()).fallbacks, [{ model: 'other' }]);
  const input = REQUEST.bounds.inputTokens;
  t.equal(maximumCharge(REQUEST).microusd, input * (4 + 40) + 100 * (10 + 100));
  for (const text of [
    '{"fallbacks":"default","max_tokens":1}',
    '{"max_tokens":1,"fallbacks":[]}',
  ]) {
    t.equal(prepared('messages', text).body.toString(), '{"max_tokens":1}');
  }
  for (const fallbacks of [
    'other',
    ['other'],
    [{ model: 1 }],
    [{ model: 'other', Model: 'third' }],
    [{ model: 'other', max_tokens: '9' }],
    Array(4).fill({ model: 'other' }),
  ]) {
    throwsWith(t, () => requestWith({ fallbacks }), { code: 'request_invalid' });
  }
});

t.test('a provider receives only the fallbacks that it serves', async (t) => {
  for (const other of [{ name: 'second' }, { cloud: { type: 'bedrock', region: 'us-east-1' } }]) {
    const provider = { ...MODEL.provider, ...other };
    const request = requestWith({ fallbacks: [{ model: 'other' }] }, { provider });
    t.equal(request.body.toString(), '{"max_tokens":100}');
    t.strictSame(request.otherModels, ['other']);
  }
});

t.test('a refusal is free unless its category is billed or it has output', async (t) => {
  for (const [category, output, microusd, isPriceEstimated] of [
    ['cyber', 0, 0, undefined],
    [null, 0, 0, undefined],
    ['bio', 0, 1_000, undefined],
    ['cyber', 3, 1_030, undefined],
    ['unheard_of', 0, 1_000, true],
  ] as const) {
    const body = { ...refusal(category), usage: counts(500, output) };
    const events = [
      { type: 'message_start', message: { usage: counts(500, 1) } },
      { type: 'message_delta', delta: refusal(category), usage: { output_tokens: output } },
    ];
    for (const charge of [chargeOf(body), chargeOf(events)]) {
      matches(t, charge, { microusd, tokens: 500 + output, requests: 1, isEstimated: false });
      t.equal(charge.isPriceEstimated, isPriceEstimated);
    }
  }
});

t.test('each attempt costs its own model’s price', async (t) => {
  for (const [category, output, first] of [
    ['cyber', 0, 0],
    ['bio', 0, 1_000],
    ['cyber', 5, 1_050],
  ] as const) {
    const usage = { ...counts(400, 10), iterations: [declined(output), ANSWERED] };
    const events = [
      { type: 'message_start', message: { usage: counts(500, 0) } },
      { type: 'content_block_start', content_block: handover(category) },
      { type: 'message_delta', delta: { stop_reason: 'end_turn' }, usage },
    ];
    for (const charge of [chargeOf({ content: [handover(category)], usage }), chargeOf(events)]) {
      matches(t, charge, { microusd: first + ANSWER_COST, inputTokens: 900 });
      t.notOk(charge.isPriceEstimated);
    }
    t.equal(chargeOf(events.slice(0, 2)).microusd, 500 * 20, 'also if it is cut off');
  }
  const sticky = { usage: { ...counts(400, 10), iterations: [ANSWERED] } };
  t.equal(chargeOf(sticky).microusd, ANSWER_COST, 'the provider went straight to the fallback');
  matches(t, chargeOf(sticky, requestWith({})), { microusd: 900, isPriceEstimated: true });
});
