import t from 'tap';
import { CleanTexts } from '#apps/gateway/findings/clean-texts.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { gitHubToken } from '../../fixtures/generated-secrets.js';

const FILLER = 'An ordinary line.\n'.repeat(100);

t.test('a secret is found in every call, also in a text that differs only by it', async (t) => {
  const locate = new CleanTexts().locator();
  const token = gitHubToken('one');
  const texts = ['x'.repeat(token.length), token, token].map((word) => FILLER + word);
  t.strictSame(
    texts.map((text) => locate(text).length),
    [0, 1, 1],
  );
});

t.test('a clean text is scanned again for a new format', async (t) => {
  const texts = new CleanTexts();
  const text = `${FILLER}acme.90817263540918273`;
  const formats: OwnFormat[] = [
    { name: 'Acme', prefix: 'acme.', alphabet: 'digits', minLength: 16, maxLength: 20 },
  ];
  t.strictSame([texts.locator()(text).length, texts.locator(formats)(text).length], [0, 1]);
});
