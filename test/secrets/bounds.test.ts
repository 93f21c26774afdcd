/** The recognizer's work is bounded by the size of the text. The tests count, and time nothing. */
import t from 'tap';
import { locateCredentials } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { ValueReader } from '#secrets/written-values.js';
import { randomText } from '../fixtures/generated-secrets.js';

t.test('values within each other are read only a few times over', async (t) => {
  const text = `${'key=1'.repeat(800)} `.repeat(50);
  const values = new ValueReader(text);
  let length = 0;
  for (let at = 'key='.length; at < text.length; at += 'key=1'.length) {
    length += values.read(at)?.value.length ?? 0;
  }
  t.ok(length > text.length && length < 5 * text.length, `${length / text.length} times`);
});

t.test('a secret is found right after text that has used up the rereading', async (t) => {
  const secret = `7${randomText('after', 31)}`;
  for (const count of [700, 2_000, 20_000]) {
    const text = `${'key=1'.repeat(count)}\ntoken: ${secret}`;
    t.equal(locateCredentials(text).at(-1)?.value, secret, `after ${count} names`);
  }
});

t.test('twenty nested formats yield each character at most once', async (t) => {
  const formats = Array.from({ length: 20 }, (_, index): OwnFormat => {
    const prefix = 'a/'.repeat(index + 2);
    return { name: `format ${index}`, prefix, alphabet: 'base64', minLength: 16, maxLength: 1_024 };
  });
  const text = 'a/'.repeat(50_000);
  const length = locateCredentials(text, formats).reduce((sum, one) => sum + one.value.length, 0);
  t.ok(length > 0.99 * text.length && length <= text.length, `${length} characters`);
});

t.test('of the formats that match at one place, the longest applies', async (t) => {
  const rest = randomText('nested', 40);
  const formats: OwnFormat[] = [
    { name: 'short', prefix: 'acme_live_', alphabet: 'alphanumeric', minLength: 16, maxLength: 20 },
    { name: 'long', prefix: 'acme_', alphabet: 'base64url', minLength: 32, maxLength: 64 },
  ];
  const kindsIn = (text: string) => locateCredentials(text, formats).map(({ kind }) => kind);
  t.strictSame(kindsIn(`acme_live_${rest} acme_live_${rest.slice(0, 18)}`), ['long', 'short']);
  t.strictSame(kindsIn(`notacme_live_${rest}`), []);
});

t.test('a text with very many secrets yields them all', async (t) => {
  const text = `pw=7${randomText('many', 31)}\n`.repeat(150_000);
  t.equal(locateCredentials(text).length, 150_000);
});

t.test('a field between a name and its value can be read in only one way', async (t) => {
  // With several ways, this text would take days.
  t.strictSame(locateCredentials('key type '.repeat(5_000)), []);
});
