import { once } from 'node:events';
import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { systemRandom } from '#runtime/random.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { lockDirectory } from '#storage/file/directory/directory-lock.js';
import { rejectsWith } from '../fixtures/match.js';
import { Child, succeeds } from '../fixtures/programs/child.js';

const CONTENDER = fileURLToPath(new URL('./fixtures/file-lock-contender.js', import.meta.url));
const CONTENDERS = 20;
const RACES = 2;
const seedBase = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1e9));

/** A child process that contends for the directory lock on command. */
class Contender {
  readonly child: Child;
  private readonly lines: AsyncIterableIterator<string>;

  constructor(dataDir: string, seed = '', prefix: readonly string[] = []) {
    const [command = process.execPath, ...rest] = [...prefix, process.execPath];
    this.child = new Child(command, [...rest, CONTENDER, dataDir, seed], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.lines = createInterface({ input: this.child.stdout })[Symbol.asyncIterator]();
  }

  async line(): Promise<string> {
    const { value } = await this.lines.next();
    return value ?? 'ended';
  }

  async contend(): Promise<string> {
    this.child.stdin.write('go\n');
    return this.line();
  }

  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    await this.child.stop(signal);
  }
}

async function outcome(dataDir: string, prefix: readonly string[] = []): Promise<string> {
  const contender = new Contender(dataDir, '', prefix);
  await contender.line();
  const line = await contender.contend();
  await contender.end();
  return line;
}

function lockNames(dataDir: string): string[] {
  return readdirSync(dataDir).filter((name) => name.startsWith('lock-'));
}

t.test('exactly one of twenty processes that race for a stale lock gets it', async (t) => {
  t.comment(`SEED=${seedBase}`);
  const dataDir = t.testdir();
  t.equal(await outcome(dataDir), 'held', 'despite a killed holder’s stale socket');
  for (let race = 0; race < RACES; race += 1) {
    const contenders = Array.from(
      { length: CONTENDERS },
      (_, i) => new Contender(dataDir, String(seedBase + race * CONTENDERS + i)),
    );
    await Promise.all(contenders.map((contender) => contender.line()));
    const lines = await Promise.all(contenders.map((contender) => contender.contend()));
    t.equal(lines.filter((line) => line === 'held').length, 1, `one holder in race ${race}`);
    t.equal(
      lines.filter((line) => line === 'directory_held').length,
      CONTENDERS - 1,
      'the others are rejected',
    );
    await Promise.all(contenders.map((contender) => contender.end()));
    t.equal(
      lockNames(dataDir).filter((name) => !name.includes('tmp')).length,
      1,
      'stale sockets were removed',
    );
  }
});

t.test('a directory is free after kill -9 of its holder, and held until then', async (t) => {
  const dataDir = t.testdir();
  const holder = new Contender(dataDir);
  await holder.line();
  t.equal(await holder.contend(), 'held');
  t.equal(await outcome(dataDir), 'directory_held');
  t.equal(await outcome(dataDir), 'directory_held');
  await holder.end();
  t.equal(await outcome(dataDir), 'held');
});

t.test('a paused holder keeps the lock against any number of contenders', async (t) => {
  const dataDir = t.testdir();
  const holder = new Contender(dataDir);
  await holder.line();
  t.equal(await holder.contend(), 'held');
  holder.child.signal('SIGSTOP');
  t.teardown(() => holder.end());
  for (let i = 0; i < 3; i += 1) t.equal(await outcome(dataDir), 'directory_held');
  holder.child.signal('SIGCONT');
  t.equal(await outcome(dataDir), 'directory_held');
});

t.test('the lock does not depend on process IDs or network namespaces', async (t) => {
  const unshare = ['unshare', '--pid', '--fork', '--kill-child', '--net'];
  if (!succeeds(unshare[0] ?? '', [...unshare.slice(1), 'true'])) {
    t.pass('namespaces', { skip: 'this user cannot create PID and network namespaces' });
    return;
  }
  const dataDir = t.testdir();
  const holder = new Contender(dataDir, '', unshare);
  t.teardown(() => holder.end());
  await holder.line();
  t.equal(await holder.contend(), 'held', 'as pid 1 of its namespace');
  t.equal(await outcome(dataDir, unshare), 'directory_held', 'another pid 1');
  t.equal(await outcome(dataDir), 'directory_held', 'outside the namespace');
  await holder.end();
  t.equal(await outcome(dataDir, unshare), 'held', 'free after kill -9, the same pid again');
});

t.test('a data directory with a path longer than a socket address can be held', async (t) => {
  const dataDir = join(t.testdir(), 'a'.repeat(100), 'b'.repeat(100));
  mkdirSync(dataDir, { recursive: true });
  const environment = { dataDir, fileSystem: systemFileSystem, random: systemRandom };
  const lock = await lockDirectory(environment);
  await rejectsWith(t, lockDirectory(environment), { code: 'directory_held' });
  lock.release();
  lock.release();
  (await lockDirectory(environment)).release();
});

t.test('a slow process releases a lock number below that of a newer holder', async (t) => {
  // A short path: this test binds a socket of its own.
  const dataDir = mkdtempSync(join(tmpdir(), 'halos-lock-'));
  t.teardown(() => rmSync(dataDir, { recursive: true }));
  const environment = { dataDir, fileSystem: systemFileSystem, random: systemRandom };
  // An outdated listing makes this process claim lock 1 although lock 2 is held.
  let listings = 0;
  const slow: FileSystem = {
    ...systemFileSystem,
    list: (path) => {
      listings += 1;
      return listings === 1 ? [] : systemFileSystem.list(path);
    },
  };
  const later = createServer();
  t.teardown(() => later.close());
  later.listen(join(dataDir, 'later.sock'));
  await once(later, 'listening');
  linkSync(join(dataDir, 'later.sock'), join(dataDir, 'lock-2.sock'));
  await rejectsWith(t, lockDirectory({ ...environment, fileSystem: slow }), {
    code: 'directory_held',
  });
  t.strictSame(lockNames(dataDir), ['lock-2.sock']);
});

t.test('a file that is not a socket does not lock the directory', async (t) => {
  const dataDir = t.testdir();
  writeFileSync(join(dataDir, 'lock-7.sock'), '');
  const lock = await lockDirectory({ dataDir, fileSystem: systemFileSystem, random: systemRandom });
  t.strictSame(lockNames(dataDir), ['lock-8.sock']);
  lock.release();
  t.strictSame(lockNames(dataDir), ['lock-8.sock'], 'the highest number never goes down');
});

t.test('the storage thread holds its directory until it is closed', async (t) => {
  const dataDir = t.testdir();
  const first = await startStorageThread({ dataDir });
  await rejectsWith(t, startStorageThread({ dataDir }), { code: 'directory_held' });
  t.equal(await outcome(dataDir), 'directory_held');
  await first.close();
  const second = await startStorageThread({ dataDir });
  await second.close();
  await second.close();
});
