/** How a load run attributes its longest pause. */
import t from 'tap';
import { describePauses } from '#load/harness/pauses.js';

const waiting = (ageMs: number, ...events: string[]) => ({
  lateMs: 1,
  statements: events.map((event) => ({ event, ageMs })),
});

t.test('the longest pause is attributed to the disk, another wait or the machine', async (t) => {
  const brief = waiting(5, 'IO:WalSync');
  t.match(describePauses([brief]), /^No sample/);
  const flushing = waiting(200, 'Lock:tuple', 'IO:WalSync');
  t.match(describePauses([brief, flushing]), /200 ms for the disk \(Lock:tuple, IO:WalSync\)/);
  t.match(describePauses([waiting(200, 'Lock:tuple'), brief]), /200 ms \(Lock:tuple\)/);
  t.match(describePauses([{ ...flushing, lateMs: 180 }]), /^The machine paused for 200 ms/);
});
