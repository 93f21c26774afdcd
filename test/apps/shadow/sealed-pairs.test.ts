/** A sealed pair decrypts only with its key and under its ID. */
import t from 'tap';
import { type PairKey, parsePairKeys, readPairKeys, seal, unseal } from '#apps/shadow/pair-keys.js';
import { decryptLine, lineOf } from '#apps/shadow/stored-pairs.js';
import { systemRandom } from '#runtime/random.js';
import { containing, matches, throwsWith } from '../../fixtures/match.js';

const newKey = (): string => Buffer.from(systemRandom.bytes(32)).toString('base64');
const keyOf = (text: string): PairKey => parsePairKeys(text)[0]!;
const TEXT = JSON.stringify({ job: 'job-1', answer: 'Grüße, 𝒳 and "quotes"\n' });

/** The parts of a sealed pair: nonce, ciphertext and tag. */
function partsOf(pair: ReturnType<typeof seal>): [string, string, string] {
  return ('sealed' in pair ? pair.sealed : '').split('.') as [string, string, string];
}

t.test('a pair under another ID, or changed in any part, is rejected', async (t) => {
  const key = keyOf(newKey());
  const pair = seal(key, 'pair-1', TEXT, systemRandom);
  t.equal(unseal([key], 'pair-1', pair), TEXT);
  const notAuthentic = { code: 'pair_not_authentic' };
  throwsWith(t, () => unseal([key], 'pair-2', pair), notAuthentic);
  const parts = partsOf(pair);
  for (const [index, part] of parts.entries()) {
    const bytes = Buffer.from(part, 'base64url');
    bytes[0]! ^= 1;
    const sealed = parts.with(index, bytes.toString('base64url')).join('.');
    throwsWith(
      t,
      () => unseal([key], 'pair-1', { ...pair, sealed } as never),
      notAuthentic,
      `part ${index}`,
    );
  }
});

t.test('a truncated authentication tag is rejected', async (t) => {
  const key = keyOf(newKey());
  const pair = seal(key, 'pair-1', TEXT, systemRandom);
  const [nonce, hidden, tag] = partsOf(pair);
  for (const bytes of [4, 8, 12, 15, 0]) {
    const short = Buffer.from(tag, 'base64url').subarray(0, bytes).toString('base64url');
    const sealed = [nonce, hidden, short].join('.');
    throwsWith(t, () => unseal([key], 'pair-1', { ...pair, sealed } as never), {
      code: 'pair_not_authentic',
    });
  }
});

t.test('after a rotation, the new key encrypts and both keys decrypt', async (t) => {
  const old = newKey();
  const next = newKey();
  const before = seal(keyOf(old), 'a', TEXT, systemRandom);
  const both = parsePairKeys(`# the newest first\nof-march: ${next}\n${old}\n`);
  const after = seal(both[0], 'b', TEXT, systemRandom);
  t.not('keyId' in before && before.keyId, 'keyId' in after && after.keyId);
  t.strictSame([unseal(both, 'a', before), unseal(both, 'b', after)], [TEXT, TEXT]);
  throwsWith(t, () => unseal([keyOf(old)], 'b', after), { code: 'pair_key_missing' });
});

t.test('a key is read however its file was saved, and mistakes are reported', async (t) => {
  const bytes = Buffer.from(systemRandom.bytes(32));
  const base64 = bytes.toString('base64');
  const hex = bytes.toString('hex');
  const files = {
    plain: base64,
    hex: `${hex}\n`,
    windows: `\uFEFF${base64}\r\n`,
    commented: `# of 2026\n\n${base64}   \n`,
    wide: Buffer.concat([Buffer.from([0xff, 0xfe]), Buffer.from(`${base64}\r\n`, 'utf16le')]),
  };
  const folder = t.testdir({ ...files, short: 'c2hvcnQ=\n', quoted: `"${base64}"`, empty: '\n' });
  for (const name of Object.keys(files)) {
    const [key] = await readPairKeys(`${folder}/${name}`);
    t.strictSame(Buffer.from(key?.key ?? []), bytes, name);
  }
  for (const name of ['short', 'quoted', 'empty', 'missing']) {
    const error = await readPairKeys(`${folder}/${name}`).catch((one: Error) => one);
    matches(t, error, { code: 'pair_key_invalid', message: containing(`${folder}/${name}`) });
    t.notMatch(String(error), base64, 'the error does not echo the input');
  }
});

t.test('an exported line round-trips, sealed or not', async (t) => {
  const key = keyOf(newKey());
  for (const used of [key, undefined]) {
    const line = lineOf('pair-1', seal(used, 'pair-1', TEXT, systemRandom));
    const fields = used === undefined ? ['id', 'v', 'plain'] : ['id', 'v', 'keyId', 'sealed'];
    t.strictSame(Object.keys(JSON.parse(line)), fields);
    t.equal(decryptLine(line, 1, [key]), TEXT);
  }
  for (const line of ['{', '[]', '{"id":"a","v":2,"plain":"x"}', '{"id":"a","v":1}']) {
    throwsWith(t, () => decryptLine(line, 7, [key]), {
      code: 'pair_unreadable',
      message: /^line 7 /,
    });
  }
});
