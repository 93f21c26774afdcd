/** The compiler checks these cases: if one changes, this file fails to build. */
import { array, optional } from 'superstruct';
import t from 'tap';
import { defineRoute } from '#http/routes/route.js';
import { fields, name, time, word } from '#http/schema/schema.js';
import { call } from '../fixtures/http/http-client.js';
import { startFront } from '../fixtures/http/http-front.js';

const label = fields({
  color: word(['red', 'green'], 'Its color.'),
  createdAt: time('When it was created.'),
  note: optional(name('A note.')),
});
const ANSWERS = [
  { status: 200, description: 'The labels.', body: fields({ items: array(label) }) },
  { status: 204, description: 'There are none.' },
] as const;

type Definition = Parameters<
  typeof defineRoute<'GET', '/labels', undefined, undefined, undefined, typeof ANSWERS>
>[0];
type Result = Awaited<ReturnType<Definition['handle']>>;
type Rejected<Given> = Given extends Result ? never : Given;
type WithLabel<Label> = { status: 200; info: { items: Label[] } };

/** Each of these is `never`, and so lacks a value, as soon as a handler may return it. */
export const WRONG_RESULTS: [
  missingField: Rejected<WithLabel<{ color: 'red' }>>,
  unlistedWord: Rejected<WithLabel<{ color: 'blue'; createdAtMs: 0 }>>,
  timeAsText: Rejected<WithLabel<{ color: 'red'; createdAt: '' }>>,
  wrongOptionalField: Rejected<WithLabel<{ color: 'red'; createdAtMs: 0; note: 0 }>>,
  statusWithoutSchema: Rejected<{ status: 204; info: { items: [] } }>,
  undeclaredStatus: Rejected<{ status: 201; info: { items: [] } }>,
] = [
  { status: 200, info: { items: [{ color: 'red' }] } },
  { status: 200, info: { items: [{ color: 'blue', createdAtMs: 0 }] } },
  { status: 200, info: { items: [{ color: 'red', createdAt: '' }] } },
  { status: 200, info: { items: [{ color: 'red', createdAtMs: 0, note: 0 }] } },
  { status: 204, info: { items: [] } },
  { status: 201, info: { items: [] } },
];

t.test('an info that compiles is sent as its schema describes', async (t) => {
  const stored = { color: 'red', createdAtMs: 0, note: null, secret: 'kept' } as const;
  const route = defineRoute({
    operationId: 'listLabels',
    summary: 'Lists labels',
    method: 'GET',
    path: '/labels',
    callers: ['anyone'],
    answers: ANSWERS,
    handle: () => ({ status: 200, info: { items: [stored] } }),
  });
  const front = await startFront({ routes: [route] });
  t.teardown(() => front.close());
  t.strictSame((await call(front.url, 'GET', '/labels')).json, {
    items: [{ color: 'red', createdAt: '1970-01-01T00:00:00.000Z' }],
  });
});
