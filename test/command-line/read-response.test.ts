/** The CLI reads responses from older and newer servers through the routes' schemas. */
import { array, boolean, enums, nullable, optional } from 'superstruct';
import t from 'tap';
import { readAs } from '#command-line/api/read-response.js';
import { count, fields, name, time } from '#http/schema/schema.js';
import { containing, throwsWith } from '../fixtures/match.js';

const item = fields({
  id: name('The ID.'),
  status: enums(['active', 'ended']),
  uses: count('The number of uses.'),
  endedAt: nullable(time('When it ended.')),
  pinned: optional(boolean()),
});
const page = fields({ items: array(item) });
const ITEM = { id: 'a', status: 'active', uses: 1, endedAt: null };

t.test('a response from another version is returned unchanged', async (t) => {
  const accepted = {
    'an absent optional field': ITEM,
    'an unknown field': { ...ITEM, color: 'red' },
    'an unknown enum value': { ...ITEM, status: 'paused' },
    'values beyond today’s bounds': { ...ITEM, id: 'a'.repeat(1_000), uses: -0.5 },
    'another time format': { ...ITEM, endedAt: '2026-01-31T12:00:00+01:00' },
  };
  for (const [what, one] of Object.entries(accepted)) {
    const response = { items: [one], total: 1 };
    const sent = JSON.stringify(response);
    t.equal(JSON.stringify(readAs(page, response)), sent, what);
  }
});

t.test('a response with another structure is rejected, naming the field', async (t) => {
  const rejected: ReadonlyArray<readonly [unknown, string]> = [
    [[], 'format: '],
    [{ items: {} }, 'at /items: '],
    [{ items: [ITEM, 'b'] }, 'at /items/1: '],
    [{ items: [{ ...ITEM, id: undefined }] }, 'at /items/0/id: '],
    [{ items: [{ ...ITEM, id: null }] }, 'at /items/0/id: '],
    [{ items: [{ ...ITEM, status: 1 }] }, 'at /items/0/status: '],
    [{ items: [{ ...ITEM, uses: '1' }] }, 'at /items/0/uses: '],
    [{ items: [{ ...ITEM, endedAt: 0 }] }, 'at /items/0/endedAt: '],
    [{ items: [{ ...ITEM, pinned: 'yes' }] }, 'at /items/0/pinned: '],
  ];
  for (const [response, message] of rejected) {
    throwsWith(
      t,
      () => readAs(page, response),
      { name: 'ApiError', message: containing(message) },
      message,
    );
  }
});
