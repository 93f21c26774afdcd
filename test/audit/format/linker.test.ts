/**
 * The linker, which turns events into records for every backend, and the inputs that it rejects.
 */
import t from 'tap';
import { threadEvidence } from '#apps/server/audit/thread-recorder.js';
import { encodeEvent, outboxMac } from '#audit/format/event.js';
import { KIND_CHECKPOINT, KIND_GENESIS, KIND_KEY_ROTATED } from '#audit/format/format.js';
import { type Keyring, parseKeyring } from '#audit/format/keyring.js';
import { DEFAULT_MASKING } from '#audit/masking/default-masking.js';
import { MASKING_LABEL, prepareMasking } from '#audit/masking/masking.js';
import { ChainVerifier } from '#audit/verifier/chain-verifier.js';
import { seededRandom } from '#runtime/random.js';
import {
  directLinker,
  keyAfter,
  type LinkerOptions,
  newRef,
  OUTBOX_LABEL,
  pooledLinker,
} from '#storage/chain-linker.js';
import type {
  ChainedRecord,
  ChainTail,
  EvidenceEvent,
  QueuedEvent,
} from '#storage/evidence-store.js';
import { rejectsWith, throwsWith } from '../../fixtures/match.js';
import { codeOf } from '../../fixtures/postgres/stores.js';
import { newSigningKeyPem } from '../../fixtures/replicas/chaining-replica.js';
import { manualClock } from '../../fixtures/replicas/device-replica.js';

const EMPTY: ChainTail = { seq: -1, hash: '', record: '', chainId: '' };
const pems = [newSigningKeyPem(), newSigningKeyPem(), newSigningKeyPem()] as const;

function optionsOf(keyring: Keyring, seed = 1): LinkerOptions {
  const masking = prepareMasking(DEFAULT_MASKING, keyring.derive(MASKING_LABEL));
  return { keyring, masking, clock: manualClock(), random: seededRandom(seed) };
}

function eventsOf(options: LinkerOptions, count: number): EvidenceEvent[] {
  return Array.from({ length: count }, (_, n) => {
    const ref = newRef(options.random, options.clock);
    const at = new Date(options.clock.wallMs()).toISOString();
    const draft = { ref, at, kind: 'test.happened', by: { type: 't', id: 'x' }, data: { n } };
    return { ref, text: encodeEvent(draft, options.masking) };
  });
}

function queued(keyring: Keyring, events: readonly EvidenceEvent[], chainedCount = 0) {
  const { keyId, secret } = keyring.derive(OUTBOX_LABEL);
  return events.map((event, index): QueuedEvent => {
    const place = { writer: 'w', count: chainedCount + index + 1 };
    const mac = outboxMac(secret, place, event.text);
    return { ...event, ...place, id: 100 + index, keyId, mac, chainedCount };
  });
}

function tailOf(records: readonly ChainedRecord[]): ChainTail {
  const { seq, hash, text } = records.at(-1)!;
  return { seq, hash, record: text, chainId: records[0]!.hash };
}

function kinds(records: readonly ChainedRecord[]): string[] {
  return records.map(({ text }) => (JSON.parse(text) as { kind: string }).kind);
}

function verified(records: readonly ChainedRecord[]): string {
  const verifier = new ChainVerifier({});
  for (const { text } of records) {
    const step = verifier.accept(text);
    if (step !== undefined && 'status' in step) return `${step.seq}: ${step.check}`;
  }
  return verifier.finish({ isTorn: false, endsAtHead: true }).status;
}

const one = parseKeyring(pems[0]);
const both = parseKeyring(pems[0] + pems[1]);

t.test('the first events follow a genesis record, and later ones follow the head', async (t) => {
  const options = optionsOf(one);
  const linker = directLinker(options);
  const first = linker.link(EMPTY, eventsOf(options, 2));
  t.strictSame(kinds(first), [KIND_GENESIS, 'test.happened', 'test.happened']);
  const next = linker.link(tailOf(first), eventsOf(options, 1));
  t.strictSame(kinds(next), ['test.happened']);
  const all = [...first, ...next];
  const [checkpoint] = linker.state(tailOf(all), { kind: 'checkpoint' });
  t.equal(verified([...all, checkpoint!]), 'verified');
});

t.test('a statement before the first event also creates the genesis record', async (t) => {
  const records = directLinker(optionsOf(one)).state(EMPTY, { kind: 'checkpoint' });
  t.strictSame(kinds(records), [KIND_GENESIS, KIND_CHECKPOINT]);
  t.equal(verified(records), 'verified');
});

t.test('an external signer produces the same records, with one request per batch', async (t) => {
  const here = optionsOf(one, 7);
  const events = queued(one, eventsOf(optionsOf(one, 3), 5));
  const wanted = directLinker(here).link(EMPTY, events);
  const requests: (readonly [string, number])[] = [];
  const linker = pooledLinker(optionsOf(one, 7), async (keyId, hashes) => {
    requests.push([keyId, hashes.length]);
    return hashes.map((hash) => one.select(keyId).current.sign(Buffer.from(hash, 'hex')));
  });
  t.strictSame(await linker.link(EMPTY, events), wanted);
  t.strictSame(requests, [[one.current.id, 6]]);
  t.strictSame(await linker.link(tailOf(wanted), []), [], 'an empty batch signs nothing');
  t.equal(requests.length, 1);
  const failing = pooledLinker(here, () => Promise.reject(new Error('the pool is closed')));
  await rejectsWith(t, async () => failing.link(EMPTY, events), { message: 'the pool is closed' });
  const short = pooledLinker(here, async (_, hashes) =>
    hashes.slice(1).map(() => Buffer.alloc(64)),
  );
  await rejectsWith(t, async () => short.link(EMPTY, events), {
    message: 'Record 5 was not signed.',
  });
});

t.test('a server signs a small batch without a worker, and a large one on workers', async (t) => {
  const replica = { id: 'one', version: '1' };
  const data = { signingKeyPem: pems[0], checkpointFile: '', shared: new Int32Array(2), replica };
  const { store, close } = threadEvidence(data, optionsOf(one, 7));
  await close();
  const events = queued(one, eventsOf(optionsOf(one, 3), 100));
  const few = events.slice(0, 5);
  t.strictSame(
    await store.linker?.link(EMPTY, few),
    directLinker(optionsOf(one, 7)).link(EMPTY, few),
  );
  await rejectsWith(t, async () => store.linker?.link(EMPTY, events), { code: 'actor_restarted' });
});

t.test('the newest record determines the next signing key', async (t) => {
  const options = optionsOf(both);
  const linker = directLinker(options);
  const begun = linker.link(EMPTY, eventsOf(options, 1));
  t.equal(keyAfter(both, tailOf(begun)).id, both.keys[0]?.id);
  const rotated = [...begun, ...linker.state(tailOf(begun), { kind: 'rotation' })];
  t.equal(kinds(rotated).at(-1), KIND_KEY_ROTATED);
  t.equal(keyAfter(both, tailOf(rotated)).id, both.keys[1]?.id);
  const after = linker.link(tailOf(rotated), eventsOf(options, 2));
  t.equal(verified([...rotated, ...after]), 'verified');
  for (const pem of [pems[0], pems[2]]) {
    const other = directLinker(optionsOf(parseKeyring(pem)));
    const linking = () => other.link(tailOf([...rotated, ...after]), eventsOf(options, 1));
    t.equal(await codeOf(linking), 'signing_key_missing', 'another key cannot continue');
  }
});

t.test('events queued under an older key are chained while that key is available', async (t) => {
  const waiting = queued(one, eventsOf(optionsOf(one), 2));
  const swapped = parseKeyring(pems[1] + pems[0]);
  const records = directLinker(optionsOf(swapped)).link(EMPTY, waiting);
  t.equal(verified(records), 'verified');
  const without = directLinker(optionsOf(parseKeyring(pems[1])));
  throwsWith(t, () => without.link(EMPTY, waiting), {
    code: 'signing_key_missing',
    message: /^outbox row 100: /,
  });
});

t.test('each outbox entry is chained once, in order and unchanged', async (t) => {
  const linker = directLinker(optionsOf(one));
  const events = eventsOf(optionsOf(one, 9), 3);
  const good = queued(one, events, 4);
  t.equal(linker.link(EMPTY, good).length, 4);
  const [first, second, third] = good as [QueuedEvent, QueuedEvent, QueuedEvent];
  const invalid: readonly (readonly [string, readonly QueuedEvent[], string, RegExp])[] = [
    ['a gap', [first, third], 'evidence_missing', /^outbox row 102: events 6 to 6 from/],
    ['a wrong order', [second, first, third], 'evidence_missing', /^outbox row 101: /],
    ['twice', [first, first], 'evidence_forged', /^outbox row 100: it is already in the audit log/],
    ['another text', [{ ...first, text: second.text }], 'evidence_forged', /its MAC/],
    ['another ref', [{ ...first, ref: second.ref }], 'evidence_forged', /its ref does not match/],
    ['another number', [{ ...first, count: 6, chainedCount: 5 }], 'evidence_forged', /its MAC/],
    ['another writer', [{ ...first, writer: 'v' }], 'evidence_forged', /its MAC/],
    ['a MAC cut short', [{ ...first, mac: first.mac.slice(2) }], 'evidence_forged', /its MAC/],
  ];
  for (const [name, rows, code, message] of invalid) {
    throwsWith(t, () => linker.link(EMPTY, rows), { code, message }, name);
    throwsWith(
      t,
      () => linker.link(tailOf(linker.link(EMPTY, [])), rows),
      { code, message },
      `${name}, after a record`,
    );
  }
});

t.test('nothing is appended to a record that does not match the head', async (t) => {
  const options = optionsOf(one);
  const linker = directLinker(options);
  const tail = tailOf(linker.link(EMPTY, eventsOf(options, 1)));
  const other = tailOf(linker.link(EMPTY, eventsOf(options, 1)));
  for (const record of ['', 'none', 'null', '[]', '{}', other.record]) {
    const linking = () => linker.link({ ...tail, record }, eventsOf(options, 1));
    throwsWith(t, linking, { code: 'damaged' }, record.slice(0, 10));
  }
});

t.test('an invalid statement is rejected', async (t) => {
  const options = optionsOf(both);
  const linker = directLinker(options);
  const begun = linker.link(EMPTY, eventsOf(options, 1));
  const tail = tailOf(begun);
  const codes: readonly (readonly [Record<string, unknown> & { kind: string }, string])[] = [
    [{ kind: 'none' }, 'evidence_invalid'],
    [{ kind: 'rotation', nextKeyId: 'f'.repeat(32) }, 'signing_key_missing'],
    [{ kind: 'restore', lost: { fromSeq: 9, toSeq: 8, toHash: '' } }, 'evidence_invalid'],
  ];
  for (const [statement, code] of codes) {
    throwsWith(t, () => linker.state(tail, statement), { code }, statement.kind);
  }
  const three = directLinker(optionsOf(parseKeyring(pems.join(''))));
  throwsWith(t, () => three.state(tail, { kind: 'rotation' }), {
    code: 'signing_key_missing',
    message: /specify one/,
  });
  const lost = { fromSeq: 2, toSeq: 4, toHash: 'a'.repeat(64) };
  const accepted = linker.state(tail, { kind: 'restore', lost, by: { type: 'admin', id: 'ann' } });
  t.equal(verified([...begun, ...accepted]), 'verified');
});
