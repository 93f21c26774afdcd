/** `halo-server import` rejects unusable data, databases and options without changing anything. */
import { createHash } from 'node:crypto';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { historyKey } from '#actors/releases/history.js';
import { runHaloServer } from '#apps/server/commands/program.js';
import { seededRandom } from '#runtime/random.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { matches } from '#test/fixtures/match.js';
import { openDatabases } from '#test/fixtures/postgres/database.js';
import { eventually, HaloServer, newInstallation } from '#test/fixtures/programs/halo-server.js';
import {
  type RanInProcess,
  runInProcess,
  urlFileOf,
} from '#test/fixtures/programs/run-in-process.js';
import { newSigningKeyPem } from '#test/fixtures/replicas/chaining-replica.js';
import { openInProcess } from '#test/fixtures/replicas/file-store-in-process.js';
import { makeStoppedDirectory } from '#test/fixtures/stopped-directory.js';

const databases = await openDatabases();
t.teardown(() => databases.stop());
const database = await databases.database();
const urlFile = urlFileOf(database.ownerUrl);
const seed = Math.floor(Math.random() * 1e9);
const whole = t.testdir();
await makeStoppedDirectory(whole, { seed, commits: 120, logBytesMin: 10_000 });

function importFrom(dataDir: string, ...more: string[]): Promise<RanInProcess> {
  const place = more.includes('--database-url-file') ? [] : ['--database-url-file', urlFile];
  const args = ['import', '--from-data-dir', dataDir, ...place, ...more];
  return runInProcess(runHaloServer, args);
}

function copyOf(t: Test): string {
  const copy = join(t.testdir({}), 'data');
  cpSync(whole, copy, { recursive: true });
  return copy;
}

/** A hash of the directory's file names and contents. */
function fingerprint(dataDir: string): string {
  const sum = createHash('sha256');
  for (const name of readdirSync(dataDir, { recursive: true }).map(String).sort()) {
    const path = join(dataDir, name);
    sum.update(`${name}\n`);
    if (statSync(path).isFile()) sum.update(readFileSync(path));
  }
  return sum.digest('hex');
}

/** Asserts that the import exits with code 3 and the reason, and leaves the directory unchanged. */
async function assertRejected(
  t: Test,
  dataDir: string,
  expectedMessage: RegExp,
  ...more: string[]
): Promise<void> {
  const before = fingerprint(dataDir);
  matches(t, await importFrom(dataDir, ...more), { exitCode: 3, out: '', err: expectedMessage });
  t.equal(fingerprint(dataDir), before, 'nothing in the directory has changed');
}

function fileIn(dataDir: string, folder: string, which: number): string {
  const names = readdirSync(join(dataDir, folder)).filter((name) => name.endsWith('.jsonl'));
  return join(dataDir, folder, names.sort().at(which) ?? '');
}

t.test('an altered experiment history is rejected', async (t) => {
  const release = (id: string): string =>
    `{id: ${id}, current: a, metrics: {e: {}}, experiment: ` +
    `{name: try-${id}, candidate: b, share: 0.1}}`;
  const folder = t.testdir({
    policy: { 'releases.yaml': `releases: [${release('altered')}, ${release('intact')}]` },
  });
  const dataDir = join(folder, 'data');
  const installation = newInstallation();
  const policy = ['--policy-dir', join(folder, 'policy')];
  const server = await HaloServer.start(installation, ['--data-dir', dataDir], policy);
  t.teardown(() => server.stop('SIGKILL'));
  const started = async () => (await server.admin('GET', '/api/v1/experiments')).json.items;
  await eventually(async () => (await started())?.length === 2, 30_000);
  await server.stop('SIGTERM');

  const files = openInProcess(dataDir);
  const store = files.connect();
  const key = historyKey('experiment', 'altered');
  const body = (await store.documents([key]))[0]?.body.replace('0.1', '0.2') ?? '';
  await store.commit({ streams: [], position: await store.position() }, () => ({
    documents: [{ op: 'put', ...key, body, expiresAtMs: null }],
  }));
  await files.close();
  const error = new RegExp(`The history of ${key.id} was altered.*history_invalid`);
  await assertRejected(t, dataDir, error, '--signing-key-file', installation.keyFile);
});

t.test('a directory that has no data or is in use is rejected', async (t) => {
  const empty = t.testdir({ empty: {}, file: '' });
  await assertRejected(t, join(empty, 'empty'), /No server data found .*data_dir_unusable/);
  matches(t, await importFrom(join(empty, 'none')), { exitCode: 3, err: /ENOENT.*unusable/ });
  matches(t, await importFrom(join(empty, 'file')), { exitCode: 3, err: /ENOTDIR.*unusable/ });
  const dataDir = copyOf(t);
  const held = await startStorageThread({ dataDir });
  matches(t, await importFrom(dataDir), {
    exitCode: 3,
    err: /Another process.*\(directory_held\)/,
  });
  await held.close();
});

t.test('a damaged audit log or a missing signing key is rejected', async (t) => {
  const dataDir = copyOf(t);
  const segment = fileIn(dataDir, 'chain', 1);
  const text = readFileSync(segment, 'utf8');
  const seq = Number.parseInt(segment.slice(-22), 10);
  writeFileSync(segment, text.replace('"kind":"test.happened"', '"kind":"test.happenes"'));
  await assertRejected(
    t,
    dataDir,
    new RegExp(`Audit record ${seq} failed the hash .*\\(chain_invalid\\)`),
  );

  renameSync(segment, `${segment}.away`);
  await assertRejected(
    t,
    dataDir,
    new RegExp(`is missing records ${seq} to ${seq + 49}: .*chain_archived`),
  );
  writeFileSync(segment, text);
  const first = fileIn(dataDir, 'chain', 0);
  renameSync(first, join(dataDir, 'archived'));
  await assertRejected(t, dataDir, /is missing records 0 to 49: restore .*\(chain_archived\)/);
  renameSync(join(dataDir, 'archived'), first);

  const checkpoints = join(dataDir, 'published-checkpoints.json');
  const lost = { checkpoints: [{ seq: 20, hash: 'a'.repeat(64) }] };
  writeFileSync(checkpoints, JSON.stringify(lost));
  await assertRejected(t, dataDir, /is missing the published checkpoint 20.*\(chain_rewound\)/);
  rmSync(checkpoints);

  const key = join(dataDir, 'signing-key.pem');
  writeFileSync(key, newSigningKeyPem());
  await assertRejected(
    t,
    dataDir,
    /does not contain the audit log’s current signing key.*\(signing_key_missing\)/,
  );
  rmSync(key);
  await assertRejected(
    t,
    dataDir,
    /No signing key found at .*--signing-key-file.*\(signing_key_missing\)/,
  );
});

t.test('a database that is unmigrated, not empty or behind in time is rejected', async (t) => {
  const bare = urlFileOf((await databases.emptyDatabase()).ownerUrl);
  await assertRejected(
    t,
    whole,
    /run halo-server migrate.*schema_behind/,
    '--database-url-file',
    bare,
  );
  const full = await databases.database();
  await full.sql("INSERT INTO halo_leases VALUES ('controller', 'rep', 1, now())");
  const used = ['--database-url-file', urlFileOf(full.ownerUrl)];
  await assertRejected(t, whole, /rows in halo_leases: .*\(database_not_empty\)/, ...used);
  const ahead = t.testdir();
  await makeStoppedDirectory(ahead, { seed, commits: 3, aheadMs: 3_600_000 });
  await assertRejected(t, ahead, /clock is 3\d{3} s behind .*\(database_clock_behind\)/);
});

t.test('any corrupted byte is rejected', async (t) => {
  const random = seededRandom(seed);
  const below = (bound: number): number => Math.floor(random.fraction() * bound);
  const dataDir = copyOf(t);
  const files = ['', 'chain'].flatMap((folder) =>
    readdirSync(join(dataDir, folder))
      .filter((name) => name.endsWith('.jsonl'))
      .map((name) => join(dataDir, folder, name)),
  );
  t.ok(
    files.some((path) => path.includes('snapshot')),
    'there is a snapshot',
  );
  for (let flip = 0; flip < 200; flip += 1) {
    const path = files[flip % files.length] ?? '';
    const bytes = readFileSync(path);
    // Spares the last byte: the newest segment's final line feed is repaired from the log.
    const at = below(bytes.length - 1);
    const changed = Buffer.from(bytes);
    changed[at] = (changed[at] ?? 0) ^ (1 << below(8));
    writeFileSync(path, changed);
    const { exitCode, err } = await importFrom(dataDir);
    const isRejected = exitCode === 3 && /\((damaged|incompatible|chain_invalid)\)/.test(err);
    if (!isRejected) t.fail(`seed ${seed}: byte ${at} of ${path}: ${exitCode} ${err}`);
    writeFileSync(path, bytes);
  }
  appendFileSync(fileIn(dataDir, '', -2), '01234567 [17');
  const left =
    /Skipping the last 12 bytes of .*log-\d+\.jsonl: they belong to a write that was never/;
  matches(t, await importFrom(dataDir), { exitCode: 0, err: left }, 'the database was still empty');
});

t.test('invalid usage exits with code 2', async (t) => {
  mkdirSync(join(t.testdir({}), 'x'));
  const wrong = [[], ['--from-data-dir', 'x'], ['--database-url-file', 'x'], ['--data-dir', 'x']];
  for (const args of wrong) {
    t.equal((await runInProcess(runHaloServer, ['import', ...args])).exitCode, 2, args.join(' '));
  }
});
