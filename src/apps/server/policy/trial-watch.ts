/**
 * Watches the `*.cedar.trial` files of a policy directory, and builds the proposed policy from
 * them. It shares no worker and no engine with the policy's own watch, so a slow or invalid trial
 * holds up nothing.
 *
 * A trial is a set of proposed rules, which real calls are evaluated against without effect.
 */

import { newEngine, openPolicy, type Policy } from '#policy/policy.js';
import type { CheckedTrial } from '#policy/trial.js';
import { fileIssue } from '#policy/validation/issue.js';
import { type Log, silentLog } from '#runtime/log/log.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import { fingerprintTrials } from './policy-directory.js';
import { CHECK_MAX_MS, CHECK_RETRY_MS } from './policy-watch.js';
import type { Trial, TrialSource } from './trial-runner.js';

export class TrialWatch implements TrialSource {
  private trial: Trial | undefined;
  /** The fingerprint at the last poll. Null before the first. */
  private polledStamp: string | undefined | null = null;
  /** The fingerprint that `trial` was built from. */
  private loadedStamp: string | undefined;
  private retryAtMs = Number.POSITIVE_INFINITY;

  /** Takes ownership of `pool`, which comes from `policyPool()`. */
  constructor(
    private readonly path: string,
    private readonly clock: Clock,
    private readonly pool: CpuPool,
    private readonly log: Log,
  ) {}

  /**
   * Returns the trial, and rebuilds it if its files or the active policy have changed. A change of
   * the files counts once two polls in a row have seen the same fingerprint.
   */
  async current(active: Policy): Promise<Trial | undefined> {
    const stamp = await fingerprintTrials(this.path);
    // An editor can remove or empty a file for a moment while it saves.
    const isStable = this.polledStamp === null || this.polledStamp === stamp;
    this.polledStamp = stamp;
    const isCurrent = stamp === this.loadedStamp && this.trial?.active === active;
    if (!isStable || (isCurrent && this.clock.monotonicMs() < this.retryAtMs)) return this.trial;
    this.trial = stamp === undefined ? undefined : await this.load(stamp, active);
    this.loadedStamp = stamp;
    return this.trial;
  }

  close(): Promise<void> {
    return this.pool.close();
  }

  private async load(stamp: string, active: Policy): Promise<Trial | undefined> {
    const { clock, path } = this;
    const deadline = new AbortController();
    const timer = clock.schedule(() => deadline.abort(), CHECK_MAX_MS);
    this.retryAtMs = Number.POSITIVE_INFINITY;
    try {
      const input = { path, stamp, packed: active.packed };
      const checked: CheckedTrial | undefined = await this.pool.run(
        'checkTrials',
        input,
        deadline.signal,
      );
      return checked === undefined ? this.trial : this.open(checked, active);
    } catch (error) {
      this.retryAtMs = clock.monotonicMs() + CHECK_RETRY_MS;
      const why = deadline.signal.aborted ? 'validation timed out' : (error as Error).message;
      const issues = [fileIssue('*.cedar.trial', `the trial could not be validated: ${why}`)];
      // The files may be unchanged, so the counts are kept.
      const { id = 'unchecked', files = [] } = this.trial?.summary ?? {};
      return { summary: { id, files, issues, changes: [] }, active, proposed: undefined };
    } finally {
      timer.cancel();
    }
  }

  private open({ summary, proposed }: CheckedTrial, active: Policy): Trial {
    if (proposed.ready === undefined) {
      this.log.warn(
        { issue: summary.issues[0] },
        'The trial is invalid. The policy is not affected.',
      );
      return { summary, active, proposed: undefined };
    }
    // The log is silent, because the engine's message for a crash says that a request was denied,
    // which is not true of a trial.
    const { policy } = openPolicy(proposed, newEngine(), { clock: this.clock, log: silentLog });
    return { summary, active, proposed: policy };
  }
}
