import t from 'tap';
import { DrainPace } from '#actors/audit-chain/writing/drain-pace.js';

function pauseAfter(events: number, withinMs: number): number {
  const pace = new DrainPace();
  pace.drained(1, -withinMs);
  pace.drained(events, 0);
  return Array.from({ length: 1_000 }).findIndex((_, nowMs) => pace.isDue(nowMs));
}

t.test('drains wait for a batch only under load, and never for long', async (t) => {
  t.equal(pauseAfter(3, 50), 0);
  t.equal(pauseAfter(50, 100), 150);
  t.equal(pauseAfter(750, 100), 10);
  t.equal(pauseAfter(10, 60_000), 200);
});
