import t from 'tap';
import { readAmount } from '#runtime/text/amount.js';
import { matches } from '../fixtures/match.js';

t.test('dollars are read exactly, with or without a sign', async (t) => {
  const expected = {
    '750.50': 750_500_000,
    $2000: 2_000_000_000,
    '2,000': 2_000_000_000,
    '1,234.567': 1_234_567_000,
    '0.125': 125_000,
    '1.2340': 1_234_000,
    '-2.5': -2_500_000,
    '-$2.5': -2_500_000,
  };
  for (const [text, value] of Object.entries(expected)) {
    t.strictSame(readAmount(text, true), { value }, text);
  }
});

t.test('text with a second reading is rejected, and each advised spelling is read', async (t) => {
  for (const text of ['750,50', '1.000,50', '1.000.000', '1 000', '1e3', '12,34,567', '', '5k']) {
    matches(t, readAmount(text, true), { error: /^Write dollars/ }, text);
  }
  const advised = { '2.000': '2000 or 2.00', '-1.234': '-1234 or -1.2340' };
  for (const [text, advice] of Object.entries(advised)) {
    t.strictSame(readAmount(text, true), { error: `This is ambiguous: write ${advice}.` });
    for (const one of advice.split(' or ')) t.ok('value' in readAmount(one, true), one);
  }
  matches(t, readAmount('0,125', true), { error: /write 0\.125/ });
});

t.test('a count is a whole number', async (t) => {
  t.strictSame(readAmount('1,500,000', false), { value: 1_500_000 });
  for (const text of ['2.000', '1,50', '$5', '0,125'])
    t.ok('error' in readAmount(text, false), text);
});
