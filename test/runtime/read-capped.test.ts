import { PassThrough, Readable } from 'node:stream';
import t from 'tap';
import { readCapped } from '#runtime/read-capped.js';
import { rejectsWith } from '../fixtures/match.js';

const read = (stream: Readable) => readCapped(stream, 4, () => new Error('too large'));

t.test('it reads up to the limit, in bytes, and destroys a longer stream', async (t) => {
  t.equal(String(await read(Readable.from(['é', Buffer.from('ab')]))), 'éab');
  const endless = new PassThrough();
  endless.write('ééa');
  await rejectsWith(t, read(endless), { message: 'too large' });
  t.ok(endless.destroyed);
});

t.test('it rejects a stream that does not reach its end', async (t) => {
  for (const error of [undefined, new Error('reset')]) {
    const stream = new PassThrough();
    const expected = { message: error?.message ?? 'the input ended early' };
    const reading = read(stream);
    stream.write('a');
    stream.destroy(error);
    await rejectsWith(t, reading, expected);
    await rejectsWith(t, read(stream), expected, 'also if it was destroyed before');
  }
});
