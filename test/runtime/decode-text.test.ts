/** Text files decode to what their author saw, or are rejected with a line number. */
import t from 'tap';
import { decodeText, TextError } from '#runtime/text/decode-text.js';
import { throwsWith } from '../fixtures/match.js';

const TEXT = 'für\nalle ✓\n\n// end\n';

t.test('text decodes identically regardless of how it was saved', async (t) => {
  const utf16 = Buffer.from(`\uFEFF${TEXT}`, 'utf16le');
  const saved: Readonly<Record<string, Buffer>> = {
    'as it is': Buffer.from(TEXT),
    'with a byte-order mark': Buffer.from(`\uFEFF${TEXT}`),
    'on Windows': Buffer.from(TEXT.replaceAll('\n', '\r\n')),
    'with carriage returns alone': Buffer.from(TEXT.replaceAll('\n', '\r')),
    'with a stray carriage return': Buffer.from(TEXT.replace('\n', '\r')),
    'as UTF-16': utf16,
    'as big-endian UTF-16': Buffer.from(utf16).swap16(),
    'appended to another': Buffer.from(TEXT.replace('alle', '\uFEFFalle')),
  };
  for (const [how, bytes] of Object.entries(saved)) t.equal(decodeText(bytes), TEXT, how);
});

t.test('ambiguous text is rejected with its line number', async (t) => {
  const secret = 'hunter2';
  const invalid: ReadonlyArray<readonly [Buffer, string]> = [
    [Buffer.from(`a\r\n${secret}\rMüller`, 'latin1'), 'line 3 is not valid UTF-8'],
    [Buffer.from(secret, 'utf16le'), 'line 1 is not valid UTF-8'],
    [Buffer.from(`\uFEFF${secret}`, 'utf16le').subarray(0, -1), 'line 1 is not valid UTF-8'],
    [Buffer.from(`a\n\uFFFD${secret}`), 'line 2 is not valid UTF-8'],
    ...['\v', '\f', '\u0085', '\u2028', '\u2029', '\u001a', '\u200B', '\u202E'].map((end) => {
      const code = end.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0');
      const expectedMessage = `line 2 has the invisible character U+${code}: remove it`;
      return [Buffer.from(`\n// a${end}${secret}`), expectedMessage] as const;
    }),
  ];
  for (const [bytes, message] of invalid) {
    t.throws(() => decodeText(bytes), TextError);
    throwsWith(t, () => decodeText(bytes), {
      message: new RegExp(`^${message.replace('+', '\\+')}`),
    });
    throwsWith(t, () => decodeText(bytes), { message: /^(?!.*hunter2)/ });
  }
});
