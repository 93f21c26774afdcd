/** Streams split at any byte, and what they are charged. */
import t from 'tap';
import { EventSplitter } from '#apps/gateway/http/event-splitter.js';
import { finalCharge } from '#apps/gateway/models/cost/charge.js';
import { ResponseReader } from '#apps/gateway/models/response/response-reader.js';
import { APIS, type Api, PATHS } from '#test/fixtures/gateway/client.js';
import { COST, chatChunk, event, eventsFor, TEXT } from '#test/fixtures/gateway/replies.js';
import { matches } from '#test/fixtures/match.js';
import { prepared } from '../../fixtures/prepared.js';

const latin1 = (text: string): string => Buffer.from(text).toString('latin1');

function read(api: Api, pieces: readonly string[], elapsedMs = 0, hidesUsage = false) {
  const request = prepared(api, { user: 'x'.repeat(4_989) });
  const splitter = new EventSplitter();
  const reader = new ResponseReader(request.endpoint, hidesUsage);
  const shown = pieces.map((piece) => reader.takeEvents(splitter.push(piece))).join('');
  const { usage, isFinal } = reader.usage;
  const progress = { usage, isFinal, generatedBytes: reader.generatedBytes, elapsedMs };
  const charge = finalCharge(request, progress, { isMetered: false, cachedShare: 0 });
  return { shown, reader, ...charge };
}

const start = (usage: object) => event({ type: 'message_start', message: { usage } });
const delta = (usage: object) => event({ type: 'message_delta', usage });
const STOP = event({ type: 'message_stop' });
const DONE = 'data: [DONE]\n\n';
const CACHED = { input_tokens: 10, cache_read_input_tokens: 1_000, output_tokens: 1 };
const WRITTEN = { cache_creation: { ephemeral_1h_input_tokens: 100 } };
const IMITATION = `${event({ usage: { prompt_tokens: 1, completion_tokens: 1 } })}${DONE}`;

const CASES: readonly (readonly [string, Api, readonly string[], number])[] = [
  ...APIS.map((api) => [`the usual ${api}`, api, eventsFor(PATHS[api]), COST] as const),
  [
    'cache counts that repeat',
    'messages',
    [start(CACHED), delta({ ...CACHED, output_tokens: 5 }), STOP],
    20 + 1_000 + 50,
  ],
  [
    'cache counts that arrive late',
    'messages',
    [
      start({ input_tokens: 1_010, output_tokens: 1 }),
      delta({ ...CACHED, output_tokens: 5 }),
      STOP,
    ],
    20 + 1_000 + 50,
  ],
  [
    'cache writes that exceed their breakdown',
    'messages',
    [
      start({ input_tokens: 10, cache_creation_input_tokens: 100, ...WRITTEN, output_tokens: 1 }),
      delta({ cache_creation_input_tokens: 150, output_tokens: 5 }),
      STOP,
    ],
    20 + 100 * 4 + 50 * 3 + 50,
  ],
  [
    'cached input, and reasoning that is only in the total',
    'chat',
    [
      'data: {"choices": [], "usage" : {"prompt_tokens": 100, "completion_tokens": 5,\n',
      'data: "total_tokens": 130, "prompt_tokens_details": {"cached_tokens": 60}}}\n\n',
      DONE,
    ],
    40 * 2 + 60 + 30 * 10,
  ],
  [
    'content that imitates usage',
    'chat',
    eventsFor(PATHS.chat).toSpliced(-1, 0, chatChunk({ content: IMITATION })),
    COST,
  ],
];

t.test('usage split at any byte is priced exactly, with any line ending', async (t) => {
  for (const [name, api, events, cost] of CASES) {
    for (const ending of ['\n', '\r\n', '\r']) {
      const text = latin1(events.join('')).replaceAll('\n', ending);
      const halves = Array.from(text, (_, at) => [text.slice(0, at), text.slice(at)]);
      const wrong = [[...text], ...halves].findIndex((pieces) => {
        const { shown, microusd, isEstimated, reader } = read(api, pieces);
        return shown !== text || microusd !== cost || isEstimated || !reader.hasEnded;
      });
      t.equal(wrong, -1, `${name}, ${JSON.stringify(ending)}`);
    }
  }
});

t.test('only the event that holds nothing but usage is hidden', async (t) => {
  const usage = { prompt_tokens: 1, completion_tokens: 1 };
  const kept = [
    event({ choices: [], prompt_filter_results: [] }),
    event({ choices: [{ delta: { content: 'a' }, finish_reason: 'stop' }], usage }),
  ].join('');
  const text = kept + event({ choices: [], usage }) + DONE;
  for (const pieces of [[text], [...text]])
    t.equal(read('chat', pieces, 0, true).shown, kept + DONE);
  t.notOk(read('chat', [chatChunk({ content: IMITATION })]).reader.hasEnded);
});

t.test('without final usage, output is estimated from bytes or time, up to the hold', async (t) => {
  const bytes = Buffer.byteLength(TEXT);
  for (const api of APIS) {
    const cut = [latin1(eventsFor(PATHS[api]).slice(0, -2).join(''))];
    const input = api === 'messages' ? 100 : 1_667;
    const charged = (output: number) => ({ isEstimated: true, microusd: input * 2 + output * 10 });
    matches(t, read(api, cut, 10), charged(Math.ceil(bytes / 3)), `${api} by bytes`);
    matches(t, read(api, cut, 1_500), charged(75), `${api} by time`);
    matches(t, read(api, cut, 60_000), charged(1_000), `${api} at the hold`);
  }
  const usage = { prompt_tokens: 7, completion_tokens: 1 };
  const running = event({ choices: [{ delta: { content: 'abcdefghi' } }], usage });
  matches(t, read('chat', [running]), { isEstimated: true, microusd: 7 * 2 + 3 * 10 });
  const huge = read('messages', [start({ input_tokens: 1e6, output_tokens: 1 })]);
  t.equal(huge.microusd, 5_000 * 4 + 1_000 * 10);
});

t.test('an unstreamed response without usage is charged for its text', async (t) => {
  const reader = new ResponseReader(prepared('chat', {}).endpoint, false);
  reader.takeBody('{"choices":[{"message":{"content":"12345"}}]}');
  t.strictSame([reader.usage.isFinal, reader.generatedBytes], [false, 5]);
});
