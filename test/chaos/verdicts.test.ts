/** How `halo chaos` derives verdicts from observations: the parts that need no replicas. */
import t from 'tap';
import { matches } from '../fixtures/match.js';
import { deposedDeliveries } from './deposed-leader.js';
import { exitCodeOf, Findings, GUARANTEES, verdictText } from './guarantees.js';
import type { Delivery } from './receiver.js';
import { StallMeter } from './stall-meter.js';
import { cursorFault, type LeaseRow, type Sample, tokenFault } from './watcher.js';

function sample(atMs: number, held: Partial<LeaseRow>, cursor = 0): Sample {
  const row = { holder: 'p1.1', token: 1, remainingMs: 1_000, ...held };
  const leases = new Map([['l', row]]);
  return { startMs: atMs, seenMs: atMs + 1, leases, cursor, headSeq: 0 };
}

function allHeld(): Findings {
  const findings = new Findings();
  for (const name of Object.keys(GUARANTEES)) findings.kept(name as keyof typeof GUARANTEES, 'x');
  return findings;
}

t.test('the exit code is 0 only if every guarantee was tested and held', async (t) => {
  t.equal(exitCodeOf(allHeld().results()), 0);
  const untested = new Findings().results();
  t.equal(exitCodeOf(untested), 1);
  t.ok(untested.every(({ verdict }) => verdict === 'inconclusive'));
  const broken = allHeld();
  broken.broken('fencing tokens increase', 'round 1', 'token 1 after 2');
  const verdicts = broken.results();
  t.equal(exitCodeOf(verdicts), 1);
  t.strictSame(
    verdicts.filter(({ verdict }) => verdict !== 'held').map(({ guarantee }) => guarantee),
    ['fencing tokens increase'],
  );
  t.match(
    verdictText(verdicts),
    /fencing tokens increase +broken +2 tests\n {2}round 1: token 1 after 2\n/,
  );
});

t.test('a fault that was not injected makes unbroken guarantees inconclusive', async (t) => {
  const findings = allHeld();
  findings.broken('fencing tokens increase', 'round 1', 'token 1 after 2');
  findings.faultNotInjected('round 2, leader-killed', 'it ended with 0');
  const verdicts = findings.results();
  t.equal(exitCodeOf(verdicts), 1);
  for (const { guarantee, verdict, reasons } of verdicts) {
    t.equal(
      verdict,
      guarantee === 'fencing tokens increase' ? 'broken' : 'inconclusive',
      guarantee,
    );
    t.equal(reasons.length, 1);
  }
});

t.test('a time limit missed during a machine stall is inconclusive', async (t) => {
  const evaluate = (tookMs: number, stalledMs: number) => {
    const findings = new Findings();
    const timed = { what: 'a record', withinMs: 3_000, tookMs, stalledMs };
    findings.timed('audit appends resume', 'x', timed);
    const [verdicts] = findings.results(['audit appends resume']);
    return [verdicts?.verdict, ...(verdicts?.reasons ?? []), findings.doubt !== undefined];
  };
  t.strictSame(evaluate(2_999, 0), ['held', false]);
  t.strictSame(evaluate(3_500, 400), ['broken', 'x: a record: 3500 ms', false]);
  const why = 'x: a record: 3500 ms, including a machine stall of 600 ms';
  t.strictSame(evaluate(3_500, 600), ['inconclusive', why, true]);
});

t.test('a scenario that found a violation is not rerun', async (t) => {
  const played = new Findings();
  played.faultNotInjected('x', 'it ended with 0');
  t.equal(played.doubt, 'it ended with 0');
  played.broken('fencing tokens increase', 'x', 'token 1 after 2');
  t.equal(played.doubt, undefined);
  const findings = allHeld();
  findings.add(played);
  matches(t, findings.results(['fencing tokens increase', 'only the leader exports']), [
    { verdict: 'broken', tests: 2 },
    { verdict: 'inconclusive' },
  ]);
});

t.test('a stalled process measures how long it was stalled', async (t) => {
  let nowMs = 1_000;
  const stalls = new StallMeter(() => nowMs);
  t.teardown(() => stalls.stop());
  nowMs += 40;
  t.equal(stalls.since(1_000), 0, 'minor delays are not stalls');
  nowMs += 510;
  t.equal(stalls.since(1_000), 500);
  t.equal(stalls.since(1_450), 100, 'capped at the elapsed time');
  t.equal(stalls.since(nowMs), 0);
});

t.test('decreasing or shared fencing tokens are detected', async (t) => {
  const fine = [
    sample(0, {}),
    sample(20, { holder: 'p2.1', token: 5 }),
    sample(40, { holder: 'p2.1', token: 5 }),
  ];
  t.equal(tokenFault(fine), undefined);
  t.equal(tokenFault([...fine, sample(60, { token: 4 })]), 'l: token 4 after 5');
  t.match(tokenFault([...fine, sample(60, { token: 5 })]), /p2\.1 and p1\.1 under token 5/);
});

t.test('a cursor that moves backward is detected', async (t) => {
  t.equal(cursorFault([sample(0, {}, 3), sample(20, {}, 3), sample(40, {}, 9)]), undefined);
  t.equal(cursorFault([sample(0, {}, 9), sample(20, {}, 3)]), 'the cursor went back from 9 to 3');
});

t.test("a deposed leader's deliveries are detected, except one in flight", async (t) => {
  const replicaOf = (holder: string): string | undefined =>
    new Map([
      ['p1.1', 'r1'],
      ['p2.1', 'r2'],
    ]).get(holder);
  const samples = Array.from({ length: 100 }, (_, index) =>
    sample(index * 20, index < 50 ? {} : { holder: 'p2.1', token: 2 }),
  );
  const by = (replica: string, atMs: number): Delivery => ({
    replica,
    atMs,
    firstSeq: 1,
    lastSeq: 2,
  });
  const evaluate = (deliveries: Delivery[], continued: { replica: string; atMs: number }[] = []) =>
    deposedDeliveries(deliveries, samples, 'l', replicaOf, continued);
  t.strictSame(evaluate([by('r1', 900), by('r2', 1_900)]), [], 'each in its term');
  t.strictSame(evaluate([by('r1', 1_100)]), [], 'just after the term');
  t.strictSame(evaluate([by('r2', 999.5)]), [], 'before the first sample');
  t.strictSame(evaluate([by('r1', 1_900)]), ['r1 delivered 1 to 2 while r2 led']);
  t.strictSame(
    evaluate([by('r1', 1_900)], [{ replica: 'r1', atMs: 1_890 }]),
    [],
    'already in flight',
  );
  t.equal(
    evaluate([by('r1', 1_900), by('r1', 1_910)], [{ replica: 'r1', atMs: 1_890 }]).length,
    1,
    'only one was in flight',
  );
  t.equal(evaluate([by('r1', 1_900)], [{ replica: 'r1', atMs: 1_200 }]).length, 1, 'long after');
  t.strictSame(
    deposedDeliveries(
      [by('r1', 1_900)],
      samples.map((one) => ({ ...one, leases: new Map() })),
      'l',
      replicaOf,
      [],
    ),
    [],
    'no known leader',
  );
});
