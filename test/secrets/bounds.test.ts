/** The recognizer's work is bounded by the size of the text. The tests count, and time nothing. */
import t from 'tap';
import { locateCredentials } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { randomText } from '../fixtures/generated-secrets.js';

/** Runs a scan, and returns how many characters the matches of all regular expressions have. */
function matchedLength(text: string, formats: readonly OwnFormat[] = []): number {
  const { exec } = RegExp.prototype;
  let length = 0;
  RegExp.prototype.exec = function (this: RegExp, input: string) {
    const match = exec.call(this, input);
    length += match?.[0].length ?? 0;
    return match;
  };
  try {
    locateCredentials(text, formats);
  } finally {
    RegExp.prototype.exec = exec;
  }
  return length;
}

function nestedFormats(minLength: number): OwnFormat[] {
  return Array.from({ length: 20 }, (_, index) => {
    const prefix = 'a/'.repeat(index + 2);
    return { name: `format ${index}`, prefix, alphabet: 'base64', minLength, maxLength: 1_024 };
  });
}

t.test('names within each other’s values do not multiply the work', async (t) => {
  for (const unit of ['key=1', 'pw=1(', 'token="a1\'', 'mysql,-p1']) {
    const text = unit.repeat(20_000);
    t.ok(matchedLength(text) < 50 * text.length, unit);
  }
});

t.test('twenty nested formats read a text no more than one does', async (t) => {
  const text = `${'a/'.repeat(500)} `.repeat(100);
  const formats = nestedFormats(1_024);
  t.ok(matchedLength(text, formats) < 2 * matchedLength(text, formats.slice(-1)));
  t.ok(matchedLength(text, formats) < 10 * text.length);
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
