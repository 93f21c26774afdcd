/** The test vectors: they are current, and `halo-verify` gives the expected result for each. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHaloVerify } from '#apps/verify/program.js';
import { publicHexOf, TEST_KEYS } from '../../fixtures/audit/chains.js';
import { allCases, caseLine } from '../../fixtures/audit/vectors.js';
import { containing, matches } from '../../fixtures/match.js';

const folder = join(process.cwd(), 'test/vectors');
const cases = allCases();

/** Returns the command's JSON output and exit code. */
async function runVerify(...args: readonly string[]) {
  let out = '';
  const console = {
    environment: {},
    out: (text: string) => {
      out += text;
    },
    err: (text: string) => t.comment(text),
  };
  const exitCode = await runHaloVerify([...args, '--json'], console, { isTerminal: false });
  return { exitCode, result: out === '' ? undefined : JSON.parse(out) };
}

const USAGE_ERROR = { status: 'usage', pinned: false, records: 0 };

/** Converts a result to the test vectors' format. */
function expectedOf({ status, pinned, records, firstBad, endBad, unchecked, restores }: any) {
  t.ok(endBad === undefined || endBad.check === 'end');
  return {
    status,
    pinned,
    records,
    ...(firstBad === undefined ? {} : { seq: firstBad.seq, check: firstBad.check }),
    ...(endBad === undefined ? {} : { endSeq: endBad.seq }),
    ...(unchecked === undefined ? {} : { unchecked }),
    ...(restores === undefined ? {} : { restores }),
  };
}

t.test('the vectors in the folder are those that the generator writes', async (t) => {
  const named = cases.map(({ name }) => name);
  t.equal(new Set(named).size, named.length, 'names are unique');
  t.equal(readFileSync(join(folder, 'cases.jsonl'), 'utf8'), cases.map(caseLine).join(''));
  for (const { files } of cases) {
    for (const [path, content] of files) {
      t.ok(readFileSync(join(folder, path)).equals(content), path);
    }
  }
  t.equal(
    publicHexOf(TEST_KEYS[0]),
    'd75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a',
    'signed with the keys of RFC 8032',
  );
});

t.test('halo-verify returns the expected result for every vector', async (t) => {
  const exitCodes = { verified: 0, tampered: 10, incomplete: 11, unreadable: 12, usage: 2 };
  const keys = t.testdir(
    Object.fromEntries(cases.map(({ name, key }) => [name, `${key ?? ''}\n`])),
  );
  for (const { name, files: _, file, directory, dataDir, key, checkpoint, ...wanted } of cases) {
    const args = [join(folder, file ?? directory ?? dataDir ?? '')];
    if (dataDir !== undefined) args.unshift('--data-dir');
    if (key !== undefined) args.push('--key', join(keys, name));
    if (checkpoint !== undefined) args.push('--checkpoint', join(folder, checkpoint));
    const { exitCode, result } = await runVerify(...args);
    t.equal(exitCode, exitCodes[wanted.status], `exit code of ${name}`);
    t.strictSame(result === undefined ? USAGE_ERROR : expectedOf(result), wanted, name);
  }
});

t.test('the format page lists every check that the vectors use', async (t) => {
  const page = readFileSync(join(process.cwd(), 'docs/reference/audit-format.md'), 'utf8');
  const checks = new Set(cases.flatMap(({ check }) => check ?? []));
  for (const check of checks) matches(t, page, containing(`\`${check}\``), check);
  t.ok(existsSync(join(folder, 'verify.py')));
});
