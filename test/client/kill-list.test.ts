/** A gateway's copy of the kill list, given any sequence of frames. */
import t from 'tap';
import { parseFrame } from '#client/kill-list/frames.js';
import { KillListCopy } from '#client/kill-list/kill-list-copy.js';
import { delta, entry, heartbeat, snapshot } from '../fixtures/mocks/kill-list.js';

const NOW = 1_000;
const WALL = Date.UTC(2026, 0, 31, 12);

const at = (nowMs: number, wallMs = WALL + nowMs) => ({ monotonicMs: nowMs, wallMs });

function take(copy: KillListCopy, frame: object, nowMs = NOW): string {
  const parsed = parseFrame(JSON.stringify(frame));
  return parsed === undefined ? 'no frame' : copy.applyFrame(parsed, at(nowMs));
}

const ids = (copy: KillListCopy, nowMs = NOW, wallMs = WALL): string[] =>
  copy
    .entries(nowMs, wallMs)
    .map(({ id }) => id)
    .sort();

t.test('a snapshot applies with its last page, and deltas build on it', async (t) => {
  const copy = new KillListCopy();
  t.equal(copy.since, undefined);
  t.equal(take(copy, snapshot(7, ['a'], true)), 'part');
  t.strictSame(ids(copy), [], 'a partial list is not applied');
  t.equal(take(copy, snapshot(7, ['b'])), 'changed');
  t.equal(copy.since, '0123456789abcdef.7');
  t.equal(take(copy, delta(7, 9, ['c'], ['a', 'never there'])), 'changed');
  t.strictSame(ids(copy), ['b', 'c']);
  t.equal(copy.version, 9);
  t.equal(take(copy, heartbeat(9)), 'current');
  t.ok(copy.find('agent', 'b', NOW, WALL));
  t.ok(copy.find('agent', ' b ', NOW, WALL), 'whitespace does not bypass a kill');
  t.notOk(copy.find('model', 'b', NOW, WALL));
});

t.test('an out-of-sequence frame is a gap and changes nothing', async (t) => {
  const copy = new KillListCopy();
  t.equal(take(copy, delta(0, 1, ['x'])), 'gap', 'a delta before a snapshot');
  t.equal(take(copy, heartbeat(0)), 'gap', 'a heartbeat before a snapshot');
  take(copy, snapshot(7, ['a']));
  for (const frame of [delta(8, 9, ['x']), delta(6, 8, ['x']), heartbeat(8), heartbeat(6)]) {
    t.equal(take(copy, frame), 'gap', JSON.stringify(frame));
  }
  t.equal(take(copy, snapshot(9, ['b'], true)), 'part');
  t.equal(take(copy, snapshot(10, ['c'])), 'gap', 'pages of two versions');
  copy.disconnected();
  take(copy, snapshot(9, ['b'], true));
  t.equal(take(copy, delta(7, 8, ['x'])), 'gap', 'a delta between pages');
  t.strictSame([ids(copy), copy.version], [['a'], 7]);
});

t.test('the version never decreases within an epoch, and resets with a new one', async (t) => {
  const copy = new KillListCopy();
  take(copy, snapshot(7, ['a']));
  t.equal(take(copy, snapshot(6, ['old'])), 'gap');
  t.equal(take(copy, delta(6, 7, ['old'])), 'known', 'a duplicate delta');
  t.equal(take(copy, delta(3, 5, [], ['a'])), 'known');
  t.strictSame([ids(copy), copy.version], [['a'], 7]);
  t.equal(take(copy, snapshot(7, ['a'])), 'current');
  t.equal(take(copy, snapshot(2, ['new'], false, 'fedcba9876543210')), 'changed');
  t.strictSame([ids(copy), copy.since], [['new'], 'fedcba9876543210.2']);
});

t.test('entries expire by the server’s clock, even without a frame', async (t) => {
  const copy = new KillListCopy();
  const endMs = WALL + 60_000;
  const end = new Date(endMs).toISOString();
  take(copy, { ...snapshot(1, []), entries: [entry('a', end), entry('b')] });
  t.strictSame(ids(copy, NOW, endMs - 1), ['a', 'b'], 'local clock until the first heartbeat');
  t.strictSame(ids(copy, NOW, endMs), ['b']);
  take(copy, heartbeat(1, new Date(WALL).toISOString()));
  t.strictSame(ids(copy, NOW + 59_999, endMs + 1e9), ['a', 'b'], 'local clock ahead');
  t.strictSame(ids(copy, NOW + 60_000, 0), ['b'], 'local clock behind');
  t.equal(copy.find('agent', 'a', NOW + 60_000, 0), undefined);
});

t.test('the age counts from the server’s last proven read', async (t) => {
  const copy = new KillListCopy();
  const age = (nowMs: number, wallMs?: number) => copy.ageMs(at(nowMs, wallMs));
  t.equal(age(NOW), undefined);
  take(copy, snapshot(1, []), NOW);
  copy.answered(at(NOW - 200));
  t.equal(age(NOW + 300), 500, 'age is measured from the request');
  copy.answered(at(NOW + 5_000));
  t.equal(age(NOW + 5_000), 5_000, 'a response does not refresh the list');
  take(copy, { ...heartbeat(1, '2026-01-31T12:00:05.000Z'), ageMs: 70 }, NOW + 5_000);
  t.equal(age(NOW + 5_000), 70);
  copy.answered(at(NOW + 10_000));
  take(copy, heartbeat(1, '2026-01-31T12:00:05.000Z'), NOW + 10_000);
  t.equal(age(NOW + 10_000), 5_070, 'a repeated timestamp does not refresh it');
  take(copy, heartbeat(1, '2026-01-31T11:00:00.000Z'), NOW + 10_000);
  t.equal(age(NOW + 10_000), 0, 'a clock set back adds no age');
  t.equal(
    age(NOW + 10_000, WALL + NOW + 10_000 + 3_600_000),
    3_600_000,
    'after a one-hour suspend',
  );
  t.equal(age(NOW + 10_500, WALL), 500, 'local clock set back');
});

t.test('invalid frames are rejected', async (t) => {
  const good = snapshot(1, ['a']) as Record<string, unknown>;
  t.ok(parseFrame(JSON.stringify({ ...good, later: 'field' })));
  for (const bad of [
    '',
    '[]',
    'null',
    '7',
    '{"type":"ack","version":1}',
    JSON.stringify({ ...good, version: -1 }),
    JSON.stringify({ ...good, version: 1.5 }),
    JSON.stringify({ ...good, version: '1' }),
    JSON.stringify({ ...good, epoch: 7 }),
    JSON.stringify({ ...good, more: 'no' }),
    JSON.stringify({ ...good, entries: [{ kind: 'a' }] }),
    JSON.stringify({ ...good, entries: [entry('a', 'soon')] }),
    JSON.stringify({ ...delta(1, 2, ['a']), from: null }),
    JSON.stringify({ ...delta(1, 2, ['a']), lift: [1] }),
    JSON.stringify(heartbeat(1, 'now')),
    JSON.stringify({ ...heartbeat(1), ageMs: '0' }),
  ]) {
    t.equal(parseFrame(bad), undefined, bad);
  }
});
