import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { seededRandom } from '../../src/runtime/random.js';
import { type InProcess, openInProcess } from '../fixtures/replicas/file-store-in-process.js';
import { evidenceOf, findEvidenceFault, SMALL_FILES } from './fixtures/file-crash-evidence.js';
import { findFault, runWorkload } from './fixtures/file-crash-workload.js';
import { FaultyFileSystem, type Harm, unsyncedFileSystem } from './fixtures/file-faulty-system.js';

const WRITER = fileURLToPath(new URL('./fixtures/file-killed-writer.js', import.meta.url));

const seed = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1e9));
/** A real process is killed at every nth system call. */
const KILLED_OF = 3;

interface Run {
  readonly calls: readonly string[];
  readonly harmed: boolean;
  readonly acknowledged: number[];
  /** Why the directory could not be opened. */
  readonly openError: unknown;
  /** The number of system calls that opening took. */
  readonly callsToOpen: number;
}

/** Runs the workload until the injected fault, or to its end. */
async function run(dataDir: string, harm: Harm | undefined, first = 1): Promise<Run> {
  mkdirSync(dataDir, { recursive: true });
  const fileSystem = new FaultyFileSystem(dataDir, harm, seededRandom(seed + (harm?.atCall ?? 0)));
  const acknowledged: number[] = [];
  let opened: InProcess | undefined;
  let openError: unknown;
  try {
    opened = openInProcess(dataDir, { ...SMALL_FILES, fileSystem });
  } catch (error) {
    openError = error;
  }
  const callsToOpen = fileSystem.calls.length;
  // A dead process cannot acknowledge anything.
  const note = (n: number): void => void (fileSystem.dead || acknowledged.push(n));
  // Errors are ignored here: the caller checks the state that the fault leaves.
  if (opened !== undefined) {
    await runWorkload(opened.connect(), note, first, evidenceOf).catch(() => undefined);
  }
  await opened?.close();
  // Data may still be only in the page cache, so a power cut exposes code that ignored the error.
  if (harm?.kind === 'fail') fileSystem.cutPower();
  const { calls, harmed } = fileSystem;
  return { calls, harmed, acknowledged, openError, callsToOpen };
}

/** Reopens and checks the directory, writes more, then reopens and checks it again. */
async function faultAfter(dataDir: string, acknowledged: readonly number[]): Promise<unknown> {
  const expected = [...acknowledged];
  for (const first of [1_001, 2_001]) {
    const opened = openInProcess(dataDir, { ...SMALL_FILES, fileSystem: unsyncedFileSystem });
    const store = opened.connect();
    const fault = (await findFault(store, expected)) ?? (await findEvidenceFault(store));
    if (fault !== undefined) return fault;
    const strange = opened.events.filter(
      ({ level, message }) =>
        level === 'error' ||
        (level === 'warn' && !/^Truncated a partial(ly written| write) /.test(message)),
    );
    if (strange.length > 0) return strange;
    await runWorkload(store, (n) => void expected.push(n), first, evidenceOf);
    await opened.close();
  }
  return undefined;
}

/** Runs once per system call with a fault at that call, and checks the invariants afterward. */
async function sweep(
  t: Test,
  harmAt: (atCall: number) => Harm,
  before?: Prepared,
): Promise<readonly string[]> {
  t.comment(`SEED=${seed}`);
  const root = t.testdir();
  const harmedCalls: string[] = [];
  for (let atCall = 1; ; atCall += 1) {
    const dataDir = join(root, String(atCall));
    if (before !== undefined) cpSync(before.dataDir, dataDir, { recursive: true });
    const result = await run(dataDir, harmAt(atCall), before === undefined ? 1 : 501);
    // Calls after opening are covered by the runs that start from an empty directory.
    if (!result.harmed || (before !== undefined && atCall > result.callsToOpen)) break;
    const call = result.calls[atCall - 1] ?? '';
    harmedCalls.push(call);
    const acknowledged = [...(before?.acknowledged ?? []), ...result.acknowledged];
    const fault = wrongOpenError(result) ?? (await faultAfter(dataDir, acknowledged));
    if (fault !== undefined) t.fail(`at call ${atCall}, ${call}: ${JSON.stringify(fault)}`);
    rmSync(dataDir, { recursive: true });
  }
  t.comment(`${harmedCalls.length} calls: ${[...new Set(harmedCalls)].join(', ')}`);
  return harmedCalls;
}

/** An I/O error must not be reported as damage, which would suggest that a file was modified. */
function wrongOpenError({ openError }: Run): string | undefined {
  const { code, message } = (openError ?? {}) as { code?: string; message?: string };
  return code === 'damaged' ? `refused as damaged: ${message}` : undefined;
}

function includesAll(t: Test, calls: readonly string[], names: string): void {
  for (const name of names.split(' ')) t.ok(calls.includes(name), `${name} was among the calls`);
}

const WRITING =
  'create write sync syncLater rename syncDirectory unlink ' +
  'chain/create chain/write chain/sync chain/syncLater chain/syncDirectory';

t.test('a crash before any system call loses nothing that was acknowledged', async (t) => {
  includesAll(t, await sweep(t, (atCall) => ({ kind: 'die', atCall })), WRITING);
});

for (const partOfWrite of [0.5, 0.99]) {
  t.test(`a crash after ${partOfWrite} of any write leaves no partial commit`, async (t) => {
    includesAll(t, await sweep(t, (atCall) => ({ kind: 'die', atCall, partOfWrite })), WRITING);
  });
}

t.test('a power cut at any system call loses nothing that was acknowledged', async (t) => {
  const cut = (atCall: number): Harm => ({ kind: 'power-cut', atCall, partOfWrite: 1 });
  includesAll(t, await sweep(t, cut), WRITING);
});

interface Prepared {
  readonly dataDir: string;
  readonly acknowledged: readonly number[];
}

/** Simulates a power cut's result: logs without their snapshot, and torn, lagging segments. */
async function interrupted(t: Test): Promise<Prepared> {
  const dataDir = join(t.testdir({ prepared: {} }), 'prepared');
  const whole = await run(join(t.testdirName, 'whole'), undefined);
  const lastRename = whole.calls.lastIndexOf('rename') + 1;
  const { acknowledged } = await run(dataDir, { kind: 'die', atCall: lastRename });
  const segments = readdirSync(join(dataDir, 'chain')).sort();
  const newest = join(dataDir, 'chain', segments.at(-1) ?? '');
  truncateSync(newest, Math.floor(statSync(newest).size / 2));
  return { dataDir, acknowledged };
}

t.test('a startup that fails at any system call is recovered by the next', async (t) => {
  const before = await interrupted(t);
  for (const kind of ['die', 'fail', 'power-cut'] as const) {
    await t.test(kind, async (t) => {
      const calls = await sweep(t, (atCall) => ({ kind, atCall, partOfWrite: 0.5 }), before);
      includesAll(t, calls, 'open sync chain/open chain/truncate chain/write');
    });
  }
});

t.test('kill -9 of a real process at any system call loses nothing acknowledged', async (t) => {
  const root = t.testdir();
  const total = (await run(join(root, 'count'), undefined)).calls.length;
  let killed = 0;
  const kill = async (atCall: number): Promise<void> => {
    const dataDir = join(root, String(atCall));
    mkdirSync(dataDir);
    const part = atCall % 2 === 0 ? '0.5' : '0';
    const child = spawn(process.execPath, [WRITER, dataDir, String(atCall), part], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [output, [, signal]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
    if (signal === 'SIGKILL') killed += 1;
    const acknowledged = output
      .split('\n')
      .filter((line) => /^\d+$/.test(line))
      .map(Number);
    const fault = await faultAfter(dataDir, acknowledged);
    if (fault !== undefined) t.fail(`at call ${atCall}: ${JSON.stringify(fault)}`);
  };
  // The sweeps above cover every call. A process takes half a second, so each run samples some.
  const calls = Array.from({ length: total }, (_, call) => call + 1);
  const drawn = calls.filter((call) => (call + seed) % KILLED_OF === 0);
  for (let at = 0; at < drawn.length; at += 2) {
    await Promise.all(drawn.slice(at, at + 2).map(kill));
  }
  t.ok(killed >= drawn.length - 3, `${killed} of ${drawn.length} were killed`);
});

t.test('a system call that fails once affects only its own commits', async (t) => {
  for (const errorCode of ['EIO', 'ENOSPC']) {
    const fail = (atCall: number): Harm => ({ kind: 'fail', atCall, errorCode, partOfWrite: 0.5 });
    includesAll(t, await sweep(t, fail), WRITING);
  }
});
