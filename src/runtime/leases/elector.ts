/**
 * Leader election: acquires, renews and releases the leases of a process. One loop sends one claim
 * for all leases that are due, so fifty leases need no more connections than one.
 *
 * Each lease cycles through three states:
 * - candidate: becomes the leader when a claim is granted.
 * - leader: each renewal extends its trust period. The term ends for one of the reasons in
 *   `TermEnd`.
 * - ending: waits for the term's tasks to stop, releases the lease, and becomes a candidate.
 *
 * Failure handling:
 * - A claim fails or times out: a leader retries, and steps down when its trust period ends, before
 *   storage can grant the lease to another. A candidate starts over with a new holder ID and lets
 *   any lease it may have been granted expire.
 * - A claim's response arrives after the term ended: it has no effect, and any lease it granted is
 *   released.
 * - A process is suspended and resumed: every thread sees that the deadline has passed
 *   (`term-board.ts`) before any notification arrives.
 * - A candidate is granted a lease too late to trust it: it releases the lease.
 *
 * After every term the candidate takes a new holder ID, so it can never resume an old term.
 *
 * For the rationale behind fencing tokens, notifications and shutdown order, see
 * `docs/internals/adr/0002-leases.md`.
 */

import { describe } from '../failure.js';
import { FaultSeries } from '../log/fault-series.js';
import type { Log } from '../log/log.js';
import type { Random } from '../random.js';
import { type Clock, delay, type Timer } from '../time/clock.js';
import {
  type ClaimedLease,
  type Fence,
  isSameTerm,
  isTrusted,
  type LeaseStore,
  type LeaseTiming,
  nextCampaignMs,
  renews,
  type Term,
  termOf,
} from './lease.js';
import type { TermBoard } from './term-board.js';

/**
 * Why a term ended: a renewal was denied, a write was fenced, the trust period expired, an operator
 * requested a step-down, or the process is stopping. Appears in the log.
 */
export type TermEnd = 'refused' | 'fenced' | 'expired' | 'asked' | 'stopped';

export interface ElectorOptions {
  readonly leases: readonly string[];
  /** The name of this process, and the prefix of its holder IDs. */
  readonly replica: string;
  readonly store: LeaseStore;
  readonly timing: LeaseTiming;
  readonly board: TermBoard;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** Notifies the actor threads. Must not throw. */
  readonly onBegin: (fence: Fence) => void;
  /** Notifies the actor threads, and resolves when the term's tasks have stopped. */
  readonly onEnd: (fence: Fence) => Promise<void>;
}

/** A lease as of the last claim response. */
interface SeenLease {
  /** The holder and its fencing token, which are '' and 0 before the first response. */
  readonly holder: string;
  readonly token: number;
  /** The monotonic time of the response. `remainingMs` counts from it. */
  readonly answeredMs: number;
  readonly remainingMs: number;
  /** The number of different fencing tokens seen since startup. */
  readonly changes: number;
}

/** One lease as this process knows it, for the status page and metrics. */
export interface LeaseInfo extends SeenLease {
  readonly lease: string;
  readonly isLeader: boolean;
}

const UNSEEN: SeenLease = { holder: '', token: 0, answeredMs: 0, remainingMs: 0, changes: 0 };

interface Candidate {
  readonly mode: 'candidate';
  readonly holder: string;
  readonly claimAtMs: number;
}
interface Leader {
  readonly mode: 'leader';
  readonly term: Term;
  readonly holder: string;
  readonly claimAtMs: number;
}
interface Ending {
  readonly mode: 'ending';
  readonly holder: string;
  readonly claimAtMs: number;
}
type State = Candidate | Leader | Ending;

/** The jitter spreads out candidates, whose simultaneous claims would only contend for the row. */
const JITTER_MS = 50;
/** After a requested step-down, other replicas get this head start. */
const STEP_DOWN_PAUSE_MS = 2_000;
/** Claims that are due within this time are sent together. */
const COALESCE_MS = 20;

/** `start` and `stop` are idempotent, and `stop` is safe before `start`. */
export class Elector {
  private readonly states = new Map<string, State>();
  private readonly seen = new Map<string, SeenLease>();
  private readonly endings = new Set<Promise<void>>();
  private holders = 0;
  private hintedMs = 0;
  private timer: Timer | undefined;
  private claimInFlight: Promise<void> | undefined;
  private stopping: Promise<void> | undefined;

  private readonly faults: FaultSeries;

  constructor(private readonly options: ElectorOptions) {
    this.faults = new FaultSeries(options.log, options.clock);
  }

  start(): void {
    if (this.states.size > 0 || this.stopping !== undefined) return;
    for (const lease of this.options.leases) this.campaign(lease, this.options.clock.monotonicMs());
    this.options.store.onHint(() => this.onNotification());
    this.schedule();
  }

  /** Ends every term and releases the leases, so that others need not wait for them to expire. */
  stop(): Promise<void> {
    this.stopping ??= this.stopAll();
    return this.stopping;
  }

  /** Returns what is known about each lease, in the order of `ElectorOptions.leases`. */
  inspect(): readonly LeaseInfo[] {
    return this.options.leases.map((lease) => ({
      lease,
      isLeader: this.leads(lease),
      ...(this.seen.get(lease) ?? UNSEEN),
    }));
  }

  /**
   * Whether this process leads. The clock is checked, because a resumed process may not have
   * noticed yet that its term expired.
   */
  private leads(lease: string): boolean {
    const state = this.states.get(lease);
    if (state?.mode !== 'leader') return false;
    return isTrusted(state.term, this.options.clock.monotonicMs());
  }

  /** The current terms, for a thread that has just started. */
  terms(): readonly Fence[] {
    return [...this.states.values()].flatMap((state) =>
      state.mode === 'leader' ? [fenceOf(state.term)] : [],
    );
  }

  /** Ends a term because storage rejected a write with its fence, whatever later claims return. */
  fenced(fence: Fence): void {
    const state = this.states.get(fence.lease);
    if (state?.mode === 'leader' && isSameTerm(state.term, fence)) this.end(state, 'fenced');
  }

  private async stopAll(): Promise<void> {
    this.timer?.cancel();
    for (const state of this.states.values()) {
      if (state.mode === 'leader') this.end(state, 'stopped');
    }
    await this.claimInFlight;
    await Promise.all(this.endings);
    await this.options.store.close();
  }

  private campaign(lease: string, claimAtMs: number): void {
    this.holders += 1;
    const holder = `${this.options.replica}.${this.holders}`;
    this.states.set(lease, { mode: 'candidate', holder, claimAtMs });
  }

  /**
   * Makes every claim due now. A claim in flight is repeated, because its response may predate the
   * notification.
   */
  private onNotification(): void {
    const claimAtMs = this.options.clock.monotonicMs();
    this.hintedMs = claimAtMs;
    for (const [lease, state] of this.states) {
      if (state.mode !== 'ending') this.states.set(lease, { ...state, claimAtMs });
    }
    this.schedule();
  }

  /**
   * Returns when to claim next: at `claimAtMs`, or immediately if a notification arrived after the
   * last claim was sent.
   */
  private nextClaimMs(claimAtMs: number, sentMs: number): number {
    return this.hintedMs > sentMs ? this.hintedMs : claimAtMs;
  }

  /** Sets the timer for the next claim or the end of a trust period, whichever is first. */
  private schedule(): void {
    this.timer?.cancel();
    if (this.stopping !== undefined) return;
    const due = [...this.states.values()].map((state) => this.dueMs(state));
    const nextMs = Math.min(...due);
    if (nextMs === Number.POSITIVE_INFINITY) return;
    const pauseMs = Math.max(0, nextMs - this.options.clock.monotonicMs());
    this.timer = this.options.clock.schedule(() => this.onTimer(), pauseMs);
  }

  private dueMs(state: State): number {
    if (state.mode === 'ending') return Number.POSITIVE_INFINITY;
    // Only one claim is in flight at a time, but a trust period can end meanwhile.
    const claimAtMs = this.claimInFlight === undefined ? state.claimAtMs : Number.POSITIVE_INFINITY;
    return state.mode === 'leader' ? Math.min(claimAtMs, state.term.trustedUntilMs) : claimAtMs;
  }

  private onTimer(): void {
    const nowMs = this.options.clock.monotonicMs();
    for (const state of this.states.values()) {
      if (state.mode === 'leader' && !isTrusted(state.term, nowMs)) this.end(state, 'expired');
    }
    const due = [...this.states].filter(
      ([, state]) => state.mode !== 'ending' && state.claimAtMs <= nowMs + COALESCE_MS,
    );
    if (due.length > 0 && this.claimInFlight === undefined) {
      this.claimInFlight = this.sendClaims(due, nowMs).finally(() => {
        this.claimInFlight = undefined;
        this.schedule();
      });
    }
    this.schedule();
  }

  private async sendClaims(
    due: readonly (readonly [string, State])[],
    sentMs: number,
  ): Promise<void> {
    const { store, timing, clock, random } = this.options;
    const claims = due.map(([lease, { holder }]) => ({ lease, holder }));
    try {
      const answers = await store.claim(claims, timing.ttlMs);
      this.faults.succeeded();
      answers.forEach((answer, index) => {
        const claimant = due[index];
        if (claimant !== undefined) this.onClaimed(claimant[1], answer, sentMs);
      });
    } catch (error) {
      this.faults.failed({ error: describe(error) }, 'Failed to acquire or renew leases.');
      const claimAtMs = clock.monotonicMs() + timing.retryMs * (0.5 + random.fraction());
      for (const [lease, { holder }] of due) {
        const state = this.states.get(lease);
        if (state?.holder !== holder || state.mode === 'ending') continue;
        // The claim may have been granted. If it kept its holder ID, a candidate that loses every
        // response would keep renewing a lease that it never uses.
        if (state.mode === 'candidate') this.campaign(lease, claimAtMs);
        else this.states.set(lease, { ...state, claimAtMs });
      }
    }
  }

  private onClaimed(claimant: State, answer: ClaimedLease, sentMs: number): void {
    this.recordSeen(answer);
    const state = this.states.get(answer.lease);
    // The state may have changed since the claim was sent. Compare holders, not objects: a
    // notification replaces the object but keeps the term and the holder.
    if (state?.mode === 'leader' && state.holder === claimant.holder) {
      this.onLeaderClaimed(state, answer, sentMs);
    } else if (state?.mode === 'candidate' && state.holder === claimant.holder) {
      this.onCandidateClaimed(state, answer, sentMs);
    } else if (answer.granted) {
      this.releaseInBackground(answer);
    }
  }

  private onLeaderClaimed(state: Leader, answer: ClaimedLease, sentMs: number): void {
    const { timing, board } = this.options;
    if (!renews(state.term, answer)) {
      this.end(state, 'refused');
      // The lease expired and was granted again under a new fencing token. No term began under it,
      // so it is released.
      if (answer.granted) this.releaseInBackground(answer);
      return;
    }
    const term = termOf(state.term, sentMs, timing);
    const claimAtMs = this.nextClaimMs(sentMs + timing.renewEveryMs, sentMs);
    this.states.set(term.lease, { mode: 'leader', term, holder: state.holder, claimAtMs });
    board.write(term);
    if (answer.stepDownToken === term.token) this.end({ ...state, term }, 'asked');
  }

  private onCandidateClaimed(state: Candidate, answer: ClaimedLease, sentMs: number): void {
    const { timing, board, clock, random, store, log, onBegin } = this.options;
    const nowMs = clock.monotonicMs();
    if (!answer.granted) {
      const againMs = nextCampaignMs(answer, nowMs, timing, store.isHinted);
      const claimAtMs = this.nextClaimMs(againMs + random.fraction() * JITTER_MS, sentMs);
      this.states.set(answer.lease, { ...state, claimAtMs });
      return;
    }
    const term = termOf(answer, sentMs, timing);
    if (!isTrusted(term, nowMs) || this.stopping !== undefined) {
      this.releaseInBackground(answer);
      this.campaign(answer.lease, nowMs + timing.retryMs);
      return;
    }
    const claimAtMs = this.nextClaimMs(sentMs + timing.renewEveryMs, sentMs);
    this.states.set(answer.lease, { mode: 'leader', term, holder: state.holder, claimAtMs });
    board.write(term);
    log.info({ lease: term.lease, token: term.token }, 'This replica became the leader.');
    onBegin(fenceOf(term));
  }

  /**
   * Ends a term: clears the term board, then notifies the threads, and finally releases the lease.
   */
  private end(state: Leader, why: TermEnd): void {
    const { board, clock, log, timing, onEnd } = this.options;
    const fence = fenceOf(state.term);
    const { lease, token } = fence;
    board.clear(lease);
    this.states.set(lease, { mode: 'ending', holder: state.holder, claimAtMs: 0 });
    log.info({ lease, token, why }, 'This replica is no longer the leader.');
    const ending = Promise.race([onEnd(fence), delay(clock, timing.windUpMs)])
      .catch((error: unknown) => {
        log.warn({ lease, error: describe(error) }, 'A leadership term did not end cleanly.');
      })
      .then(() => this.release(fence))
      .finally(() => {
        this.endings.delete(ending);
        const pauseMs = why === 'asked' ? STEP_DOWN_PAUSE_MS : 0;
        this.campaign(lease, clock.monotonicMs() + pauseMs);
        this.schedule();
      });
    this.endings.add(ending);
  }

  private releaseInBackground(fence: Fence): void {
    const ending = this.release(fenceOf(fence)).finally(() => this.endings.delete(ending));
    this.endings.add(ending);
  }

  /** Releases a lease. A failure is only logged, because the lease then expires on its own. */
  private async release(fence: Fence): Promise<void> {
    const { store, log } = this.options;
    try {
      await store.release([fence]);
    } catch (error) {
      log.warn({ lease: fence.lease, error: describe(error) }, 'Failed to release a lease.');
    }
  }

  private recordSeen({ lease, holder, token, remainingMs }: ClaimedLease): void {
    const seen = this.seen.get(lease);
    this.seen.set(lease, {
      holder,
      token,
      remainingMs,
      answeredMs: this.options.clock.monotonicMs(),
      changes: (seen?.changes ?? 0) + (token === seen?.token ? 0 : 1),
    });
  }
}

function fenceOf({ lease, holder, token }: Fence): Fence {
  return { lease, holder, token };
}
