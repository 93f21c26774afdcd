/** Validation of audit events when they are recorded and when they are read from storage. */
import t from 'tap';
import {
  decodeEvent,
  type EventDraft,
  encodeEvent,
  encodeStatement,
  isOutboxMac,
  outboxMac,
} from '#audit/format/event.js';
import { EVENT_BYTES_MAX } from '#audit/format/format.js';
import { edit, refOf, TEST_KEYS, TEST_MASKING, timeOf } from '../../fixtures/audit/chains.js';
import { throwsWith } from '../../fixtures/match.js';

const draftOf = (change: Partial<EventDraft> = {}): EventDraft => ({
  ref: refOf(1),
  kind: 'device.revoked',
  at: timeOf(1),
  by: { type: 'admin', id: 'alice' },
  data: { device: 'dev_1' },
  ...change,
});

t.test('an event is canonical JSON with a version', async (t) => {
  t.equal(
    encodeEvent(draftOf(), TEST_MASKING),
    '{"at":"2026-10-21T14:03:06.123Z","by":{"id":"alice","type":"admin"},' +
      '"data":{"device":"dev_1"},"kind":"device.revoked","masked":[],' +
      `"ref":"${refOf(1)}","v":1}`,
  );
});

t.test('an event may have 256 KiB of UTF-8 and not a byte more', async (t) => {
  const bare = Buffer.byteLength(encodeEvent(draftOf({ data: { note: '' } }), TEST_MASKING));
  const room = EVENT_BYTES_MAX - bare;
  const fits = encodeEvent(draftOf({ data: { note: 'x'.repeat(room) } }), TEST_MASKING);
  t.equal(Buffer.byteLength(fits), EVENT_BYTES_MAX);
  t.equal(decodeEvent(fits).kind, 'device.revoked');
  for (const note of ['x'.repeat(room + 1), 'é'.repeat(Math.floor(room / 2) + 1)]) {
    const encode = () => encodeEvent(draftOf({ data: { note } }), TEST_MASKING);
    throwsWith(t, encode, { code: 'evidence_too_large' });
  }
});

t.test('the size limit applies after masking', async (t) => {
  const data = { password: 'x'.repeat(EVENT_BYTES_MAX) };
  t.ok(encodeEvent(draftOf({ data }), TEST_MASKING).length < 1000);
});

t.test('a malformed event is rejected without echoing its values', async (t) => {
  const secret = 'hunter2-hunter2';
  const malformed: ReadonlyArray<readonly [string, Partial<EventDraft>]> = [
    ['a ref of digits', { ref: '17' }],
    ['a ref in capitals', { ref: refOf(1).toUpperCase() }],
    ['a kind in capitals', { kind: 'Device.Revoked' }],
    ['a kind that is too long', { kind: 'x'.repeat(65) }],
    ['a statement of the chain', { kind: 'chain.checkpoint' }],
    ['a time without milliseconds', { at: '2026-10-21T14:03:05Z' }],
    ['a time elsewhere', { at: '2026-10-21T14:03:05.123+02:00' }],
    ['nobody', { by: { type: 'admin', id: '' } }],
    ['invalid data', { data: [secret] as any }],
    ['a bigint', { data: { [secret]: 1n } as any }],
    ['a date', { data: { at: new Date(0) } as any }],
    ['too deep', { data: JSON.parse(`{"a":${'['.repeat(40)}${']'.repeat(40)}}`) }],
  ];
  for (const [name, change] of malformed) {
    const encode = () => encodeEvent(draftOf(change), TEST_MASKING);
    throwsWith(t, encode, { code: 'evidence_invalid' }, name);
    try {
      encode();
    } catch (error) {
      t.notMatch((error as Error).message, secret, name);
    }
  }
  const statement = () => encodeStatement(draftOf(), TEST_MASKING);
  throwsWith(t, statement, { code: 'evidence_invalid' }, 'an event is not a statement');
});

t.test('a stored event round-trips to exactly the same text', async (t) => {
  const inner = { at: 0, data: 1, kind: ',"kind":', ref: [{ ref: 'x', v: 2 }], v: 1 };
  const data = { z: [1.5, 1e21, '\u2028'], a: { '10': 1, '9': 2 }, password: 'x', inner };
  const text = encodeEvent(draftOf({ data }), TEST_MASKING);
  const { pieces, kind, ref } = decodeEvent(text);
  t.equal(kind, 'device.revoked');
  t.equal(ref, refOf(1));
  t.equal(pieces.join(''), text);
  t.match(pieces[1], /^"data":\{"a":/);
  t.strictSame(
    pieces.slice(2),
    ['"kind":"device.revoked","masked":["/data/password"],', `"ref":"${refOf(1)}",`, '"v":1}'],
    'split at top-level fields, not at names in data',
  );
});

t.test('an event of a newer version is left for a newer binary', async (t) => {
  const text = encodeEvent(draftOf(), TEST_MASKING);
  const newer = edit(text, (fields) => {
    fields['v'] = 2;
    fields['extra'] = true;
  });
  throwsWith(t, () => decodeEvent(newer), { code: 'evidence_newer' });
});

t.test('a malformed stored event is reported as unreadable, never skipped', async (t) => {
  const text = encodeEvent(draftOf(), TEST_MASKING);
  const changed = (name: string, value: unknown) =>
    edit(text, (fields) => {
      fields[name] = value;
    });
  const unreadable: ReadonlyArray<readonly [string, string]> = [
    ['nothing', ''],
    ['no JSON', text.slice(0, -1)],
    ['an array', '[]'],
    ['null', 'null'],
    ['white space', text.replace('{', '{ ')],
    ['a line end', `${text}\n`],
    ['a name twice', text.replace('"data":{', '"data":{"device":"dev_2",')],
    ['another field', changed('extra', 1)],
    ['no version', edit(text, (fields) => delete fields['v'])],
    ['version 0', changed('v', 0)],
    ['an invalid version', changed('v', '2')],
    ['an invalid ref', changed('ref', 'x')],
    ['an invalid kind', changed('kind', 'X')],
    ['an invalid time', changed('at', 'now')],
    ['nobody', changed('by', { id: 'x' })],
    ['invalid data', changed('data', [])],
    ['an invalid mask', changed('masked', [1])],
    ['too long', text.replace('dev_1', 'x'.repeat(EVENT_BYTES_MAX))],
    ['too deep', text.replace('"dev_1"', `${'['.repeat(40)}${']'.repeat(40)}`)],
    ['a lone surrogate', text.replace('dev_1', '\\ud800')],
  ];
  for (const [name, stored] of unreadable) {
    throwsWith(t, () => decodeEvent(stored), { code: 'evidence_unreadable' }, name);
  }
});

t.test('a MAC binds an event to its writer and sequence number', async (t) => {
  const [secret, other] = TEST_KEYS.map((key) => key.derive('evidence-outbox'));
  const text = encodeEvent(draftOf(), TEST_MASKING);
  const place = { writer: 'w1', count: 3 };
  const mac = outboxMac(secret!, place, text);
  t.ok(isOutboxMac(secret!, place, text, mac));
  t.notOk(isOutboxMac(secret!, { ...place, count: 4 }, text, mac), 'another number');
  t.notOk(isOutboxMac(secret!, { ...place, writer: 'w2' }, text, mac), 'another writer');
  t.notOk(isOutboxMac(secret!, place, text.replace('alice', 'malice'), mac), 'another event');
  t.notOk(isOutboxMac(other!, place, text, mac), 'another key');
  t.notOk(isOutboxMac(secret!, place, text, mac.slice(1)), 'a truncated MAC');
  t.not(
    outboxMac(secret!, { writer: 'w1', count: 12 }, text),
    outboxMac(secret!, { writer: 'w11', count: 2 }, text),
  );
});
