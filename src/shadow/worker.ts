/**
 * Job processing: selects the candidates, reserves their maximum cost, responds, and then calls
 * them. Its only state is the calls in flight.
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
} from '../actors/spending/shadow-budget/contract.js';
import { HttpProblem } from '../http/problems/problem-details.js';
import { httpProblems } from '../http/problems/problems.js';
import { Price } from '../pricing/price.js';
import type { Client } from '../runtime/actors/contract.js';
import { describe, toFailure } from '../runtime/failure.js';
import type { Log } from '../runtime/log/log.js';
import { type Random, uuidV7 } from '../runtime/random.js';
import { WRITE_REFUSED } from '../runtime/streams/stream-store.js';
import { backoffMs } from '../runtime/time/backoff.js';
import { type Clock, delay } from '../runtime/time/clock.js';
import { type CallResult, callCandidate } from './call-candidate.js';
import { type CandidateRequest, candidateRequest } from './candidate-request.js';
import { CandidateState } from './candidate-state.js';
import type { Candidate, ShadowConfig } from './config.js';
import { ShadowCounts } from './counts.js';
import type { Killed } from './killed.js';
import { chargeOf, type Job, keptPair } from './pair.js';
import type { PairKey } from './pair-keys.js';
import type { FailureReason } from './response.js';

/** Each holds a request, an answer and a socket; candidates rarely take as many at once. */
const CALLS_MAX = 256;
/** A finished call briefly needs several times its job's size on the heap, to encrypt its pair. */
const QUEUED_BYTES_MAX = Math.min(getHeapStatistics().heap_size_limit / 12, 256 * 1024 * 1024);
/** A store that is away is tried again less and less often, until nobody expects the call. */
const SETTLE_BACKOFF = { backoffMinMs: 200, backoffMaxMs: 15_000 };
const SETTLE_WITHIN_MS = 600_000;
/** What is ended is settled at once, unless the store is away. */
const ENDED_WITHIN_MS = 500;
const STOP_LOOK_MS = 20;
const TOLD_EVERY_MS = 60_000;
/** Of a hash, as many as a number holds exactly. */
const SAMPLE_DIGITS = 13;

const REPEATABLE = new Set<NotTaken>(['not_sampled', 'not_shadowable']);

/** What a worker works with. */
export interface WorkerOptions extends Pick<ShadowConfig, 'candidates' | 'production' | 'prices'> {
  /** For the jobs and requests of all unsettled calls. Default: a share of the heap. */
  readonly queuedBytesMax?: number;
  /** Seals pairs; undefined: they stay readable. */
  readonly key: PairKey | undefined;
  readonly budget: Pick<Client<typeof shadowBudget>, 'reserve' | 'settle'>;
  readonly killed: Killed;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** A call that may be made. */
export interface Call {
  readonly pair: string;
  /** As JSON outside the heap: parsed, it can take many times its size. */
  readonly job: Buffer;
  readonly state: CandidateState;
  readonly request: CandidateRequest;
  readonly reserved: number;
  readonly aborting: AbortController;
}

/** One for each process. */
export class Worker {
  readonly counts = new ShadowCounts();
  private readonly calls = new Map<string, Call>();
  /** By kind of failure and candidate. */
  private readonly quietUntilMs = new Map<string, number>();
  private readonly states: readonly CandidateState[];
  private booking = 0;
  private queuedBytes = 0;
  private isStopping = false;

  constructor(private readonly options: WorkerOptions) {
    this.states = options.candidates.map((one) => new CandidateState(one, options.clock));
    options.killed.onChange(() => this.abortKilled());
  }

  /** Calls that are not settled. */
  get inFlight(): number {
    return this.calls.size;
  }

  /** Rejects with a `CodedError` or `HttpProblem` when it cannot be booked: nothing is called. */
  async take(job: Job): Promise<readonly JobPair[]> {
    const wanted = this.states.map((state) => this.want(job, state));
    const calls = wanted.map(({ call }) => call);
    // These follow from the job alone, so a repeated job gets the same response without a record.
    const skipped = calls.filter((call) => 'reason' in call && REPEATABLE.has(call.reason));
    if (skipped.length === calls.length) return this.counted(skipped as readonly JobPair[]);
    const held = Buffer.from(JSON.stringify(job));
    const requests = wanted.flatMap(({ request }) => request ?? []);
    const bytes = requests.reduce((sum, request) => sum + sizeOf({ job: held, request }), 0);
    if (!this.hasRoom(requests.length, bytes)) throw new HttpProblem(httpProblems.overloaded);
    this.booking += requests.length;
    this.queuedBytes += bytes;
    try {
      const pairs = await this.book({ job: job.id, calls });
      for (const { state, call, request } of wanted) {
        // A repeated job has the pairs of its first submission.
        if (!('pair' in call && request && pairs.some(({ pair }) => pair === call.pair))) continue;
        const aborting = new AbortController();
        this.begin({ pair: call.pair, job: held, state, request, reserved: call.amount, aborting });
      }
      return this.counted(pairs);
    } finally {
      this.booking -= requests.length;
      this.queuedBytes -= bytes;
    }
  }

  /** An idle worker accepts any job, so that none is rejected forever. */
  private hasRoom(calls: number, bytes: number): boolean {
    if (this.isStopping || this.calls.size + this.booking + calls > CALLS_MAX) return false;
    const { queuedBytesMax = QUEUED_BYTES_MAX } = this.options;
    return this.queuedBytes === 0 || this.queuedBytes + bytes <= queuedBytesMax;
  }

  /** Resolves when all calls are settled; what is in flight after that time is ended first. */
  async stop(withinMs: number): Promise<void> {
    this.isStopping = true;
    await this.settledWithin(withinMs);
    for (const { aborting } of this.calls.values()) {
      aborting.abort('stopped' satisfies FailureReason);
    }
    await this.settledWithin(ENDED_WITHIN_MS);
  }

  private async settledWithin(withinMs: number): Promise<void> {
    const { clock } = this.options;
    const endMs = clock.monotonicMs() + withinMs;
    while (this.calls.size > 0 && clock.monotonicMs() < endMs) await delay(clock, STOP_LOOK_MS);
  }

  /** Once more where nobody knows whether it was booked: the same pairs are booked once. */
  private async book(asked: Reserve): Promise<readonly JobPair[]> {
    const { budget } = this.options;
    try {
      return await budget.reserve(asked);
    } catch (error) {
      if (toFailure(error).failure !== 'outcome_unknown') throw error;
      // That the second attempt did nothing says nothing of the first.
      return budget.reserve(asked).catch(() => Promise.reject(error));
    }
  }

  private want(job: Job, state: CandidateState): Wanted {
    const { candidate } = state;
    const not = (reason: NotTaken): Wanted => ({
      state,
      call: { candidate: candidate.name, reason },
    });
    if (!isSampled(job.id, candidate)) return not('not_sampled');
    const request = candidateRequest(job.request, candidate);
    if (request === undefined) return not('not_shadowable');
    if (this.options.killed.has(candidate)) return not('killed');
    if (state.isPaused) return not('rate_limited');
    const { clock, random } = this.options;
    const pair = uuidV7(random, clock.wallMs());
    return {
      state,
      request,
      call: { candidate: candidate.name, pair, amount: state.maxCost(request) },
    };
  }

  /** Makes a call whose cost is reserved. */
  protected begin(call: Call): void {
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

  private async finish(call: Call): Promise<void> {
    const { pair: id, state, request, reserved, aborting } = call;
    await state.renewKey();
    const { candidate } = state;
    const { clock, random, killed, key } = this.options;
    // Killed since it was booked: nothing was sent.
    if (killed.has(candidate)) {
      await this.settle({ pair: id, charged: 0 });
      return;
    }
    const called = await callCandidate(candidate, request, aborting, clock);
    this.tell(candidate, called);
    state.learn(request, called);
    const charged = chargeOf(state.price, called, reserved);
    this.counts.called(candidate.name, called, charged);
    const job = JSON.parse(call.job.toString()) as Job;
    const kept = keptPair(
      { id, job, candidate, called, charged },
      this.productionPrice(job),
      key,
      random,
    );
    // Not awaited here, so that the parsed job is freed while the store is unavailable.
    return this.settle({ pair: id, charged, kept });
  }

  private productionPrice({ request: { model } }: Job): Price | undefined {
    const { production, prices } = this.options;
    const entry = production ?? (typeof model === 'string' ? prices.get(model) : undefined);
    return entry === undefined ? undefined : new Price(entry, 'openai');
  }

  /** Logs each kind of failure once a minute, because a wrong key fails for every job. */
  private tell({ name }: Candidate, called: CallResult): void {
    const { failure: reason, status, error = called.providerError?.cause } = called;
    if (reason === undefined || reason === 'killed' || reason === 'stopped') return;
    const [kind, nowMs] = [`${reason} ${name}`, this.options.clock.monotonicMs()];
    if (nowMs < (this.quietUntilMs.get(kind) ?? nowMs)) return;
    this.quietUntilMs.set(kind, nowMs + TOLD_EVERY_MS);
    const why = {
      ...(status === undefined ? {} : { status }),
      ...(error === undefined ? {} : { error }),
    };
    this.options.log.warn({ candidate: name, reason, ...why }, 'A candidate call failed.');
  }

  /** Again and again: settled twice it counts once. */
  private async settle({ pair, charged, kept: made }: Settle): Promise<void> {
    const { budget, clock } = this.options;
    let kept = made;
    const endMs = clock.monotonicMs() + SETTLE_WITHIN_MS;
    for (let attempt = 1; ; attempt++) {
      try {
        await budget.settle({ pair, charged, ...(kept === undefined ? {} : { kept }) });
        return;
      } catch (error) {
        if (this.isStopping || clock.monotonicMs() > endMs) throw error;
        // The store cannot hold the pair; what it has cost counts all the same.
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

function sizeOf({ job, request }: Pick<Call, 'job' | 'request'>): number {
  return job.length + request.body.length;
}

interface Wanted {
  readonly state: CandidateState;
  readonly call: WantedCall;
  readonly request?: CandidateRequest;
}

/** The same for the same job on every worker. */
function isSampled(job: string, { name, sample }: Candidate): boolean {
  const digits = hash('sha256', JSON.stringify([name, job]), 'hex').slice(0, SAMPLE_DIGITS);
  return Number.parseInt(digits, 16) < sample * 16 ** SAMPLE_DIGITS;
}
