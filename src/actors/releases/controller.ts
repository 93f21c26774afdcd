/**
 * The controller drives experiments and rollouts on the replica that holds the `controller` lease.
 * Each tick:
 *
 * 1. Computes a verdict on every active run, which advances it, holds it or rolls it back.
 * 2. Kills the runs that were rolled back.
 * 3. Applies `releases.yaml`; a change to an existing release first waits out a delay.
 * 4. Deletes expired reports.
 *
 * All of its writes are fenced, and a fencing failure ends the term before any further effect.
 *
 * A tick is one pass of the controller’s loop. A trial is an experiment or a rollout of a candidate
 * value, and a run is one period in which it is measured. A term is this replica’s time as the
 * lease’s holder.
 */

import { CodedError } from '#runtime/failure.js';
import { untilAborted } from '#runtime/leases/term-waiting.js';
import { type ActiveTerm, FENCED } from '#runtime/leases/thread-terms.js';
import { type Release, releases, type Snapshot, type Trial, type Verdict } from './contract.js';
import type { EffectsEnvironment, ReleaseEffects } from './effects.js';
import { jobsOf, type Receivers } from './jobs.js';
import { Transition } from './lifecycle.js';
import { CONTROLLER_DEFAULTS, type ControllerTiming } from './options.js';
import { deleteExpiredReports, readObserved, readTotals } from './report-rows.js';
import { type ReleaseSpec, releasesFile } from './settings.js';
import { verdictOf } from './verdict.js';
import { activeTrial } from './views/state.js';

export interface ControllerEnvironment extends EffectsEnvironment {
  readonly controller?: ControllerTiming | undefined;
  /** The verdict on a release that another module evaluates; undefined for any other. */
  readonly verdictFor?: (release: string, trial: Trial) => Promise<Verdict | undefined>;
}

/** Reports expire after days, so looking for them once a minute is enough. */
const SWEEP_EVERY_MS = 60_000;

/** Returns where side effects go. Until the settings are loaded, it assumes there is a webhook. */
export function receiversOf({ settings, forge }: ControllerEnvironment): Receivers {
  const hasWebhook = settings.isAwaited || settings.of(releasesFile).webhook !== undefined;
  return { hasWebhook, hasForge: forge !== undefined };
}

/** One instance per term, so that no cached state survives a change of leader. */
export class Controller {
  /** Changes to existing releases that are waiting out the delay, by release ID. */
  private readonly delayedChanges = new Map<
    string,
    { readonly spec: string; readonly sinceMs: number }
  >();
  /** The last verdict stored for each release in this term. */
  private readonly storedVerdicts = new Map<string, string>();
  private readonly timing: ControllerTiming;
  private sweepAtMs = 0;

  constructor(
    private readonly environment: ControllerEnvironment,
    private readonly effects: ReleaseEffects,
    private readonly term: ActiveTerm,
  ) {
    this.timing = environment.controller ?? CONTROLLER_DEFAULTS;
  }

  /** Ticks until the term ends. `onTick` gets the duration of each tick that fully succeeded. */
  async run(onTick: (durationMs: number) => void): Promise<void> {
    const { clock, log, settings } = this.environment;
    const { term } = this;
    let isFirst = true;
    let isLogged = false;
    while (!term.signal.aborted && term.isTrusted()) {
      const startMs = clock.monotonicMs();
      const { digest } = settings;
      const failure = await this.tick().then(() => undefined, tolerated);
      if (failure === undefined) onTick(clock.monotonicMs() - startMs);
      // A term can start while the actor is still loading, so its first tick may fail.
      else if (!isFirst && !isLogged && failure.code !== 'actor_restarted') {
        log.warn({ code: failure.code, error: failure.message }, 'A controller tick failed.');
      }
      const wasFailing = failure !== undefined;
      isLogged = wasFailing && !isFirst;
      isFirst = false;
      // A new policy starts the next tick early, so that new releases apply immediately.
      const nextMs =
        startMs + (wasFailing ? Math.min(1_000, this.timing.tickMs) : this.timing.tickMs);
      do
        await untilAborted(
          clock,
          Math.max(1, Math.min(500, nextMs - clock.monotonicMs())),
          term.signal,
        );
      while (clock.monotonicMs() < nextMs && settings.digest === digest && !term.signal.aborted);
    }
  }

  /**
   * Runs one tick. A failure for one release does not stop the others; the first is thrown at the
   * end. `fenced` or a failed snapshot rejects immediately.
   */
  async tick(): Promise<void> {
    const snapshot = await this.environment.ask(releases).snapshot();
    const failures: CodedError[] = [];
    const attempt = async (work: Promise<unknown>): Promise<void> => {
      await work.catch((error: unknown) => failures.push(tolerated(error)));
    };
    await Promise.all(
      snapshot.releases.map((release) => attempt(this.evaluate(release, snapshot))),
    );
    if (snapshot.releases.length > 0) await this.effects.kills.round(this.term);
    await Promise.all(this.configure(snapshot).map(attempt));
    await attempt(this.sweep(snapshot.nowMs));
    if (failures[0] !== undefined) throw failures[0];
  }

  /**
   * Starts a write for each release whose entry in `releases.yaml` differs from the stored one. A
   * new release applies immediately, and any other change once it has been stable for `delayMs`.
   */
  private configure(snapshot: Snapshot): Promise<unknown>[] {
    const { ask, settings, clock, log } = this.environment;
    const { delayMs } = this.timing;
    if (settings.isAwaited) return [];
    const wanted = new Map(settings.of(releasesFile).releases.map((spec) => [spec.id, spec]));
    const stored = new Map(snapshot.releases.map(({ spec }) => [spec.id, spec]));
    const taken = new Set([...stored.values()].flatMap(namesOf));
    const nowMs = clock.monotonicMs();
    const earlierChanges = new Map(this.delayedChanges);
    this.delayedChanges.clear();
    return [...new Set([...wanted.keys(), ...stored.keys()])].flatMap((id) => {
      const spec = JSON.stringify(wanted.get(id) ?? null);
      if (spec === JSON.stringify(stored.get(id))) return [];
      const before = earlierChanges.get(id);
      const sinceMs = before?.spec === spec ? before.sinceMs : nowMs;
      this.delayedChanges.set(id, { spec, sinceMs });
      // A new leader's checkout may be briefly out of date, and must not revert anything.
      // A new release also waits if it takes over a name, because commands find trials by name.
      if (namesOf(stored.get(id) ?? wanted.get(id)).some((name) => taken.has(name))) {
        if (before?.spec !== spec)
          log.info({ release: id, delayMs }, 'A change to releases.yaml applies after a delay.');
        if (nowMs - sinceMs < delayMs) return [];
      }
      return ask(releases).configure({ release: id, spec: wanted.get(id), fence: this.term.fence });
    });
  }

  /**
   * Computes the verdict on a release’s active run, and stores it. The transition is first tried on
   * a copy (`preview`), so that no write is needed if neither the state nor the verdict changed.
   */
  private async evaluate(release: Release, { nowMs, killed }: Snapshot): Promise<void> {
    const { ask } = this.environment;
    const { id } = release.spec;
    const trial = activeTrial(release);
    if (trial === undefined) {
      this.storedVerdicts.delete(id);
      return;
    }
    const { run } = trial;
    const verdict = (await this.environment.verdictFor?.(id, trial)) ?? (await this.measure(trial));
    const preview = new Transition(release, nowMs, () => run);
    preview.conclude(verdict, killed.includes(run));
    const text = JSON.stringify([run, verdict]);
    if (preview.release === release && this.storedVerdicts.get(id) === text) return;
    try {
      await ask(releases).conclude({ release: id, run, verdict, fence: this.term.fence });
      this.storedVerdicts.set(id, text);
    } catch (error) {
      const failure = tolerated(error);
      // Run the side effects of a rollback that could not be stored: a duplicate is better than a
      // miss. The next tick stores them under the same keys.
      const rollback = preview.events.filter(({ wasServed }) => wasServed);
      const jobs = jobsOf(release, rollback, nowMs, receiversOf(this.environment));
      if (jobs.length > 0) await this.effects.performUnstored(jobs, this.term);
      throw failure;
    }
  }

  private async measure({ run, share, metrics }: Trial): Promise<Verdict> {
    const { store } = this.environment;
    const [totals, observed] = await Promise.all([
      readTotals(store, run),
      readObserved(store, run),
    ]);
    return verdictOf(totals, share, metrics, observed);
  }

  private async sweep(nowMs: number): Promise<void> {
    if (nowMs < this.sweepAtMs) return;
    const hasMore = await deleteExpiredReports(this.environment.store, this.term.fence, nowMs);
    if (!hasMore) this.sweepAtMs = nowMs + SWEEP_EVERY_MS;
  }
}

function namesOf(spec: ReleaseSpec | undefined): string[] {
  return [spec?.id, spec?.experiment?.name].filter((name) => name !== undefined);
}

/** Returns an error that a tick can survive. Rethrows a fencing failure or a bug. */
function tolerated(error: unknown): CodedError {
  if (error instanceof CodedError && error.code !== FENCED) return error;
  throw error;
}
