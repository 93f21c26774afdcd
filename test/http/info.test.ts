/** One struct describes both the message between threads and the HTTP response. */
import { array, nullable, optional } from 'superstruct';
import t from 'tap';
import { bodyOf, type Info, infoOf } from '#http/schema/info.js';
import { fields, instant, name, time } from '#http/schema/schema.js';

const grant = fields({
  id: name('Its id.'),
  at: time('When.'),
  until: optional(time('Its end.')),
  usedAt: nullable(time('When it was used.')),
  uses: array(fields({ at: time('When.') })),
});

t.test('times are numbers between threads and text in responses', (t) => {
  const info: Info<typeof grant> = { id: 'g', atMs: 0, usedAtMs: null, uses: [{ atMs: 1 }] };
  const body = {
    id: 'g',
    at: '1970-01-01T00:00:00.000Z',
    usedAt: null,
    uses: [{ at: '1970-01-01T00:00:00.001Z' }],
  };
  t.strictSame(bodyOf(grant)(info), body);
  t.strictSame(infoOf(grant)(body), info);
  t.strictSame(bodyOf(grant)({ ...info, untilMs: 2 }).until, '1970-01-01T00:00:00.002Z');
  t.end();
});

t.test('a response omits undeclared fields, and nulls in non-nullable ones', (t) => {
  const info = { id: 'g', atMs: 0, untilMs: null, usedAtMs: null, uses: [], digest: 'd' };
  const body = { id: 'g', at: '1970-01-01T00:00:00.000Z', usedAt: null, uses: [] };
  t.strictSame(bodyOf(grant)(info as unknown as Info<typeof grant>), body);
  t.end();
});

t.test('times in requests may have any UTC offset', (t) => {
  const schema = fields({ expiresAt: optional(instant('Its end.')) });
  t.strictSame(infoOf(schema)({ expiresAt: '1970-01-01t01:00:00+01:00' }), { expiresAtMs: 0 });
  t.strictSame(infoOf(schema)({}), {});
  t.end();
});
