import t from 'tap';
import { vanishedProblems } from '#apps/server/overview/replicas.js';

const HOUR_MS = 3_600_000;

t.test('the overview mentions a vanished replica for an hour', async (t) => {
  const replica = { id: 'rep_1', host: 'web-1', version: '2', startedAtMs: 0, lastSeenAtMs: 0 };
  const titles = (nowMs: number): string[] =>
    vanishedProblems({ running: [], vanished: [replica], nowMs }).map(({ title }) => title);
  t.strictSame(titles(HOUR_MS - 1), ['Replica web-1 (…rep_1) vanished without shutting down']);
  t.strictSame(titles(HOUR_MS), []);
});
