/** The rule for obvious failures, and the explanations of verdicts. */
import t from 'tap';
import { gapTexts, merged, NOTHING_OBSERVED, obviousFailure } from '#actors/releases/observed.js';
import { verdictOf } from '#actors/releases/verdict.js';
import { RunObserver } from '#client/releases/run-observations.js';
import { matches } from '../../fixtures/match.js';

const METRICS = [{ name: 'errors', tolerance: 0.1, floor: 0.005 }];
const EMPTY = { worked: [], failed: [], gaps: [] };

/**
 * `calls` has one character per event: `a` is a failed candidate call of user a, and `A` a
 * successful one; `+` and `-` are a success and a failure of the current value; `|` sends a report.
 */
function failureAfter(calls: string): string | undefined {
  const observer = new RunObserver('run');
  let observed = NOTHING_OBSERVED;
  for (const [at, call] of [...calls, '|'].entries()) {
    if (call === '|') {
      observed = merged(observed, { ...EMPTY, ...observer.take(), id: `${at}`, gateway: 'g' }, 0);
    } else if ('+-'.includes(call)) observer.add('current', 'other', call === '-');
    else observer.add('candidate', call.toLowerCase(), call === call.toLowerCase());
  }
  return obviousFailure(observed);
}

t.test('a failure is obvious if most users, and at least three, fail every call', async (t) => {
  const failing = 'abc+'.repeat(7);
  t.match(failureAfter(`${failing}DE`), /3 of its 5 users/);
  t.notOk(failureAfter(`${failing}DEF`), 'only half of the users');
  t.notOk(failureAfter(`A${failing}`), 'one of them had a success');
  t.notOk(failureAfter('abc+'.repeat(6)), 'too few calls');
  t.notOk(failureAfter('ab+'.repeat(500)), 'two users with bad requests');
});

t.test('a failure is also obvious if the candidate worked at first', async (t) => {
  const failing = 'abc+|'.repeat(7);
  t.match(failureAfter(`ABCDE|${failing}`), /every recent call for 3 of its 5 users/);
  t.notOk(failureAfter(`ABCDEF|${failing}`), 'only half of the users');
  t.notOk(failureAfter(`ABC|${failing}A`), 'one of them recovered');
  t.notOk(failureAfter(`ABCDEFG|${'abcdefg+|'.repeat(4)}`), 'a few failures each');
  t.notOk(failureAfter(`ABC|${'abc+|ABC|'.repeat(50)}`), 'failures between successes');
  t.notOk(failureAfter(`ABC|-${'abc-|'.repeat(50)}+`), 'an outage of both arms');
});

t.test('an outage of both arms is no failure of the candidate', async (t) => {
  const failing = 'abc'.repeat(20);
  t.notOk(failureAfter(`+${failing}`), 'before the current value is called');
  t.notOk(failureAfter(`+${failing}-${failing}-${failing}+`));
});

t.test('a gap is listed until its gateway has reported without it for a while', async (t) => {
  const gaps = [{ kind: 'value', name: 'b' }] as const;
  const before = merged(NOTHING_OBSERVED, { ...EMPTY, gaps, id: '1', gateway: 'edge' }, 0);
  const after = (gateway: string, nowMs: number) =>
    gapTexts(merged(before, { ...EMPTY, id: '2', gateway }, nowMs));
  matches(t, after('edge', 60_000), [/edge cannot serve b/]);
  t.equal(after('other', 600_000).length, 1);
  t.strictSame(after('edge', 600_000), []);
});

t.test('a probably worse candidate on a few devices is held, with an explanation', async (t) => {
  const devices = (count: number, calls: number) =>
    Array.from({ length: count }, () => ({
      current: { count: 100, sums: [2] },
      candidate: { count: calls, sums: [0.3 * calls] },
    }));
  matches(t, verdictOf(devices(5, 20), 0.2, METRICS), {
    action: 'hold',
    reason: 'probably_worse',
    explanation: /errors rose from 0.02 to 0.3.*about 300 more candidate requests, from more/,
  });
  t.equal(verdictOf(devices(5, 19), 0.2, METRICS).reason, 'insufficient_data');
  t.equal(verdictOf(devices(2, 500), 0.2, METRICS).reason, 'insufficient_data');
});

t.test('a candidate that never works does not advance because both arms fail', async (t) => {
  for (const length of [5, 40]) {
    const arm = { count: 200, sums: [200] };
    const all = Array.from({ length }, () => ({ current: arm, candidate: arm }));
    matches(t, verdictOf(all, 0.5, METRICS), {
      action: 'hold',
      reason: 'insufficient_data',
      explanation: /failed in both arms/,
    });
  }
});
