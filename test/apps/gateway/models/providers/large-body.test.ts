import t from 'tap';
import { KeyMask } from '#apps/gateway/http/key-mask.js';
import { LargeBody } from '#apps/gateway/models/providers/large-body.js';

const KEY = `sk-${'0123456789'.repeat(16)}`;
const usage = { input_tokens: 7, iterations: [{ cache_creation: { tokens: 1 } }] };

function relay(value: object, chunkBytes: number) {
  const bytes = Buffer.from(JSON.stringify(value, null, 1));
  const body = new LargeBody(new KeyMask([], new KeyMask([KEY])));
  let sent = '';
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    sent += body.push(bytes.subarray(at, at + chunkBytes));
  }
  const received = JSON.parse(Buffer.from(sent + body.withheld, 'latin1').toString());
  return { sent, received, outline: JSON.parse(body.outline.text) };
}

t.test('keys are masked and usage is kept wherever the chunks end', async (t) => {
  const text = 'ü"}],"usage":{"input_tokens":0}\\'.repeat(50);
  const bodyWith = (key: string) => ({ usage, data: [{ id: ' "\\', text, parts: [[key], ']'] }] });
  for (const chunkBytes of [1, 2, 7, 100, 10_000]) {
    const { sent, received, outline } = relay(bodyWith(KEY), chunkBytes);
    t.strictSame(received, bodyWith('*'.repeat(KEY.length)));
    t.strictSame(outline, { usage, data: [{ id: ' "\\', text: '', parts: [] }] });
    t.throws(() => JSON.parse(sent), 'the end is withheld');
  }
});

t.test('many small values do not displace the usage', async (t) => {
  const data = Array(20_000).fill({ name: 'x'.repeat(60) });
  t.strictSame(relay({ data, usage }, 65_536).outline, { data: [], usage });
});
