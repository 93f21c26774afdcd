/**
 * Runs a policy *trial*: evaluates real calls again under the proposed policy, which includes the
 * `*.cedar.trial` files, and counts those whose result would change.
 *
 * Calls are queued after their decisions are committed, and tried in short slices on the same
 * thread. The runner is outside the decision's commit, so it can neither change a result, open an
 * approval nor write an audit record.
 */

import { calls } from '#actors/calls/contract.js';
import type { Example, TriedCall, TriedKind } from '#actors/calls/rules/trial-counts.js';
import type { Decide } from '#actors/decisions/contract.js';
import { RecordedHookCall } from '#actors/decisions/hooks/recorded-call.js';
import { agentOf } from '#actors/decisions/owners.js';
import type { DecidedCall, Trials } from '#actors/decisions/trials.js';
import type { Policy } from '#policy/policy.js';
import { isEgress } from '#policy/request/egress.js';
import type { TrialSummary } from '#policy/trial.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { Log } from '#runtime/log/log.js';
import type { Clock, Timer } from '#runtime/time/clock.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import { compare } from './trial-comparison.js';

export interface Trial {
  readonly summary: TrialSummary;
  /** The policy that it was built from. */
  readonly active: Policy;
  /** Undefined if it is invalid. */
  readonly proposed: Policy | undefined;
}

export interface TrialSource {
  /** Polled, never concurrently. Undefined if no file is on trial. */
  current(active: Policy): Promise<Trial | undefined>;
}

interface TrialEnvironment {
  readonly ask: Ask;
  readonly clock: Clock;
  readonly log: Log;
  readonly evidence: EvidenceRecorder;
}

/** The most calls that wait, which is one batch of decisions. Further calls are skipped. */
export const QUEUED_MAX = 128;
/** No new call is tried after this much uninterrupted work. */
const SLICE_MS = 1;
/** The pause after a slice, relative to its length. Trials take at most a tenth of the thread. */
const PAUSE_FACTOR = 9;
/** How often the counts are stored, which is also the most that a restart loses. */
const STORED_EVERY_MS = 5_000;
/** The length of an example's key, enough to tell the examples of one rule apart. */
const KEY_LENGTH = 12;
/** Several names as long as that of an EKS cluster. */
const TARGETS_LENGTH_MAX = 300;

const KINDS = new Map<string, TriedKind>([
  ['model:call', 'model'],
  ['mcp:use', 'tool'],
  ['tool:call', 'tool'],
]);

/**
 * The decisions actor passes in decided calls with `add`, and calls `poll` to pick up changed trial
 * files. Results collect in `tried`, and `flush` sends them to the calls actor, which stores the
 * counts.
 */
export class TrialRunner implements Trials {
  private trial: Trial | undefined;
  private isLoading = false;
  private queue: DecidedCall[] = [];
  private nextSlice: Timer | undefined;
  private tried: TriedCall[] = [];
  private skipped = 0;
  private storeAtMs = 0;
  private stored: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly source: TrialSource,
    private readonly environment: TrialEnvironment,
  ) {}

  get summary(): TrialSummary | undefined {
    return this.trial?.summary;
  }

  /**
   * Whether to pass decided calls to `add`. Calls also wait for a trial that is being loaded, as
   * after a start.
   */
  get wantsCalls(): boolean {
    return this.trial?.proposed !== undefined || this.isLoading;
  }

  async poll(active: Policy | undefined): Promise<void> {
    if (this.environment.clock.monotonicMs() >= this.storeAtMs) void this.flush();
    if (active === undefined || this.isLoading) return;
    this.isLoading = true;
    // The policy's own watch reports a directory that cannot be read.
    const next = await this.source.current(active).catch(() => this.trial);
    this.isLoading = false;
    const previous = this.trial?.summary.id;
    this.trial = next;
    if (previous !== undefined && previous !== next?.summary.id) this.discard(previous);
    if (next?.proposed === undefined) {
      this.queue = [];
      this.skipped = 0;
    }
    this.resume();
  }

  add(decided: readonly DecidedCall[]): void {
    for (const call of decided) {
      if (this.queue.length < QUEUED_MAX) this.queue.push(call);
      else this.skipped += 1;
    }
    this.resume();
  }

  /**
   * Stores the counts so far. A failed write is not repeated, because it may have been committed.
   */
  async flush(): Promise<void> {
    const { ask, clock } = this.environment;
    const { trial, tried, skipped } = this;
    this.storeAtMs = clock.monotonicMs() + STORED_EVERY_MS;
    if (trial !== undefined && tried.length + skipped > 0) {
      this.tried = [];
      this.skipped = 0;
      this.write(ask(calls).countTrial({ id: trial.summary.id, tried, skipped }));
    }
    await this.stored;
  }

  /** Deletes the counts, so that they also start again if an edit is undone. */
  private discard(id: string): void {
    this.tried = [];
    this.skipped = 0;
    this.write(this.environment.ask(calls).endTrial(id));
  }

  private write(written: Promise<unknown>): void {
    const { log } = this.environment;
    this.stored = written.catch(({ code }) =>
      log.debug({ code }, 'A trial’s counts were not stored.'),
    );
  }

  private resume(): void {
    if (this.queue.length === 0) return;
    this.nextSlice ??= this.environment.clock.schedule(() => this.runSlice(), 0);
  }

  private runSlice(): void {
    const { clock } = this.environment;
    const { trial } = this;
    this.nextSlice = undefined;
    if (this.isLoading || trial?.proposed === undefined || this.queue.length === 0) return;
    const startMs = clock.monotonicMs();
    let spentMs = 0;
    while (spentMs < SLICE_MS) {
      const call = this.queue.shift();
      if (call === undefined) break;
      this.tryCall(call, trial.active, trial.proposed);
      spentMs = clock.monotonicMs() - startMs;
    }
    this.nextSlice = clock.schedule(() => this.runSlice(), spentMs * PAUSE_FACTOR);
  }

  private tryCall(call: DecidedCall, active: Policy, proposed: Policy): void {
    const { ref, atMs, input } = call;
    try {
      const { matched, difference } = compare(call, active, proposed);
      const kind = kindOf(input);
      const changed = difference && {
        ref,
        kind,
        session: input.hook?.session ?? '',
        ...this.describe(input),
        ...difference,
      };
      const onTrial = matched.filter((rule) => this.summary?.changes.some(({ id }) => id === rule));
      this.tried.push({ user: userOf(input), atMs, kind, matched: onTrial, changed });
    } catch (error) {
      // Thrown from a timer, it would end the thread that decides.
      this.skipped += 1;
      this.environment.log.warn({ cause: (error as Error).name }, 'A call could not be tried.');
    }
  }

  /**
   * Returns an example's key, which is equal for repetitions of a call, and its targets, such as a
   * Kubernetes context. A command often does not name its targets, and without them a reader cannot
   * tell whether the rule was right to match.
   */
  private describe(input: Decide): Pick<Example, 'key' | 'targets'> {
    const { evidence } = this.environment;
    const all = new RecordedHookCall({ sent: input.request, ...input }, evidence).targets();
    const targets = all.join(' ').slice(0, TARGETS_LENGTH_MAX).toWellFormed();
    const subject = input.arguments?.['command'] ?? input.request.resource.id;
    const tool = input.hook?.tool ?? [input.request.action, input.request.resource.id];
    const key = evidence.hmac('trial-example', JSON.stringify([tool, subject, targets]));
    return { key: key.slice(-KEY_LENGTH), targets };
  }
}

function kindOf({ hook, request: { action, resource } }: Decide): TriedKind {
  if (hook !== undefined) return 'hook';
  return isEgress(action, resource.type) ? 'egress' : (KINDS.get(action) ?? 'other');
}

/** An agent that acts for no user counts as one itself. */
function userOf(input: Decide): string {
  return agentOf(input)?.user ?? input.request.principal.id;
}
