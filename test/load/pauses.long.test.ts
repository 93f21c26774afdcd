/** How a load run attributes its longest pause. */
import t from 'tap';
import { describePauses, type WaitSample } from '#load/harness/pauses.js';

const describe = (samples: WaitSample[]) =>
  describePauses(samples, { elapsedMs: 3_000, endedMs: 4_000 });

const waiting = (ageMs: number, ...events: string[]) => ({
  dueMs: 2_000,
  lateMs: 1,
  statements: events.map((event) => ({ event, ageMs })),
});

t.test('the longest pause is attributed to the disk, another wait or the machine', async (t) => {
  const brief = waiting(5, 'IO:WalSync');
  t.match(describe([brief]), /^No sample/);
  const flushing = waiting(200, 'Lock:tuple', 'IO:WalSync');
  t.match(describe([brief, flushing]), /200 ms for the disk \(Lock:tuple, IO:WalSync\)/);
  t.match(describe([waiting(200, 'Lock:tuple'), brief]), /200 ms \(Lock:tuple\)/);
  t.match(describe([{ ...flushing, lateMs: 180 }]), /^The machine paused for 200 ms/);
});

t.test('a delay while the generator starts or reports is not a pause', async (t) => {
  const late = [900, 3_990].map((dueMs) => ({ dueMs, lateMs: 130, statements: [] }));
  t.match(describe(late), /^No sample/);
  t.match(describe([{ dueMs: 900, lateMs: 400, statements: [] }]), /paused for 300 ms/);
});
