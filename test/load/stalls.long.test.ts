/** How a load run finds its stalls, and what it names as their causes. */
import { setTimeout as wait } from 'node:timers/promises';
import t from 'tap';
import { nowMs } from '#load/generators/open-loop.js';
import { type Stall, StallList } from '#load/generators/stalls.js';
import { describePauses, explainStalls } from '#load/harness/stalls/causes.js';
import { type Recording, recordDuring, type Sample } from '#load/harness/stalls/recording.js';
import type { ServerProcess } from '#load/servers/server-process.js';

const MEDIAN_MS = 10;
const STALL: Stall = { fromMs: 1_000, untilMs: 1_220, slowestMs: 210, sentLateMs: 1 };

function causeOf(recording: Partial<Recording>, stall = STALL): [boolean, string] {
  const [pause] = explainStalls([stall], MEDIAN_MS, { samples: [], idlePauses: [], ...recording });
  return [pause!.isOurs, pause!.text];
}

function running(atMs: number, ...events: string[]): Sample {
  return { atMs, threads: [], statements: events.map((event) => ({ event, ageMs: 150 })) };
}

function thread(atMs: number, ranMs: number, waitedForCoreMs: number): Sample {
  return { atMs, statements: [], threads: [{ name: 'thread 7', ranMs, waitedForCoreMs }] };
}

t.test('slow requests that overlap are one stall', async (t) => {
  const list = new StallList();
  list.record(100, 100, 120);
  list.record(200, 201, 350);
  list.record(280, 310, 351);
  list.record(900, 900, 960);
  t.strictSame(list.stalls, [
    { fromMs: 200, untilMs: 351, slowestMs: 150, sentLateMs: 30 },
    { fromMs: 900, untilMs: 960, slowestMs: 60, sentLateMs: 0 },
  ]);
});

t.test('a pause of the host, its disk or the generator is not ours', async (t) => {
  const idlePauses = [[], [{ fromMs: 1_010, untilMs: 1_190 }]];
  t.strictSame(causeOf({ idlePauses, samples: [running(1_195, 'Lock:tuple')] }), [
    false,
    'the host stopped an idle process too, for 180 ms',
  ]);
  t.strictSame(causeOf({ samples: [running(1_160, 'LWLock:WALWrite', 'IO:WalSync')] }), [
    false,
    'PostgreSQL waited 150 ms for the disk (LWLock:WALWrite, IO:WalSync)',
  ]);
  t.strictSame(causeOf({}, { ...STALL, sentLateMs: 170 }), [
    false,
    'the load generator sent a request 170 ms late',
  ]);
});

t.test('a slow statement, a busy thread and busy cores are ours', async (t) => {
  t.strictSame(causeOf({ samples: [running(1_160, 'Lock:tuple')] }), [
    true,
    'a statement ran 150 ms (Lock:tuple)',
  ]);
  const reading = [running(1_160, 'CPU'), running(1_185, 'IO:DataFileRead')];
  t.strictSame(causeOf({ samples: reading }), [
    true,
    'a statement ran 150 ms (CPU, IO:DataFileRead)',
  ]);
  t.strictSame(causeOf({ samples: [thread(990, 500, 0), thread(1_230, 690, 0)] }), [
    true,
    'thread 7 ran for 190 ms',
  ]);
  t.strictSame(causeOf({ samples: [thread(990, 500, 40), thread(1_230, 510, 200)] }), [
    true,
    'the cores were busy, and thread 7 waited 160 ms for one',
  ]);
});

t.test('what is too short, or happened at another time, does not clear Halos', async (t) => {
  const idlePauses = [[{ fromMs: 700, untilMs: 1_020 }]];
  t.strictSame(causeOf({ idlePauses, samples: [running(2_000, 'IO:WalSync')] }), [
    true,
    'the samples show no cause',
  ]);
});

t.test('the report lists the three longest pauses above the limit', async (t) => {
  const stalls = [55, 90, 300, 70, 80].map((slowestMs) => ({ ...STALL, slowestMs }));
  const pauses = explainStalls(stalls, MEDIAN_MS, { samples: [], idlePauses: [] });
  t.strictSame(describePauses(pauses, 50), [
    ...[290, 80, 70].map((ms) => `A pause of ${ms} ms: the samples show no cause.`),
    'Further pauses above 50 ms: 1.',
  ]);
  t.strictSame(describePauses(pauses, 300), [
    'No request at the steady rate met a pause above 300 ms.',
  ]);
});

t.test('a recording shows which thread of a real process was busy', async (t) => {
  const self = { name: 'this process', ready: { pid: process.pid } } as ServerProcess;
  const [stall, recording] = await recordDuring([self], undefined, async () => {
    await wait(100);
    const fromMs = nowMs();
    const before = process.cpuUsage();
    while (process.cpuUsage(before).user < 300_000);
    const untilMs = nowMs();
    await wait(100);
    return { fromMs, untilMs, slowestMs: 300, sentLateMs: 0 };
  });
  t.ok(recording.idlePauses.length > 0, 'an idle process ran');
  const [, text] = causeOf({ samples: recording.samples }, stall);
  t.match(text, new RegExp(`^thread ${process.pid} \\(.+\\) of this process ran for \\d+ ms$`));
});
