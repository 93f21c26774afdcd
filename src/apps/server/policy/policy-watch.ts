/**
 * Watches a policy directory for the decision actor. A CPU pool validates the files as soon as they
 * change, but the result is used only once they have stopped changing and still have its digest.
 * The decision thread only checks their timestamps and digest, and opens accepted policies.
 */

import type { PolicySource, WrittenPolicy } from '#actors/decisions/policy-source.js';
import { newEngine, openPolicy, type Policy, type PolicyOutcome } from '#policy/policy.js';
import { type CheckedPolicy, uncheckedPolicy } from '#policy/validation/check-policy.js';
import { fileIssue, type PolicyIssue } from '#policy/validation/issue.js';
import { describe } from '#runtime/failure.js';
import { type Log, silentLog } from '#runtime/log/log.js';
import { programFile } from '#runtime/program-file.js';
import { type CpuPool, openCpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import type { ChangeGuard } from './change-guard.js';
import { directoryDigest } from './directory-digest.js';
import { type DirectoryFingerprint, fingerprintPolicyDirectory } from './policy-directory.js';
import type { CheckDirectory } from './policy-tasks.js';
import type { SavedPolicy } from './saved-policy.js';

/** Keeps the last valid policy across a thread restart, whatever the directory then contains. */
export interface RetainedPolicy {
  /** The policy that the previous thread retained. */
  readonly last: CheckedPolicy | undefined;
  /** Called once for each policy that becomes active. */
  retain(checked: CheckedPolicy): void;
  /** Also keeps it across a restart of the process, for a directory that has not changed. */
  readonly saved?: SavedPolicy | undefined;
}

const NOTHING_RETAINED: RetainedPolicy = { last: undefined, retain: () => undefined };

/**
 * Files must be unchanged for this long before they are loaded. It exceeds both the pause between
 * two files of a copy and the 1-2 s timestamp resolution of some file systems.
 */
const STABLE_MS = 2_000;
/** The largest policy validates in seconds. A policy that exceeds this time is rejected. */
export const CHECK_MAX_MS = 60_000;
/** If validation could not run, it is retried after this delay, or when a file changes. */
export const CHECK_RETRY_MS = 60_000;

/**
 * A change that the guard rejected is evaluated again after this pause, because an override can be
 * removed and another replica can accept the change. A slow evaluation lengthens the pause.
 */
const GUARD_RETRY_MS = 1_000;
const GUARD_PAUSE_FACTOR = 10;

const UNCHECKED: PolicyIssue = {
  ...fileIssue(
    '.',
    'a team or a budget is gone, and the change waits until its overrides can be read',
  ),
  code: 'name_vanished',
};

/** Undefined if the files changed while they were read. An `Error` if it could not run. */
type Validation = CheckedPolicy | Error | undefined;

/** A validation that began before the files were stable. */
interface EarlyValidation {
  readonly stamp: string;
  readonly result: Promise<Validation>;
  /** Present while it runs. */
  running: AbortController | undefined;
}

/**
 * The decision actor polls `next`, which takes the directory's fingerprint (its files' sizes and
 * times), and validates the files while it waits for that to be stable. `next` returns each outcome
 * once, whether the policy is accepted or rejected. The actor calls `noted` once it has made one
 * active.
 */
export class PolicyWatch implements PolicySource {
  /**
   * The latest fingerprint, or the error that prevented one. `stampSinceMs` is when it appeared.
   */
  private stamp: string | undefined;
  private stampSinceMs = 0;
  /** The fingerprint that needs no further validation before `untilMs`. */
  private evaluated: { readonly stamp: string; readonly untilMs: number } | undefined;
  /** Identifies the last reported outcome, so that it is not reported twice. */
  private reportedKey: string | undefined;
  /** The last reported version, if the guard has not allowed it. `errors` is what it reported. */
  private held: { checked: CheckedPolicy; errors: string; retryAtMs: number } | undefined;
  private active: CheckedPolicy | undefined;
  /** Accepted, but not yet active. A newer one may be found while an older one is being audited. */
  private readonly candidates = new WeakMap<PolicyOutcome, CheckedPolicy>();
  private saving: Promise<void> = Promise.resolve();
  private early: EarlyValidation | undefined;
  /** The last call of `next` or `adopt`. They run in turn, so that outcomes keep their order. */
  private lastCall: Promise<unknown> = Promise.resolve();
  private isClosed = false;
  /** The policy that was active before this thread restarted. */
  readonly inherited: Policy | undefined;

  /** Takes ownership of `pool`, which comes from `policyPool()`. */
  constructor(
    private readonly path: string,
    private readonly clock: Clock,
    private readonly pool: CpuPool,
    private readonly log: Log = silentLog,
    private readonly retained = NOTHING_RETAINED,
    private readonly guard: ChangeGuard = async () => [],
  ) {
    const { last } = retained;
    if (last === undefined) return;
    this.reportedKey = last.digest;
    this.active = last;
    this.inherited = openPolicy(last, newEngine(), { clock, log }).policy;
  }

  /** Retains and saves an outcome that has become the active policy. */
  noted(outcome: PolicyOutcome): void {
    const checked = this.candidates.get(outcome);
    if (checked === undefined) return;
    this.active = checked;
    this.retained.retain(checked);
    this.saving = this.saving.then(() => this.retained.saved?.save(checked));
  }

  /**
   * Polls the directory. Returns an outcome once changed files are stable and validated, and
   * otherwise undefined.
   */
  next(): Promise<PolicyOutcome | undefined> {
    return this.inTurn(() => this.poll());
  }

  /**
   * Loads the server's own change immediately. The directory must have been the last loaded version
   * before the change, or the change could carry a half-copied policy past the pause.
   */
  adopt({ before, checked }: WrittenPolicy): Promise<PolicyOutcome | undefined> {
    return this.inTurn(async () => {
      const { path } = this;
      const { stamp } = await fingerprintPolicyDirectory(path).catch(() => ({ stamp: '' }));
      if ((await directoryDigest({ path, stamp })) !== checked.digest) return undefined;
      // The digest is compared again once the files are stable, as after any early validation.
      this.early?.running?.abort();
      this.early = { stamp, result: Promise.resolve(checked), running: undefined };
      return before === this.reportedKey ? this.report(checked) : undefined;
    });
  }

  /** Idempotent. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([this.pool.close(), this.saving]);
  }

  private inTurn<Result>(call: () => Promise<Result>): Promise<Result> {
    const result = this.lastCall.then(call);
    this.lastCall = result.catch(() => undefined);
    return result;
  }

  private async poll(): Promise<PolicyOutcome | undefined> {
    const fingerprint = await fingerprintPolicyDirectory(this.path).catch(
      (error: unknown) => error as Error,
    );
    const stamp = fingerprint instanceof Error ? fingerprint.message : fingerprint.stamp;
    const input = { path: this.path, stamp };
    const nowMs = this.clock.monotonicMs();
    // On the first poll, the files' timestamps show whether they are stable, which saves a polling
    // period.
    const hasJustChanged = this.stamp !== undefined && stamp !== this.stamp;
    if (stamp !== this.stamp) this.stampSinceMs = nowMs;
    this.stamp = stamp;
    if (this.evaluated?.stamp === stamp && nowMs < this.evaluated.untilMs) {
      const { held } = this;
      return held !== undefined && nowMs >= held.retryAtMs ? this.open(held.checked) : undefined;
    }
    if (hasJustChanged || !this.isStable(fingerprint, nowMs)) {
      if (!(fingerprint instanceof Error)) this.validateEarly(input);
      return undefined;
    }
    this.evaluated = { stamp, untilMs: Number.POSITIVE_INFINITY };
    if (fingerprint instanceof Error) return this.report(uncheckedPolicy(fingerprint.message));
    const result = await this.validation(input);
    if (result instanceof Error) {
      this.evaluated = { stamp, untilMs: this.clock.monotonicMs() + CHECK_RETRY_MS };
      return this.report(uncheckedPolicy(result.message));
    }
    if (result !== undefined) return this.report(result);
    this.evaluated = undefined;
    return undefined;
  }

  /**
   * Whether the files have stopped changing. Also accepts old file timestamps as proof, so that a
   * starting server need not wait.
   */
  private isStable(fingerprint: DirectoryFingerprint | Error, nowMs: number): boolean {
    if (nowMs - this.stampSinceMs >= STABLE_MS) return true;
    return (
      !(fingerprint instanceof Error) && this.clock.wallMs() - fingerprint.writtenAtMs >= STABLE_MS
    );
  }

  /** Starts to validate changed files, unless an earlier version is still being validated. */
  private validateEarly(input: CheckDirectory): void {
    if (this.early?.running !== undefined || this.early?.stamp === input.stamp) return;
    const running = new AbortController();
    const result = this.validate(input, running).finally(() => {
      early.running = undefined;
    });
    const early: EarlyValidation = { stamp: input.stamp, result, running };
    this.early = early;
  }

  /** Returns the validation of stable files, which is often known by then. */
  private async validation(input: CheckDirectory): Promise<Validation> {
    const saved =
      this.reportedKey === undefined ? await this.retained.saved?.load(input) : undefined;
    const { early } = this;
    this.early = undefined;
    if (saved !== undefined || early?.stamp !== input.stamp) {
      early?.running?.abort();
      return saved ?? this.validate(input);
    }
    const result = await early.result;
    if (result instanceof Error) return result;
    // A write within the resolution of the timestamps leaves the fingerprint unchanged.
    const isCurrent = result !== undefined && result.digest === (await directoryDigest(input));
    return isCurrent ? result : this.validate(input);
  }

  /** Validates on the pool. Never rejects. */
  private async validate(input: CheckDirectory, stop = new AbortController()): Promise<Validation> {
    const timer = this.clock.schedule(() => stop.abort(), CHECK_MAX_MS);
    try {
      return await this.pool.run('checkDirectory', input, stop.signal);
    } catch (error) {
      const why = stop.signal.aborted ? 'validation timed out' : (error as Error).message;
      return new Error(`the policy could not be validated: ${why}`);
    } finally {
      timer.cancel();
    }
  }

  /** Opens a policy, unless it was already reported. */
  private async report(checked: CheckedPolicy): Promise<PolicyOutcome | undefined> {
    const { digest, issues } = checked;
    const reportedKey = digest === '' ? JSON.stringify(issues) : digest;
    if (reportedKey === this.reportedKey) return undefined;
    this.reportedKey = reportedKey;
    this.held = undefined;
    return this.open(checked);
  }

  /**
   * Opens a policy if it is valid and the guard allows it. Returns a rejection by the guard only if
   * its errors are new. Yields to the event loop between steps, so that pending decisions are not
   * delayed.
   */
  private async open(checked: CheckedPolicy): Promise<PolicyOutcome | undefined> {
    if (this.isClosed) return undefined;
    if (checked.ready === undefined) return openPolicy(checked);
    const startMs = this.clock.monotonicMs();
    const found = await this.guardErrors(checked);
    if (found.length > 0) {
      const endMs = this.clock.monotonicMs();
      const pauseMs = Math.max(GUARD_RETRY_MS, (endMs - startMs) * GUARD_PAUSE_FACTOR);
      const reported = this.held?.errors;
      const errors = JSON.stringify(found);
      this.held = { checked, errors, retryAtMs: endMs + Math.min(pauseMs, CHECK_RETRY_MS) };
      if (errors === reported) return undefined;
      // The warnings are left out, because the overview would take them for the active policy's.
      return { policy: undefined, digest: checked.digest, issues: found };
    }
    this.held = undefined;
    await this.yieldToEventLoop();
    const engine = newEngine();
    await this.yieldToEventLoop();
    const outcome = openPolicy(checked, engine, { clock: this.clock, log: this.log });
    if (outcome.policy !== undefined) this.candidates.set(outcome, checked);
    return outcome;
  }

  /** A server without a policy accepts any valid one. A guard that fails rejects it for now. */
  private async guardErrors(checked: CheckedPolicy): Promise<PolicyIssue[]> {
    try {
      return this.active === undefined ? [] : await this.guard(this.active, checked);
    } catch (error) {
      this.log.warn({ error: describe(error) }, 'The overrides of a new policy could not be read.');
      return [UNCHECKED];
    }
  }

  private yieldToEventLoop(): Promise<void> {
    return new Promise((resolve) => this.clock.afterTurn(resolve));
  }
}

export function policyPool(): CpuPool {
  return openCpuPool(programFile('apps/server/policy/policy-tasks.js'), 1);
}
