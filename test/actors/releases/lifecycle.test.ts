/** Pausing, restarting and editing a rollout, without storage. */
import t from 'tap';
import type { Command, Trial, Verdict } from '#actors/releases/contract.js';
import { newRelease, Transition } from '#actors/releases/lifecycle.js';
import type { ReleaseSpec } from '#actors/releases/settings.js';
import { matches, throwsWith } from '../../fixtures/match.js';

const FACTS = { requests: { current: 9, candidate: 1 }, ratio: 'ok', intervals: [] } as const;
const GOOD: Verdict = { action: 'promote', reason: 'acceptable', ...FACTS };
const BAD: Verdict = { action: 'rollback', reason: 'metric_worse', ...FACTS };
const stepsOf = (...shares: number[]) =>
  shares.map((share) => ({ share, forMs: 100, isManual: false }));

/** A rollout from `a` to `b` that starts at time 0. Each method returns the rollout. */
function rolloutOf(...shares: number[]) {
  const spec = { id: 'r', current: 'a', metrics: [], steps: stepsOf(...shares), force: [] };
  let release = newRelease(spec, 'salt');
  let runs = 0;
  const at = (nowMs: number, change: (transition: Transition) => void): Trial => {
    const transition = new Transition(release, nowMs, () => `run_${++runs}`);
    change(transition);
    release = transition.release;
    return release.rollout!;
  };
  const edit = (nowMs: number, changes: Partial<ReleaseSpec>) =>
    at(nowMs, (one) => one.configure({ ...release.spec, ...changes }));
  edit(0, { current: 'b' });
  return {
    edit,
    stable: () => release.stable,
    tick: (nowMs: number, verdict = GOOD) => at(nowMs, (one) => one.conclude(verdict, false)),
    command: (nowMs: number, command: Command['command']) =>
      at(nowMs, (one) => one.command(release.rollout!, { command, run: release.rollout!.run })),
  };
}

t.test('a pause freezes the timer and the share, but not rollback', async (t) => {
  const { tick, command, edit } = rolloutOf(0.1, 0.5);
  command(60, 'pause');
  command(500, 'pause');
  matches(t, tick(900), { state: 'paused', step: 1 });
  command(1_000, 'resume');
  matches(t, tick(1_039), { state: 'running', run: 'run_1' });
  matches(t, tick(1_040), { step: 2 });
  command(1_050, 'pause');
  matches(t, edit(1_060, { steps: stepsOf(0.1, 0.3) }), { state: 'paused', share: 0.5 });
  matches(t, command(1_070, 'resume'), { state: 'running', share: 0.3 });
  command(1_080, 'pause');
  matches(t, tick(1_090, BAD), { state: 'rolled_back' });
  throwsWith(t, () => command(1_100, 'resume'), { code: 'trial_inactive' });
});

t.test('a step that was probably worse advances only by approval or a verdict', async (t) => {
  const held = (reason: Verdict['reason']): Verdict => ({ action: 'hold', reason, ...FACTS });
  const { tick, command } = rolloutOf(0.1, 0.2, 0.5, 0.9);
  matches(t, tick(50, held('probably_worse')), { state: 'running' });
  matches(t, tick(100, held('undecided')), { step: 2 }, 'only the end of a step matters');
  matches(t, tick(200, held('probably_worse')), { state: 'waiting', reason: /probably worse/ });
  matches(t, tick(210, held('undecided')), { state: 'waiting', step: 2 });
  matches(t, command(220, 'approve'), { step: 3, isSuspect: undefined });
  tick(320, held('probably_worse'));
  matches(t, tick(330, GOOD), { step: 4 });
});

t.test('only a restart retries a value that was rolled back', async (t) => {
  const { tick, command, edit, stable } = rolloutOf(0.1, 0.5);
  tick(100);
  command(110, 'rollback');
  matches(t, tick(1_000), { state: 'rolled_back' });
  edit(1_000, { current: 'a' });
  throwsWith(t, () => command(1_000, 'restart'), {
    message: /set current to "b" in releases\.yaml/,
  });
  matches(t, edit(1_000, { current: 'b' }), { state: 'rolled_back' });
  matches(t, command(1_000, 'restart'), { state: 'running', step: 1, run: 'run_3' });
  tick(1_100);
  matches(t, tick(1_200), { state: 'completed' });
  t.equal(stable(), 'b');
  command(1_300, 'rollback');
  t.equal(stable(), 'a');
});

t.test('returning to the stable value cancels a rollout', async (t) => {
  const { edit } = rolloutOf(0.1);
  matches(t, edit(10, { current: 'a' }), { state: 'canceled' });
  matches(t, edit(20, { current: 'b' }), { state: 'running', run: 'run_2' });
});

t.test('editing the steps never skips one', async (t) => {
  for (const [shares, expected] of [
    [[0.5, 0.9], { step: 1, share: 0.5, run: 'run_2' }],
    [[0.6, 0.7, 0.9], { step: 1, share: 0.6, run: 'run_3' }],
    [[0.1, 0.6, 0.9], { step: 2, share: 0.6, run: 'run_3' }],
    [[0.1, 0.2, 0.5], { step: 2, share: 0.2, run: 'run_3' }],
    [[0.1], { step: 1, share: 0.1, state: 'running' }],
  ] as const) {
    const { tick, edit } = rolloutOf(0.1, 0.5, 0.9);
    tick(100);
    matches(t, edit(110, { steps: stepsOf(...shares) }), expected, shares.join());
  }
});

t.test('a longer step cannot be approved before its new end', async (t) => {
  const { tick, edit, command } = rolloutOf(0.1);
  edit(0, { steps: [{ share: 0.1, forMs: 100, isManual: true }] });
  matches(t, tick(100), { state: 'waiting' });
  edit(110, { steps: [{ share: 0.1, forMs: 500, isManual: true }] });
  matches(t, tick(120), { state: 'running', reason: undefined });
  throwsWith(t, () => command(130, 'approve'), { code: 'not_waiting' });
  matches(t, tick(500), { state: 'waiting', run: 'run_1' });
});
