/** The matcher that all other tests depend on. */
import t from 'tap';
import { containing, differences } from '../fixtures/match.js';

t.test('a pattern rejects a value that only resembles it', async (t) => {
  const pairs: [unknown, unknown][] = [
    [{ late: ['a'] }, { late: [] }],
    [[1, 2], [1]],
    ['noncompliant', 'compliant'],
    [{ code: 'agent_token_revoked' }, { code: 'ok' }],
    [{ count: '1' }, { count: 1 }],
    [{ next: null }, { next: undefined }],
    [{}, { next: null }],
    [{ counts: { lost: 1 } }, { counts: {} }],
    [undefined, /defined/],
    [Number.NaN, Number],
    [new Set([1, 2]), new Set([1])],
    [new Error('no such key'), { message: 'key' }],
    ['a-b', containing('a.b')],
  ];
  for (const [actual, pattern] of pairs) t.equal(differences(actual, pattern).length, 1);
});

t.test('a pattern may omit fields, and use types and regular expressions', async (t) => {
  const actual = { id: 'dev_1', items: [{ seq: 1, kind: 'a.b' }], error: new RangeError('far') };
  const pattern = { id: /^dev_/, items: [{ seq: Number }], error: RangeError, next: undefined };
  t.strictSame(differences(actual, pattern), []);
  t.strictSame(differences(actual, { items: [{ kind: 'a' }] }), [
    "value.items[0].kind is 'a.b', not 'a'",
  ]);
});
