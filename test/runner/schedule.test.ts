/** Which jobs run at the same time. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import type { Job } from './jobs.js';
import { runJobs } from './schedule.js';

/** Runs jobs that each last some turns of the event loop. Returns the lanes at each start. */
async function lanesAtStarts(lanes: readonly Job['lane'][], isIdle: boolean): Promise<string[][]> {
  const jobs = lanes.map((lane, at) => ({ title: String(at), files: [], variables: {}, lane }));
  const running = new Set<Job>();
  const starts: string[][] = [];
  await runJobs(jobs, {
    processes: 2,
    hasSpareCpu: () => setImmediate(isIdle),
    run: async (job) => {
      starts.push([...running.add(job)].map(({ lane }) => lane));
      for (let turn = 0; turn < 20; turn++) await setImmediate();
      running.delete(job);
    },
  });
  return starts;
}

const SHARED = new Array<Job['lane']>(9).fill('shared');
const most = (starts: string[][], lane: string): number =>
  Math.max(...starts.map((lanes) => lanes.filter((one) => one === lane).length));

t.test('an idle machine runs twice as many jobs as a busy one', async (t) => {
  t.equal(most(await lanesAtStarts(SHARED, false), 'shared'), 2);
  t.equal(most(await lanesAtStarts(SHARED, true), 'shared'), 4);
});

t.test('timed jobs take turns beside the others, and the last ones run alone', async (t) => {
  const starts = await lanesAtStarts(['alone', 'timed', 'timed', 'alone', ...SHARED], true);
  t.equal(starts.length, 13);
  t.equal(most(starts, 'timed'), 1);
  t.ok(starts.some((lanes) => lanes.includes('timed') && lanes.includes('shared')));
  t.strictSame(starts.slice(-2), [['alone'], ['alone']]);
});
