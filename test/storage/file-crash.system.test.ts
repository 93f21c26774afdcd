/** The file backend loses nothing that it acknowledged, whichever system call a fault hits. */
import { readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import {
  includesAll,
  killAtEvery,
  type Prepared,
  run,
  sweep,
  sweepErrors,
  sweepWrites,
  WRITING,
} from './fixtures/file-crash-sweep.js';
import type { Harm } from './fixtures/file-faulty-system.js';

/** The sweeps cover every call. A process takes half a second, so each run kills only some. */
const KILLED_OF = 12;

t.test('a crash before any system call loses nothing that was acknowledged', async (t) => {
  includesAll(t, await sweep(t, (atCall) => ({ kind: 'die', atCall })), WRITING);
});

for (const partOfWrite of [0.5, 0.99]) {
  t.test(`a crash after ${partOfWrite} of any write leaves no partial commit`, async (t) => {
    await sweepWrites(t, partOfWrite);
  });
}

t.test('a power cut at any system call loses nothing that was acknowledged', async (t) => {
  const cut = (atCall: number): Harm => ({ kind: 'power-cut', atCall, partOfWrite: 1 });
  includesAll(t, await sweep(t, cut), WRITING);
});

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
      const calls = await sweep(t, (atCall) => ({ kind, atCall, partOfWrite: 0.5 }), { before });
      includesAll(t, calls, 'open sync chain/open chain/truncate chain/write');
    });
  }
});

t.test('kill -9 of a real process loses nothing acknowledged', (t) => killAtEvery(t, KILLED_OF));

t.test('a system call that fails once affects only its own commits', (t) => sweepErrors(t, 'EIO'));
