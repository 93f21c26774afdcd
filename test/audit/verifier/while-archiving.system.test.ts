/** Retention moves records while `halo-verify` reads them, which is not tampering. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import type { ChainLocation } from '#apps/verify/chain-location.js';
import { type Removed, verifyChain } from '#apps/verify/verify-chain.js';
import { ChainBuilder, exportOf } from '../../fixtures/audit/chains.js';
import { matches } from '../../fixtures/match.js';
import { findPostgres } from '../../fixtures/postgres/binaries.js';
import { openDatabases } from '../../fixtures/postgres/database.js';
import { mustRunSync } from '../../fixtures/programs/child.js';

const SEGMENT = 100;
/** Four pages of a database. */
const LIVE = 900;
/** The last 200 are written after the verification began. */
const { records, lines } = new ChainBuilder().addSome(LIVE + 199);
const databases = await openDatabases();
t.teardown(() => databases.stop());

interface Log {
  readonly location: ChainLocation;
  /** Afterward, the log starts at `seq`. Synchronous, so that it fits between two reads. */
  removeBefore(seq: number): void;
}

const nameOf = (from: number): string => `${String(from).padStart(16, '0')}.jsonl`;
const textFrom = (from: number): string => exportOf(lines.slice(from, from + SEGMENT));
const startsBefore = (seq: number): number[] =>
  Array.from({ length: seq / SEGMENT }, (_, at) => at * SEGMENT);

async function inFiles(dataDir: string): Promise<Log> {
  const path = (from: number) => join(dataDir, 'chain', nameOf(from));
  mkdirSync(join(dataDir, 'chain'));
  for (const from of startsBefore(LIVE)) writeFileSync(path(from), textFrom(from));
  const removeBefore = (seq: number): void => {
    if (seq >= LIVE) writeFileSync(path(seq), textFrom(seq));
    for (const from of startsBefore(seq)) rmSync(path(from), { force: true });
  };
  return { location: { kind: 'data-dir', dataDir }, removeBefore };
}

function insertion(from: number, to: number): string {
  const part = records.slice(from, to);
  const rows = part.map(
    ({ seq, ref, prevHash, hash, text }) =>
      `(${seq}, '${ref}', '${prevHash}', '${hash}', '${text}')`,
  );
  return `
    INSERT INTO halo_audit (seq, ref, prev_hash, hash, record) VALUES ${rows.join(', ')};
    UPDATE halo_audit_head SET seq = ${to - 1}, hash = '${part.at(-1)?.hash}';`;
}

async function inDatabase(): Promise<Log> {
  const { bin, env } = await findPostgres();
  const { name, url } = await databases.database();
  const words = ['--no-psqlrc', '--set=ON_ERROR_STOP=1', databases.server.superuserUrl(name)];
  const sql = (input: string) => mustRunSync(join(bin, 'psql'), words, { env, input });
  sql(insertion(0, LIVE));
  const removeBefore = (seq: number): void => {
    if (seq >= LIVE) sql(insertion(LIVE, seq + SEGMENT));
    sql(`DELETE FROM halo_audit WHERE seq < ${seq}`);
  };
  return { location: { kind: 'database', url, insecureTls: false }, removeBefore };
}

for (const open of [inFiles, inDatabase]) {
  const setUp = async (t: Test) => {
    const directory = t.testdir();
    const archiveDir = join(directory, 'archive');
    const log = await open(directory);
    const archiveBefore = (seq: number): void => {
      mkdirSync(archiveDir, { recursive: true });
      for (const from of startsBefore(seq)) {
        writeFileSync(join(archiveDir, `${nameOf(from)}.gz`), gzipSync(textFrom(from)));
      }
      log.removeBefore(seq);
    };
    /** Each change follows the reading of one chunk. */
    const verify = (changes: (() => void)[], removed: Removed = { archiveDir }) =>
      verifyChain(log.location, {}, () => changes.shift()?.(), removed);
    return { archiveDir, log, archiveBefore, verify };
  };

  for (const steps of [[700], [200, 400, 600, 800], [LIVE + SEGMENT]]) {
    t.test(`${open.name}: a log verifies while it is archived up to ${steps}`, async (t) => {
      const { archiveBefore, verify } = await setUp(t);
      archiveBefore(SEGMENT);
      const changes = steps.map((seq) => () => archiveBefore(seq));
      const result = await verify([() => undefined, ...changes]);
      t.equal(result.finding, undefined);
      t.ok(result.records >= LIVE && result.records === result.head!.seq + 1, 'each is read once');
    });
  }

  t.test(`${open.name}: the first archive can appear during a verification`, async (t) => {
    const { archiveBefore, verify } = await setUp(t);
    matches(t, await verify([() => archiveBefore(700)]), { status: 'verified', records: LIVE });
  });

  t.test(`${open.name}: without archives, only the beginning is missing`, async (t) => {
    const { archiveBefore, verify } = await setUp(t);
    const expected = { status: 'incomplete', records: 200, finding: { check: 'beginning' } };
    matches(t, await verify([() => archiveBefore(700)], {}), expected);
  });

  t.test(`${open.name}: an archive can be deleted during a verification`, async (t) => {
    const { archiveDir, archiveBefore, verify } = await setUp(t);
    archiveBefore(700);
    const deleteTwo = (): void => {
      for (const from of startsBefore(200)) rmSync(join(archiveDir, `${nameOf(from)}.gz`));
    };
    const expected = { status: 'incomplete', records: 700, finding: { check: 'beginning' } };
    matches(t, await verify([deleteTwo]), expected);
  });

  t.test(`${open.name}: records that vanish without an archive are tampering`, async (t) => {
    const { log, archiveBefore, verify } = await setUp(t);
    archiveBefore(SEGMENT);
    const result = await verify([() => undefined, () => log.removeBefore(800)]);
    matches(t, result, { status: 'tampered', finding: { check: 'seq' } });
  });
}
