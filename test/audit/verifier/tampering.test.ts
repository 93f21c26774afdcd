/** Any tampering with an audit log is detected, and an untouched one always verifies. */
import * as fc from 'fast-check';
import t from 'tap';
import { ChainVerifier, type Pins } from '#audit/verifier/chain-verifier.js';
import type { VerificationResult } from '#audit/verifier/findings.js';
import { firstBadSignature } from '#audit/verifier/signatures.js';
import { type LineChunk, verifyLines } from '#audit/verifier/verify-lines.js';
import { goodChain } from '../../fixtures/audit/cases.js';
import { ChainBuilder, exportOf, TEST_KEYS } from '../../fixtures/audit/chains.js';
import { matches, rejectsWith } from '../../fixtures/match.js';

const seed = Number(process.env['SEED'] ?? Date.now() % 2 ** 31);
t.comment(`seed ${seed}`);

/** Splits an export into chunks of `linesPerChunk` lines, as the reader would. */
async function* chunksOf(bytes: Buffer, linesPerChunk: number): AsyncGenerator<LineChunk> {
  const parts = bytes.toString('latin1').split('\n');
  const rest = parts.pop();
  const lines = parts.map((part) => {
    const line = Buffer.from(part, 'latin1');
    const text = line.toString('utf8');
    return Buffer.from(text).equals(line) ? text : undefined;
  });
  for (let start = 0; start < lines.length; start += linesPerChunk) {
    yield { lines: lines.slice(start, start + linesPerChunk), bytesRead: 0, isTorn: false };
  }
  if (rest !== '') yield { lines: [], bytesRead: bytes.length, isTorn: true };
}

function verify(content: Buffer | readonly string[], pins: Pins = {}): Promise<VerificationResult> {
  const bytes = Buffer.isBuffer(content) ? content : Buffer.from(exportOf(content));
  return verifyLines(chunksOf(bytes, 3), {
    pins,
    endsAtHead: false,
    checkSignatures: async (batch) => firstBadSignature(batch),
    batchesMax: 2,
  });
}

t.test('no single byte of an export can change without being noticed', async (t) => {
  const lines = goodChain().lines;
  const bytes = Buffer.from(exportOf(lines));
  const starts: number[] = [];
  lines.reduce((start, line) => {
    starts.push(start);
    return start + Buffer.byteLength(line) + 1;
  }, 0);
  await fc.assert(
    fc.property(fc.nat(bytes.length - 1), fc.integer({ min: 1, max: 255 }), async (at, xor) => {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ xor;
      const { status, finding } = await verify(changed);
      // A changed line break joins two lines or truncates the last. Any other change is reported
      // at its own record, numbered from the first line's claimed `seq`, which can be anything.
      const line = starts.findLastIndex((start) => start <= at);
      const first = changed.toString('latin1', 0, starts[1]);
      const claimed = Number(/"seq":(\d+),/.exec(first)?.[1] ?? 0);
      const seq = line === 0 ? claimed : line;
      const isLast = at === bytes.length - 1;
      return status !== 'verified' && (isLast || finding?.seq === seq);
    }),
    { seed, numRuns: 1500 },
  );
  t.equal((await verify(bytes)).status, 'verified');
});

t.test('any truncated, duplicated, swapped or removed line is located', async (t) => {
  const lines = goodChain().lines;
  await fc.assert(
    fc.property(
      fc.nat(lines.length - 1),
      fc.nat(lines.length - 1),
      fc.constantFrom('remove', 'double', 'swap', 'cut'),
      async (one, two, how) => {
        const first = Math.min(one, two);
        const second = Math.max(one, two);
        const changed = [...lines];
        if (how === 'remove') changed.splice(first, second - first + 1);
        else if (how === 'double') changed.splice(second, 0, lines[first]!);
        else if (how === 'cut') changed.splice(first);
        else {
          changed[first] = lines[second]!;
          changed[second] = lines[first]!;
        }
        if (exportOf(changed) === exportOf(lines)) return true;
        const { status, finding } = await verify(changed);
        const place = changed.findIndex((line, index) => line !== lines[index]);
        const isBeginning = changed.length > 0 && how === 'remove' && first === 0;
        const expected = isBeginning ? 0 : place === -1 ? changed.length : place;
        return (
          status !== 'verified' && (isBeginning || how === 'swap' || finding?.seq === expected)
        );
      },
    ),
    { seed, numRuns: 1000 },
  );
  t.pass('all were detected');
});

t.test('an untouched chain always verifies, whatever it contains', async (t) => {
  const step = fc.oneof(
    fc.record({ add: fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 4 })) }),
    fc.constant('checkpoint' as const),
    fc.constant('rotate' as const),
    fc.constant('restore' as const),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), fc.nat(11), async (steps, pinAt) => {
      const chain = new ChainBuilder();
      for (const one of steps) {
        if (one === 'checkpoint') chain.checkpoint();
        else if (one === 'rotate') chain.rotate(TEST_KEYS.find((key) => key.id !== chain.key.id)!);
        else if (one === 'restore') {
          chain.acceptRestore({ fromSeq: chain.head.seq + 1, toSeq: 99, toHash: chain.id });
        } else chain.add('decision.made', one.add as any);
      }
      chain.checkpoint();
      const checkpoints = chain.records.filter(({ kind }) => kind === 'chain.checkpoint');
      const { seq, hash, text } = checkpoints[pinAt % checkpoints.length]!;
      const { key_id: keyId, sig: signature } = JSON.parse(text);
      const publicKey = Buffer.from(TEST_KEYS[0].publicKey).toString('hex');
      const result = await verify(chain.lines, {
        key: { id: TEST_KEYS[0].id, publicKey },
        checkpoint: { seq, hash, chain: chain.id, keyId, signature },
      });
      return (
        result.status === 'verified' &&
        result.isPinned &&
        result.records === chain.records.length &&
        result.head?.hash === chain.head.hash &&
        result.chain === chain.id
      );
    }),
    { seed, numRuns: 150 },
  );
  t.pass('no false positives');
});

t.test('the earliest of several faults is reported, even if it is found last', async (t) => {
  const lines = goodChain().lines;
  const unsigned = JSON.parse(lines[2]!);
  const changed = lines.with(2, lines[2]!.replace(unsigned.sig, JSON.parse(lines[1]!).sig));
  changed[4] = lines[4]!
    .replace('hunter', 'gather')
    .replace('dev', 'vex')
    .replace(/"at":"2/, '"at":"3');
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  const result = verifyLines(chunksOf(Buffer.from(exportOf(changed)), 1), {
    pins: {},
    endsAtHead: false,
    checkSignatures: async (batch) => {
      await held;
      return firstBadSignature(batch);
    },
    batchesMax: 9,
  });
  release();
  matches(t, await result, {
    status: 'tampered',
    records: 2,
    finding: { seq: 2, check: 'signature' },
  });
});

t.test('a verification that cannot check signatures fails instead of passing', async (t) => {
  const result = verifyLines(chunksOf(Buffer.from(exportOf(goodChain().lines)), 3), {
    pins: {},
    endsAtHead: false,
    checkSignatures: () => Promise.reject(new Error('the pool died')),
    batchesMax: 2,
  });
  await rejectsWith(t, result, { message: 'the pool died' });
});

t.test('no more batches are in flight than allowed', async (t) => {
  const chain = new ChainBuilder().addSome(3000).checkpoint();
  let inFlight = 0;
  let most = 0;
  const result = await verifyLines(chunksOf(Buffer.from(exportOf(chain.lines)), 1000), {
    pins: {},
    endsAtHead: false,
    checkSignatures: async (batch) => {
      inFlight += 1;
      most = Math.max(most, inFlight);
      await new Promise((resolve) => setImmediate(resolve));
      inFlight -= 1;
      return batch.count > 0 ? -1 : 0;
    },
    batchesMax: 2,
  });
  t.equal(result.records, 3002);
  t.equal(most, 2);
});

t.test('the verifier emits one claim for each record that it accepts', async (t) => {
  const chain = goodChain();
  const verifier = new ChainVerifier({});
  for (const [seq, line] of chain.lines.entries()) {
    const claim = verifier.accept(line);
    const key = seq > 6 ? TEST_KEYS[1] : TEST_KEYS[0];
    const publicKey = Buffer.from(key.publicKey).toString('hex');
    matches(t, claim, { seq, hash: chain.records[seq]!.hash, publicKey });
  }
  t.equal(verifier.finish({ isTorn: false, endsAtHead: false }).status, 'verified');
});

t.test('a log whose data has keys with escapes verifies', async (t) => {
  const chain = new ChainBuilder();
  for (const key of ['x\\', 'x\n', 'x"']) chain.add('device.enrolled', { escapes: 1, [key]: 1 });
  t.equal((await verify(chain.checkpoint().lines)).status, 'verified');
});
