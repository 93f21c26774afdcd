/**
 * Processes the jobs of `halo-shadow`. A job is a production request with its response, to be
 * replayed on other models (the candidates). For each job, the worker:
 *
 * 1. selects the candidates, and reserves the most that each call can cost;
 * 2. responds to the sender, without waiting for the calls;
 * 3. calls each candidate;
 * 4. settles the reservation at the actual cost, and stores both responses as a pair.
 *
 * Its state is in memory: the calls in flight, counters, and each candidate's status.
 */

import { hash } from 'node:crypto';
import { getHeapStatistics } from 'node:v8';
import type {
  JobPair,
  NotTaken,
  Reserve,
  Settle,
  shadowBudget,
  WantedCall,
} from '#actors/shadow-budget/contract.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { Price } from '#pricing/price.js';
import type { Client } from '#runtime/actors/contract.js';
import { describe, toFailure } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import type { Log } from '#runtime/log/log.js';
import { type Random, uuidV7 } from '#runtime/random.js';
import { WRITE_REFUSED } from '#runtime/streams/stream-store.js';
import { backoffMs } from '#runtime/time/backoff.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { type CallResult, callCandidate } from './call-candidate.js';
import { type CandidateRequest, candidateRequest } from './candidate-request.js';
import { CandidateState } from './candidate-state.js';
import type { Candidate, ShadowConfig } from './config.js';
import { ShadowCounts } from './counts.js';
import type { Killed } from './killed.js';
import { chargeOf, type Job, keptPair } from './pair.js';
import type { PairKey } from './pair-keys.js';
import type { FailureReason } from './response.js';

/**
 * The most concurrent calls. Each holds a request, a response and a socket, and providers rarely
 * allow more in parallel.
 */
const CALLS_MAX = 256;
/**
 * The most bytes of waiting jobs. A finished call briefly needs several times its job's size on the
 * heap, to encrypt its pair.
 */
const QUEUED_BYTES_MAX = Math.min(getHeapStatistics().heap_size_limit / 12, 256 * 1024 * 1024);
/** While storage is unavailable, settlement is retried for up to `SETTLE_WITHIN_MS`. */
const SETTLE_BACKOFF = { backoffMinMs: 200, backoffMaxMs: 15_000 };
const SETTLE_WITHIN_MS = 600_000;
/** The time that `stop` leaves for aborted calls, which settle at once unless storage is down. */
const ABORT_SETTLE_MS = 500;
const STOP_POLL_MS = 20;
const LOG_INTERVAL_MS = 60_000;
/** 13 hex digits are 52 bits, which a number holds exactly. */
const SAMPLE_DIGITS = 13;

const REPEATABLE = new Set<NotTaken>(['not_sampled', 'not_shadowable']);

export interface WorkerOptions extends Pick<ShadowConfig, 'candidates' | 'production' | 'prices'> {
  /** The memory limit for all unsettled calls' jobs and requests. Default: a share of the heap. */
  readonly queuedBytesMax?: number;
  /** Encrypts pairs. If undefined, they are stored unencrypted. */
  readonly key: PairKey | undefined;
  readonly budget: Pick<Client<typeof shadowBudget>, 'reserve' | 'settle'>;
  readonly killed: Killed;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** A candidate call whose cost is reserved. */
export interface CandidateCall {
  readonly pair: string;
  /** The job as JSON, outside the heap. Parsed, it can take many times its size. */
  readonly job: Buffer;
  readonly state: CandidateState;
  readonly request: CandidateRequest;
  readonly reserved: number;
  readonly aborting: AbortController;
}

/**
 * `take` runs steps 1 and 2, and starts `finish` for each call, which runs steps 3 and 4. `calls`
 * has the unsettled calls by pair ID, and `reserving` counts those whose reservation is on its way.
 */
export class Worker {
  readonly counts = new ShadowCounts();
  private readonly calls = new Map<string, CandidateCall>();
  /** When each kind of failure may next be logged, per candidate. */
  private readonly quietUntilMs = new Map<string, number>();
  private readonly states: readonly CandidateState[];
  private reserving = 0;
  private queuedBytes = 0;
  private isStopping = false;

  constructor(private readonly options: WorkerOptions) {
    this.states = options.candidates.map((one) => new CandidateState(one, options.clock));
    options.killed.onChange(() => this.abortKilled());
  }

  get inFlight(): number {
    return this.calls.size;
  }

  /**
   * Reserves a job's cost and starts its calls. If the cost cannot be reserved, it calls nothing
   * and rejects with `CodedError` or `HttpProblem`.
   */
  async take(job: Job): Promise<readonly JobPair[]> {
    const planned = this.states.map((state) => this.planCall(job, state));
    const calls = planned.map(({ call }) => call);
    // These skip reasons depend only on the job, so a resubmission gets the same response and
    // nothing needs to be stored.
    const skipped = calls.filter((call) => 'reason' in call && REPEATABLE.has(call.reason));
    if (skipped.length === calls.length) return this.counted(skipped as readonly JobPair[]);
    const jobBytes = Buffer.from(JSON.stringify(job));
    const requests = planned.flatMap(({ request }) => request ?? []);
    const bytes = requests.reduce((sum, request) => sum + sizeOf({ job: jobBytes, request }), 0);
    if (!this.hasCapacity(requests.length, bytes)) throw new HttpProblem(httpProblems.overloaded);
    this.reserving += requests.length;
    this.queuedBytes += bytes;
    try {
      const pairs = await this.reserve({ job: job.id, calls });
      for (const { state, call, request } of planned) {
        // A resubmitted job returns the pairs of its first submission, which are not called again.
        if (!('pair' in call && request && pairs.some(({ pair }) => pair === call.pair))) continue;
        const aborting = new AbortController();
        this.begin({
          pair: call.pair,
          job: jobBytes,
          state,
          request,
          reserved: call.amount,
          aborting,
        });
      }
      return this.counted(pairs);
    } finally {
      this.reserving -= requests.length;
      this.queuedBytes -= bytes;
    }
  }

  /** Whether a job fits. An idle worker accepts any size, so that no job is rejected forever. */
  private hasCapacity(calls: number, bytes: number): boolean {
    if (this.isStopping || this.calls.size + this.reserving + calls > CALLS_MAX) return false;
    const { queuedBytesMax = QUEUED_BYTES_MAX } = this.options;
    return this.queuedBytes === 0 || this.queuedBytes + bytes <= queuedBytesMax;
  }

  /** Waits for running calls, and aborts the rest early enough for them to settle in time. */
  async stop(withinMs: number): Promise<void> {
    this.isStopping = true;
    await this.settledWithin(withinMs - ABORT_SETTLE_MS);
    for (const { aborting } of this.calls.values()) {
      aborting.abort('stopped' satisfies FailureReason);
    }
    await this.settledWithin(ABORT_SETTLE_MS);
  }

  private async settledWithin(withinMs: number): Promise<void> {
    const { clock } = this.options;
    const endMs = clock.monotonicMs() + withinMs;
    while (this.calls.size > 0 && clock.monotonicMs() < endMs) await delay(clock, STOP_POLL_MS);
  }

  /** Reserves the cost, and retries once after an unknown outcome, because it is idempotent. */
  private async reserve(reservation: Reserve): Promise<readonly JobPair[]> {
    const { budget } = this.options;
    try {
      return await budget.reserve(reservation);
    } catch (error) {
      if (toFailure(error).failure !== 'outcome_unknown') throw error;
      // If the retry fails too, the outcome of the first attempt is still unknown.
      return budget.reserve(reservation).catch(() => Promise.reject(error));
    }
  }

  private planCall(job: Job, state: CandidateState): PlannedCall {
    const { candidate } = state;
    const skip = (reason: NotTaken): PlannedCall => ({
      state,
      call: { candidate: candidate.name, reason },
    });
    if (!isSampled(job.id, candidate)) return skip('not_sampled');
    const request = candidateRequest(job.request, candidate);
    if (request === undefined) return skip('not_shadowable');
    if (this.options.killed.has(candidate)) return skip('killed');
    if (state.isPaused) return skip('rate_limited');
    const { clock, random } = this.options;
    const pair = uuidV7(random, clock.wallMs());
    return {
      state,
      request,
      call: { candidate: candidate.name, pair, amount: state.maxCost(request) },
    };
  }

  protected begin(call: CandidateCall): void {
    this.calls.set(call.pair, call);
    this.queuedBytes += sizeOf(call);
    void this.finish(call)
      .catch((error: unknown) => {
        const { state, pair } = call;
        const fields = { candidate: state.candidate.name, pair, error: describe(error) };
        this.options.log.error(
          fields,
          'A call could not be settled. It stays fully charged, and its pair is lost.',
        );
      })
      .finally(() => {
        this.calls.delete(call.pair);
        this.queuedBytes -= sizeOf(call);
      });
  }

  private async finish(call: CandidateCall): Promise<void> {
    const { pair: id, state, request, reserved, aborting } = call;
    await state.renewKey();
    const { candidate } = state;
    const { clock, random, killed, key } = this.options;
    // Killed after the reservation, before anything was sent.
    if (killed.has(candidate)) {
      await this.settle({ pair: id, charged: 0 });
      return;
    }
    const called = await callCandidate(candidate, request, aborting, clock);
    this.logFailure(candidate, called);
    state.learn(request, called);
    const charged = chargeOf(state.price, called, reserved);
    this.counts.called(candidate.name, called, charged);
    const job = fromJson(call.job.toString()) as Job;
    const kept = keptPair(
      { id, job, candidate, called, charged },
      this.productionPrice(job),
      key,
      random,
    );
    // Not awaited here, so that the parsed job is freed while storage is unavailable.
    return this.settle({ pair: id, charged, kept });
  }

  private productionPrice({ request: { model } }: Job): Price | undefined {
    const { production, prices } = this.options;
    const entry = production ?? (typeof model === 'string' ? prices.get(model) : undefined);
    return entry === undefined ? undefined : new Price(entry, 'openai');
  }

  /** Logs each kind of failure once a minute, because a wrong key fails for every job. */
  private logFailure({ name }: Candidate, called: CallResult): void {
    const { failure: reason, status, error = called.providerError?.cause } = called;
    if (reason === undefined || reason === 'killed' || reason === 'stopped') return;
    const kind = `${reason} ${name}`;
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs < (this.quietUntilMs.get(kind) ?? nowMs)) return;
    this.quietUntilMs.set(kind, nowMs + LOG_INTERVAL_MS);
    const why = {
      ...(status === undefined ? {} : { status }),
      ...(error === undefined ? {} : { error }),
    };
    this.options.log.warn({ candidate: name, reason, ...why }, 'A candidate call failed.');
  }

  /** Records a call's cost and pair. It retries on failure, because settling is idempotent. */
  private async settle({ pair, charged, kept: initialKept }: Settle): Promise<void> {
    const { budget, clock } = this.options;
    let kept = initialKept;
    const endMs = clock.monotonicMs() + SETTLE_WITHIN_MS;
    for (let attempt = 1; ; attempt++) {
      try {
        await budget.settle({ pair, charged, ...(kept === undefined ? {} : { kept }) });
        return;
      } catch (error) {
        if (this.isStopping || clock.monotonicMs() > endMs) throw error;
        // If storage rejects the pair, its cost is still recorded without it.
        if (kept !== undefined && toFailure(error).failure === WRITE_REFUSED) kept = undefined;
        else await delay(clock, backoffMs(attempt, SETTLE_BACKOFF));
      }
    }
  }

  private abortKilled(): void {
    for (const { state, aborting } of this.calls.values()) {
      if (this.options.killed.has(state.candidate))
        aborting.abort('killed' satisfies FailureReason);
    }
  }

  private counted(pairs: readonly JobPair[]): readonly JobPair[] {
    for (const { candidate, reason } of pairs) this.counts.decided(candidate, reason);
    return pairs;
  }
}

function sizeOf({ job, request }: Pick<CandidateCall, 'job' | 'request'>): number {
  return job.length + request.body.length;
}

interface PlannedCall {
  readonly state: CandidateState;
  readonly call: WantedCall;
  readonly request?: CandidateRequest;
}

/** Whether the job is in the candidate's sample. It is a hash, so that all workers agree. */
function isSampled(job: string, { name, sample }: Candidate): boolean {
  const digits = hash('sha256', JSON.stringify([name, job]), 'hex').slice(0, SAMPLE_DIGITS);
  return Number.parseInt(digits, 16) < sample * 16 ** SAMPLE_DIGITS;
}
