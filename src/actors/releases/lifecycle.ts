/**
 * The state machine of a release: a value, such as a model, that is changed gradually. A "trial"
 * gives a share of traffic to a candidate value instead of the stable one. A release has two:
 *
 * - The experiment compares the candidate that `releases.yaml` names, at a fixed share.
 * - The rollout starts when `current` in that file differs from the stable value. It moves traffic
 *   to the new value in growing steps, and then makes it the stable one.
 *
 * At most one is active, and a rollout suspends the experiment. A "run" is one period of
 * measurement, and a "verdict" is the controller's evaluation of a run. A trial's states are:
 *
 * - `running`: the candidate gets its share of traffic. A rollout starts a new run at each step.
 * - `waiting`: its time is up, but a manual gate or the verdict calls for an approval.
 * - `paused`: an operator has frozen the share and the timer. A rollback is still possible.
 * - `suspended`: the experiment gets no traffic for now.
 * - `promoted` (an experiment) or `completed` (a rollout): the candidate has won.
 * - `rolled_back`: the value is rejected until an operator restarts it.
 * - `canceled`: `releases.yaml` no longer asks for the trial.
 *
 * Pure: a `Transition` turns one state into the next and lists what happened; `decide.ts` stores
 * that and queues the side effects.
 */

import { problemError } from '#runtime/problem.js';
import type { Command, HistoryEntry, Release, Trial, TrialKind, Verdict } from './contract.js';
import { releaseProblems } from './problems.js';
import type { ReleaseSpec } from './settings.js';
import { activeTrial, isActive } from './views/state.js';

/** An event, with the trial's state immediately after it. */
export interface TrialEvent {
  readonly event: HistoryEntry['event'];
  readonly trial: Trial;
  readonly reason?: string | undefined;
  /** For a rollback: the candidate had traffic, so its runs are killed. */
  readonly wasServed?: boolean;
}

/**
 * Rolled-back values to remember. Bounds the record's size; older ones are unlikely to be in a
 * policy checkout.
 */
const REJECTED_MAX = 32;

/** Why a trial waits for approval, by the reason of its verdict. */
const WAITS: Readonly<Partial<Record<Verdict['reason'], string>>> = {
  insufficient_data: 'There is not enough data.',
  ratio_high: 'The current value reported fewer requests than its share.',
  probably_worse: 'The candidate is probably worse than allowed.',
  undecided: 'The metrics are still undecided.',
};

export function newRelease(spec: ReleaseSpec, salt: string): Release {
  return { spec, salt, stable: spec.current, rejected: [], heads: {}, jobs: 0 };
}

/**
 * One change to one release. The entry points are `configure` (the file changed), `conclude` (a new
 * verdict), `command` (an operator) and `remove`. The first three end with `reconcile`, which
 * starts or cancels trials to match the file. Afterward, `release` is the new state and `events` is
 * what happened. A method that throws has changed nothing.
 */
export class Transition {
  readonly events: TrialEvent[] = [];

  constructor(
    public release: Release,
    private readonly nowMs: number,
    private readonly newRun: () => string,
  ) {}

  configure(spec: ReleaseSpec): void {
    this.release = { ...this.release, spec };
    this.reconcile();
  }

  /** Ends the active trial of a release that is being removed. */
  remove(): void {
    this.cancel(activeTrial(this.release), 'The release was removed.');
  }

  /** Applies a verdict to the active trial: rolls it back, advances it, or leaves it running. */
  conclude(verdict: Verdict, isKilled: boolean): void {
    const trial = activeTrial(this.release);
    if (trial === undefined) return;
    if (verdict.action === 'rollback') this.rollBack(trial, rollbackReason(verdict));
    // A killed run gets no traffic, and must not advance to a new run that does.
    else if (isKilled) this.rollBack(trial, 'The run was killed.');
    else if (trial.state !== 'paused') this.proceed(trial, verdict);
    this.reconcile();
  }

  /**
   * Applies an operator's command, or throws `not_waiting` or `trial_inactive`. A repeated pause,
   * resume or rollback is a no-op.
   */
  command(
    trial: Trial,
    { command, run, step, reason }: Pick<Command, 'command' | 'run' | 'step' | 'reason'>,
  ): void {
    if (command === 'approve') {
      const isApprovedRunCurrent = run === trial.run && (step ?? trial.step) === trial.step;
      if (trial.state !== 'waiting' || !isApprovedRunCurrent) {
        const where = `at step ${trial.step}, in run ${trial.run}`;
        const detail = `The ${trial.kind} is ${stateText(trial)} ${where}.`;
        throw problemError(releaseProblems.not_waiting, detail);
      }
      this.advance(this.setWithEvent('approved', trial, reason));
    } else if (command === 'restart') this.restart(trial, reason);
    else if (command === 'rollback') {
      const isStableValue = trial.state === 'completed' && this.release.stable === trial.candidate;
      if (trial.state === 'canceled' || (trial.state === 'completed' && !isStableValue))
        throw inactive(trial);
      if (trial.state !== 'rolled_back') this.rollBack(trial, reason);
    } else if (!isActive(trial)) throw inactive(trial);
    else if (command === 'pause' && trial.state !== 'paused')
      this.enter('paused', 'paused', trial, reason);
    else if (command === 'resume' && trial.state === 'paused') {
      const timerFromMs = trial.timerFromMs + this.nowMs - trial.sinceMs;
      this.enter('running', 'resumed', { ...trial, timerFromMs }, reason);
    }
    this.reconcile();
  }

  /** Advances a trial whose time is up and whose verdict allows it, or has it wait for approval. */
  private proceed(trial: Trial, verdict: Verdict): void {
    const { experiment, steps } = this.release.spec;
    const elapsedMs = this.nowMs - trial.timerFromMs;
    if (trial.kind === 'experiment' && experiment !== undefined) {
      if (verdict.action === 'promote' && elapsedMs >= experiment.minMs) this.advance(trial);
      else if (elapsedMs >= experiment.maxMs) this.wait(trial, WAITS[verdict.reason]);
      else this.keepRunning(trial);
      return;
    }
    const step = steps[trial.step - 1];
    if (step === undefined || elapsedMs < step.forMs) {
      this.keepRunning(trial);
      return;
    }
    // Once suspect, stay suspect: a step that is evaluated every few seconds would otherwise
    // advance on the first evaluation that looks fine by chance.
    if (verdict.reason === 'probably_worse' || (trial.isSuspect && verdict.action !== 'promote')) {
      this.wait({ ...trial, isSuspect: true }, WAITS.probably_worse);
      return;
    }
    // A step only has to show no harm; it does not have to prove the metrics acceptable.
    const obstacle = verdict.reason === 'undecided' ? undefined : WAITS[verdict.reason];
    if (obstacle === undefined && !step.isManual) this.advance(trial);
    else this.wait(trial, obstacle ?? 'The step has a manual gate.');
  }

  /** A trial stops waiting if an edit gave it more time. */
  private keepRunning(trial: Trial): void {
    if (trial.state === 'waiting') this.set(this.withState('running', trial));
  }

  private wait(trial: Trial, reason: string | undefined): void {
    if (trial.state === 'waiting' && trial.reason === reason) return;
    if (!trial.hasWaited) {
      this.enter('waiting', 'waiting', { ...trial, hasWaited: true }, reason);
      return;
    }
    // Each run announces its wait only once.
    const sinceMs = trial.state === 'waiting' ? trial.sinceMs : this.nowMs;
    this.set({ ...trial, state: 'waiting', sinceMs, ...(reason && { reason }) });
  }

  private advance(trial: Trial): void {
    if (trial.kind === 'rollout') this.startStep(trial.step + 1, trial);
    else this.enter('promoted', 'promoted', { ...trial, hasProposal: true });
  }

  private rollBack(trial: Trial, reason: string | undefined): void {
    const { stable, rejected, spec } = this.release;
    this.release = {
      ...this.release,
      stable: trial.state === 'completed' ? trial.current : stable,
      rejected: [...rejected.filter((one) => one !== trial.candidate), trial.candidate].slice(
        -REJECTED_MAX,
      ),
    };
    const proposes = trial.kind === 'rollout' && spec.current === trial.candidate;
    const next = {
      ...this.withState('rolled_back', trial, reason),
      ...(proposes && { hasProposal: true }),
    };
    this.set(next);
    this.events.push({ event: 'rolled-back', trial: next, reason, wasServed: true });
  }

  private restart(trial: Trial, reason: string | undefined): void {
    const { rejected } = this.release;
    const obstacle = restartObstacle(this.release, trial);
    if (obstacle !== undefined) throw problemError(releaseProblems.trial_inactive, obstacle);
    this.setWithEvent('restarted', trial, reason);
    this.release = { ...this.release, rejected: rejected.filter((one) => one !== trial.candidate) };
    if (trial.kind === 'rollout') this.startStep(1);
    else this.startExperiment();
  }

  /** Brings both trials in line with the specification. Idempotent. */
  private reconcile(): void {
    this.reconcileRollout();
    this.reconcileExperiment();
  }

  /** Cancels, starts or adjusts the rollout, so that it moves toward the file’s `current`. */
  private reconcileRollout(): void {
    const { spec, stable, rejected, rollout } = this.release;
    if (rollout?.candidate !== spec.current) this.cancel(rollout, '`current` changed.');
    if (spec.current === stable) return;
    const isSame = rollout?.candidate === spec.current;
    if (rejected.includes(spec.current)) {
      if (isSame && rollout.state === 'rolled_back') return;
      if (isSame && isActive(rollout)) this.rollBack(rollout, 'The value was rolled back.');
      else this.reject(this.newTrial('rollout', spec.id, spec.current, 0));
    } else if (!isSame || !isActive(rollout)) this.startStep(1);
    else if (rollout.state !== 'paused') this.followSteps(rollout);
  }

  /** After the steps were edited, picks the step to continue at without skipping a larger share. */
  private followSteps(rollout: Trial): void {
    const { steps } = this.release.spec;
    const passed = steps.filter(({ share }) => share < rollout.share).length;
    // Removing the step that is running must not complete the rollout while others remain.
    const step = Math.max(1, Math.min(rollout.step, passed + 1, steps.length));
    if (this.isOutdated(rollout, steps[step - 1]?.share)) this.startStep(step, rollout);
    else if (step !== rollout.step) this.set({ ...rollout, step });
  }

  /**
   * Cancels, suspends or starts the experiment, so that it matches the file. It needs a new run if
   * the stable value, its share or the metrics have changed.
   */
  private reconcileExperiment(): void {
    const { spec, stable, rejected, rollout, experiment: before } = this.release;
    const wanted = spec.experiment;
    const isSame =
      before !== undefined && before.name === wanted?.name && before.candidate === wanted.candidate;
    if (!isSame) {
      this.cancel(before, 'The experiment was changed or removed.');
      this.release = { ...this.release, experiment: undefined };
    }
    if (wanted === undefined) return;
    const trial = isSame ? before : undefined;
    const fresh = (): Trial =>
      this.newTrial('experiment', wanted.name, wanted.candidate, wanted.share);
    if (trial?.state === 'rolled_back') return;
    if (trial?.state === 'promoted' && trial.current === stable) return;
    if (rejected.includes(wanted.candidate)) this.reject(fresh());
    else if (isActive(rollout) || wanted.candidate === stable) {
      const reason = isActive(rollout)
        ? 'A rollout is in progress.'
        : 'The candidate is the stable value.';
      if (trial?.state !== 'suspended')
        this.enter('suspended', 'suspended', trial ?? fresh(), reason);
    } else if (
      trial === undefined ||
      !isActive(trial) ||
      trial.current !== stable ||
      this.isOutdated(trial, wanted.share)
    ) {
      this.startExperiment();
    }
  }

  /**
   * Whether the share or the metrics have changed, so that the data needs a new run. A pause
   * freezes both.
   */
  private isOutdated(trial: Trial, share: number | undefined): boolean {
    if (trial.state === 'paused') return false;
    return (
      trial.share !== share ||
      JSON.stringify(trial.metrics) !== JSON.stringify(this.release.spec.metrics)
    );
  }

  private startExperiment(): void {
    const { experiment } = this.release.spec;
    if (experiment === undefined) return;
    this.setWithEvent(
      'started',
      this.newTrial('experiment', experiment.name, experiment.candidate, experiment.share),
    );
  }

  /** Starts a rollout's step with a new run. After the last step, the candidate becomes stable. */
  private startStep(step: number, before?: Trial): void {
    const { id, current, steps } = this.release.spec;
    const share = steps[step - 1]?.share;
    if (share === undefined) {
      const last = before ?? this.newTrial('rollout', id, current, 1);
      this.enter('completed', 'promoted', { ...last, share: 1 });
      this.release = { ...this.release, stable: current };
      return;
    }
    const earlierRuns = before === undefined ? [] : [...before.earlierRuns, before.run].slice(-100);
    this.setWithEvent('started', {
      ...this.newTrial('rollout', id, current, share),
      step,
      earlierRuns,
    });
  }

  /** Marks a trial as rolled back before it gets traffic, because its value already failed once. */
  private reject(trial: Trial): void {
    const reason = 'This value was rolled back earlier. Restart to try it again.';
    this.enter('rolled_back', 'rolled-back', trial, reason);
  }

  private cancel(trial: Trial | undefined, reason: string): void {
    if (trial !== undefined && isActive(trial)) this.enter('canceled', 'canceled', trial, reason);
  }

  private newTrial(kind: TrialKind, name: string, candidate: string, share: number): Trial {
    const { stable: current, spec } = this.release;
    const times = { sinceMs: this.nowMs, timerFromMs: this.nowMs };
    const run = { run: this.newRun(), state: 'running' as const, step: 1, earlierRuns: [] };
    return { kind, name, current, candidate, share, metrics: spec.metrics, ...run, ...times };
  }

  private withState(
    state: Trial['state'],
    { reason: _old, ...trial }: Trial,
    reason?: string,
  ): Trial {
    return { ...trial, state, sinceMs: this.nowMs, ...(reason && { reason }) };
  }

  /** Moves a trial to a state, and records the event. */
  private enter(
    state: Trial['state'],
    event: TrialEvent['event'],
    trial: Trial,
    reason?: string,
  ): void {
    this.setWithEvent(event, this.withState(state, trial, reason), reason);
  }

  private setWithEvent(event: TrialEvent['event'], trial: Trial, reason?: string): Trial {
    this.set(trial);
    this.events.push({ event, trial, reason });
    return trial;
  }

  private set(trial: Trial): void {
    this.release = { ...this.release, [trial.kind]: trial };
  }
}

function restartObstacle({ spec, stable, rollout }: Release, trial: Trial): string | undefined {
  const value = JSON.stringify(trial.candidate);
  if (stable === trial.candidate) return `${value} is already the stable value.`;
  if (trial.kind === 'experiment')
    return isActive(rollout) ? 'The experiment is suspended until the rollout ends.' : undefined;
  if (spec.current === trial.candidate) return undefined;
  return `First set current to ${value} in releases.yaml, and wait until the change applies.`;
}

function rollbackReason({ reason, intervals, explanation }: Verdict): string | undefined {
  if (reason === 'candidate_failing') return explanation;
  if (reason === 'ratio_low')
    return 'The candidate reported too few requests, so it may be crashing.';
  const worse = intervals.filter(({ status }) => status === 'worse').map(({ metric }) => metric);
  return `The candidate is worse in: ${worse.join(', ')}.`;
}

function stateText({ state }: Trial): string {
  return state.replace('_', ' ');
}

function inactive(trial: Trial): Error {
  const detail = `The ${trial.kind} is ${stateText(trial)}.`;
  return problemError(releaseProblems.trial_inactive, detail);
}
