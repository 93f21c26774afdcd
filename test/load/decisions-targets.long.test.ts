import t from 'tap';
import type { DecisionsResult } from '#load/generators/decision-traffic.js';
import {
  decisionVerdicts,
  highestRate,
  holdsLimit,
  verdictSeconds,
} from '#load/profiles/decisions/decisions-targets.js';
import { KindTally } from '#load/report/kind-tally.js';
import { isOk } from '#load/report/report.js';

/** A hundred responses, of which `slow` take 60 ms. */
function resultOf(slow: number, changes: Partial<DecisionsResult> = {}): DecisionsResult {
  const tally = new KindTally();
  for (let at = 0; at < 100; at += 1) tally.record('allow', at < slow ? 60 : 5);
  const counts = { answered: 100, wrong: 0, broken: 0, lateP99Ms: 0, generatorCpuMs: 0 };
  return {
    ...counts,
    kinds: tally.samples(),
    refs: [],
    firstWrong: '',
    elapsedMs: 1,
    ...changes,
  };
}

function passes(paced: DecisionsResult, autocannon: DecisionsResult): boolean {
  return isOk(decisionVerdicts({ paced, autocannon, others: [], missingFromLog: 0 }), false);
}

t.test('a p95 of 50 ms or more with either generator fails the run', async (t) => {
  t.ok(passes(resultOf(4), resultOf(4)));
  t.notOk(passes(resultOf(6), resultOf(4)));
  t.notOk(passes(resultOf(4), resultOf(6)));
});

t.test('a generator without responses, or with errors, fails the run', async (t) => {
  for (const changes of [{ kinds: {} }, { wrong: 1 }, { broken: 1 }]) {
    t.notOk(passes(resultOf(0), resultOf(0, changes)), JSON.stringify(changes));
    t.notOk(holdsLimit(resultOf(0, changes)));
  }
});

t.test('the search reports only a rate that it saw hold', async (t) => {
  for (const [capacity, found] of [
    [999, 938],
    [640, 625],
    [100, 63],
    [10, 0],
  ] as const) {
    t.equal(await highestRate(1_000, async (rate) => rate <= capacity), found);
  }
});

t.test('one stall in any step of the search does not lower the highest rate', async (t) => {
  for (const stalled of [0, 1, 2, 3]) {
    let step = -1;
    const holds = async (rate: number) => {
      step += 1;
      return step !== stalled && rate <= 999;
    };
    t.equal(await highestRate(1_000, holds), 938, `in step ${stalled}`);
  }
});

t.test('the p95 is measured for at least 15 seconds, except in a smoke test', async (t) => {
  t.strictSame([0.3, 3, 15, 60].map(verdictSeconds), [0.3, 15, 15, 60]);
});
