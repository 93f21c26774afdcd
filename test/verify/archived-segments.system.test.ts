/** Audit log segments that an operator has moved out of a data directory. */
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { VerifiedPrefix } from '../../src/actors/audit/chain/verified-prefix.js';
import type { Keyring, SigningKey } from '../../src/audit-format/keyring.js';
import { CodedError } from '../../src/runtime/failure.js';
import { silentLog } from '../../src/runtime/log/log.js';
import { openCpuPool } from '../../src/runtime/threads/cpu-pool.js';
import type { ChainedRecord, EvidenceStore } from '../../src/storage/evidence-store.js';
import { ChainBuilder, TEST_KEYS } from '../fixtures/audit/chains.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { runCommand } from '../fixtures/programs/halo-program.js';
import { ADMIN_TOKEN, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';

// Unreferenced threads do not keep the process alive, but each test waits for them.
keepAlive(t);

/** Near the record size limit, so that few records fill a 16 MiB segment. */
const LARGE = 'y'.repeat(200_000);
const LARGE_TO_FILL = 85;

function segmentsOf(dataDir: string): string[] {
  return readdirSync(join(dataDir, 'chain')).sort();
}

/** Archives the oldest segment, and returns its number of records. */
function archive(dataDir: string, folder: string): number {
  const [oldest = ''] = segmentsOf(dataDir);
  mkdirSync(folder, { recursive: true });
  renameSync(join(dataDir, 'chain', oldest), join(folder, oldest));
  return readFileSync(join(folder, oldest), 'utf8').trimEnd().split('\n').length;
}

t.test('a server continues without an archived segment, and the chain verifies', async (t) => {
  const installation = newInstallation();
  const path = (name: string): string => join(installation.directory, name);
  const dataDir = path('data');
  const decide = async (server: HaloServer, note: string): Promise<string> => {
    const answer = await server.admin('POST', '/api/v1/decisions', {
      principal: { type: 'Agent', id: 'a' },
      action: 'tool:call',
      resource: { type: 'Tool', id: 't' },
      context: { note },
    });
    if (answer.status !== 200) throw new Error(answer.text.slice(0, 500));
    return answer.json.ref;
  };
  let server = await HaloServer.start(installation, ['--data-dir', dataDir]);
  t.teardown(() => server.stop('SIGKILL'));
  const first = await decide(server, 'small');
  for (let n = 0; n < LARGE_TO_FILL; n += 1) await decide(server, LARGE);
  t.equal(segmentsOf(dataDir).length, 2, 'a full segment is followed by another');
  await server.stop();
  const archived = archive(dataDir, path('archive'));

  server = await HaloServer.start(installation, ['--data-dir', dataDir]);
  const last = await decide(server, 'small');
  matches(t, (await server.admin('GET', `/v1/evidence/by-ref/${last}`)).json, { pending: false });
  t.equal((await server.admin('GET', `/v1/evidence/by-ref/${first}`)).status, 404);
  const page = await server.admin('GET', '/api/v1/audit?limit=1');
  t.equal(page.json.items[0].seq, archived, 'starts at the oldest remaining record');
  const to = ['--url', server.url, '--token-file', path('operator')];
  writeFileSync(path('operator'), ADMIN_TOKEN, { mode: 0o600 });
  const exported = await runCommand('halo', 'audit', 'export', path('rest.jsonl'), ...to);
  t.equal(exported.code, 0, exported.err);
  await server.stop();

  const verdict = async (...args: string[]): Promise<unknown> =>
    JSON.parse((await runCommand('halo-verify', ...args, '--json')).out);
  const beginning = { status: 'incomplete', firstBad: { seq: 0, check: 'beginning' } };
  matches(t, await verdict(path('rest.jsonl')), beginning);
  matches(t, await verdict('--data-dir', dataDir), beginning);
  for (const name of segmentsOf(dataDir)) {
    renameSync(join(dataDir, 'chain', name), join(path('archive'), name));
  }
  matches(t, await verdict(path('archive')), { status: 'verified' }, 'all in one directory again');
});

/** A `VerifiedPrefix` over an audit log that returns the current `chain.records` on each read. */
function watched(t: Test, key: SigningKey, records: readonly ChainedRecord[]) {
  const chain = { records };
  const page = async (afterSeq: number, limit: number): Promise<ChainedRecord[]> =>
    chain.records.filter(({ seq }) => seq > afterSeq).slice(0, limit);
  const keyring = { find: (id: string) => (id === key.id ? key : undefined) } as Keyring;
  const logged: string[] = [];
  const capture = (_: unknown, message: string): void => void logged.push(message);
  const log = { ...silentLog, warn: capture, error: capture };
  const pool = openCpuPool(
    new URL('../../src/actors/audit/chain/cpu-tasks.js', import.meta.url),
    1,
  );
  t.teardown(() => pool.close());
  const store = { page, mode: 'direct' } as unknown as EvidenceStore;
  return { chain, pool, logged, prefix: new VerifiedPrefix(store, pool, keyring, log) };
}

t.test('a server verifies signatures even if the first segments are archived', async (t) => {
  const { records } = new ChainBuilder().addSome(30);
  const verifiedUpTo = (rest: readonly ChainedRecord[], key: SigningKey): Promise<number> =>
    watched(t, key, rest).prefix.refresh();
  const left = records.slice(10);
  const forged = left.map((record) =>
    record.seq === 20 ? { ...record, text: record.text.replace(/(?<="sig":")./, flipped) } : record,
  );
  t.equal(await verifiedUpTo(records, TEST_KEYS[1]), 30, 'the genesis names its key');
  t.equal(await verifiedUpTo(left, TEST_KEYS[0]), 30);
  t.equal(await verifiedUpTo(forged, TEST_KEYS[0]), -1);
  t.equal(await verifiedUpTo(left, TEST_KEYS[1]), -1, 'the signer is unknown');
});

t.test('only a modified record raises an alarm', async (t) => {
  const { records } = new ChainBuilder().addSome(650);
  const { chain, pool, logged, prefix } = watched(t, TEST_KEYS[0], records.slice(0, 1));
  t.comment('the log grows during three concurrent reads, and the pool rejects some tasks');
  const { run } = pool;
  let runs = 0;
  pool.run = async (...task) => {
    runs += 1;
    if (runs % 3 === 0) throw new CodedError('overloaded', 'Too many tasks are queued.');
    return run(...task);
  };
  const look = async (): Promise<void> => {
    for (let looks = 0; looks < 500 && prefix.upTo < 600; looks += 1) {
      chain.records = records.slice(0, Math.min(chain.records.length + 5, 601));
      await prefix.refresh().catch(() => undefined);
    }
  };
  await Promise.all([look(), look(), look()]);
  pool.run = run;
  t.comment('the segments of what was verified are moved away');
  chain.records = records.slice(610);
  t.equal(await prefix.refresh(), 650);
  t.strictSame(logged, []);
  chain.records = records.slice(0, 600);
  t.equal(await prefix.refresh(), 63, 'it starts over');
  matches(t, logged, [/records have changed/]);
});

function flipped(digit: string): string {
  return digit === '0' ? '1' : '0';
}
