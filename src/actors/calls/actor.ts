/**
 * The calls actor keeps the activity log, which has one record per model call, tool call, tunnel or
 * hook call, and builds spend reports from daily totals.
 *
 * Owns call records, daily totals, rule counts and seat usage, and follows no stream. It runs one
 * storage operation at a time, so any number of reports use at most one database connection.
 *
 * Everything that it acknowledges is stored, so a crash loses nothing. Bounds: those of
 * `StorageQueue`, and the retention options.
 *
 * "Seat usage" is the usage that coding agents on a subscription report themselves. A "stop" is a
 * request that a rule did not allow, and a "trial" is the dry run of a candidate policy.
 */

import { REASON_LENGTH_MAX, recordText } from '#client/calls/call-record.js';
import { httpProblems } from '#http/problems/problems.js';
import { type ActorDefinition, BURST_DEPTH, READ_DEADLINE_MS } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import {
  type PlainParts,
  type PlainReads,
  type PlainWrites,
  plainActor,
  type RunWrite,
} from '#runtime/actors/plain-actor.js';
import type { Log } from '#runtime/log/log.js';
import { problemError } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import type { Store } from '#storage/store.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import {
  type AddCalls,
  calls,
  type KeyUsage,
  type KeyUsageQuery,
  type ListCalls,
  type RecordedCall,
  type ReportRequest,
  type RuleCounts,
  type SessionRepository,
  type SpendReport,
} from './contract.js';
import { KeyUsageReader } from './keys/key-usage.js';
import { UnbilledKeyUse } from './keys/unbilled-key-use.js';
import type { CallRetention } from './options.js';
import { CallOrigins } from './origins/call-origins.js';
import { SessionRepositories } from './origins/session-repositories.js';
import { callProblems } from './problems.js';
import { CallAttempts } from './records/call-attempts.js';
import { CallDocuments } from './records/call-documents.js';
import {
  BLOCK_WEIGHT,
  type CallFilter,
  type CallQuery,
  type CallStore,
  REPORT_DEADLINE_MS,
  type Reach,
  type SpendQuery,
  type SpendRow,
  type StoredCall,
  weightOf,
} from './records/call-store.js';
import { CallTables } from './records/call-tables.js';
import { readSummaries } from './records/recorded-summaries.js';
import { findCandidates } from './records/text-candidates.js';
import { hourlyCounts, hourOf, RULE_WINDOW_MS, type Stop } from './rules/rule-counts.js';
import { type CountTrial, TrialDocuments } from './rules/trial-counts.js';
import type { AddSeatCalls, SeatQuery, SeatReport, UsageToken } from './seats/contract.js';
import { addSeatCalls, lastReportAtMs } from './seats/documents.js';
import { reportSeats, type SeatRow } from './seats/report.js';
import { seatsFile } from './seats/settings.js';
import { UsageTokens } from './seats/tokens.js';
import { recordedRepository, repositoriesFile } from './settings.js';
import { dailyTotals, firstKeptDay, spendReport } from './state.js';
import { StorageQueue } from './storage-queue.js';
import { Days } from './totals/days.js';
import { PastSums } from './totals/past-sums.js';

const DAYS_DEFAULT = 7;
/**
 * The default limit on records. A hundred engineers make about 1,100,000 model and hook calls in
 * seven days.
 */
const RECORDS_MAX_DEFAULT = 2_000_000;
const PRUNE_PERIOD_MS = 600_000;
/** Pruning is also due when this share of the allowed records has been added. */
const PRUNE_SHARE = 0.02;
/**
 * The queue weight of a hook's record. A batch's hook records share one statement, so a batch takes
 * up to 512 of them.
 */
const HOOK_RECORD_WEIGHT = 1 / 8;
/** The actor's queue bounds. Each of a gateway's writes has up to 500 records. */
const BOUNDS = {
  writeBatchMax: 64,
  writeLane: { depthMax: BURST_DEPTH, operatorReserve: 0, weigh },
};

export interface CallsEnvironment {
  readonly store: Store;
  readonly settings: AcceptedSettings;
  readonly evidence: EvidenceRecorder;
  readonly log?: Log;
  readonly callRetention?: CallRetention | undefined;
}

export function callsActor(environment: CallsEnvironment): ActorDefinition {
  return plainActor(calls, ({ clock }) => new CallsActor(environment, clock), BOUNDS);
}

export function openCallStore(store: Store, clock: Clock, log?: Log): CallStore {
  return store.sql ? new CallTables(store.sql) : new CallDocuments(store, clock, undefined, log);
}

/** Returns how much of the write queue a write takes. Only hooks' records weigh less than 1. */
function weigh({ kind, payload }: WriteOf<typeof calls>): number {
  if (kind !== 'add' || payload.batchId !== undefined) return 1;
  const weight = payload.records.reduce((sum, one) => sum + weightOf(one), 0);
  return Math.min(1, weight * HOOK_RECORD_WEIGHT);
}

/** The result of storing all of a batch's records that have no batch ID. */
type AddedTogether = boolean | Promise<boolean>;

/**
 * Handles the actor’s calls. Every storage operation goes through `queue`. `runBatch` stores the
 * records without a batch ID, such as hooks’, in one operation, and `background` prunes old
 * records.
 */
class CallsActor implements PlainParts<typeof calls, AddedTogether> {
  private readonly store: CallStore;
  private readonly queue: StorageQueue;
  /** Caches the spend of past days, as `seatSums` does for seat usage. */
  private readonly sums: PastSums<SpendRow>;
  private readonly seatSums: PastSums<SeatRow>;
  private readonly keys: KeyUsageReader;
  private readonly sessions: SessionRepositories;
  private readonly trials: TrialDocuments;
  /** The last use of API keys in calls that the daily totals do not include. */
  private readonly keyUse: UnbilledKeyUse;
  /** Determines the repository and client that each call is recorded with. */
  private readonly origins: CallOrigins;
  /** Issues and checks the tokens with which devices report seat usage. */
  private readonly tokens: UsageTokens;
  private readonly recordsMax: number;
  /** Pruning is due when records of this weight have been added. */
  private readonly pruneWeight: number;
  private knownDays: Days | undefined;
  private pruneAtMs: number;
  private readonly attempts: CallAttempts;
  private addedSincePrune = 0;

  constructor(
    private readonly environment: CallsEnvironment,
    private readonly clock: Clock,
  ) {
    const { store, callRetention } = environment;
    this.store = openCallStore(store, clock, environment.log);
    this.queue = new StorageQueue(clock);
    this.attempts = new CallAttempts(store);
    this.sums = new PastSums(clock);
    this.seatSums = new PastSums(clock);
    this.keys = new KeyUsageReader(this.store);
    this.sessions = new SessionRepositories(store);
    this.trials = new TrialDocuments(store);
    this.keyUse = new UnbilledKeyUse(store);
    this.origins = new CallOrigins(this.store, this.sessions);
    this.tokens = new UsageTokens(environment.evidence, clock);
    this.recordsMax = callRetention?.recordsMax ?? RECORDS_MAX_DEFAULT;
    this.pruneWeight = Math.min(this.recordsMax * PRUNE_SHARE, store.sql ? Infinity : BLOCK_WEIGHT);
    this.pruneAtMs = clock.monotonicMs() + PRUNE_PERIOD_MS;
  }

  refresh(): void {
    if (this.environment.settings.isAwaited) throw problemError(httpProblems.policy_awaited);
  }

  readonly reads: PlainReads<typeof calls> = {
    admitExport: (token) => this.admitExport(token),
    spend: (request) => this.spend(request, READ_DEADLINE_MS),
    longSpend: (request) => this.spend(request, REPORT_DEADLINE_MS),
    seatReport: (query) => this.seatReport(query),
    keyUsage: (query) => this.queued(() => this.keyUsage(query)),
    usageToken: (device) => this.queued(() => this.usageToken(device)),
    reach: () => this.queued(() => this.reach()),
    ruleCounts: () => this.queued(() => this.ruleCounts()),
    trialCounts: (id) => this.queued(() => this.trials.get(id)),
    summaries: (query) => this.queued(() => readSummaries(this.environment.store.evidence, query)),
    // Storage declares only the fields that it queries, but returns records as they were added.
    list: (query) => this.queued(() => this.list(this.retained(query)) as Promise<RecordedCall[]>),
    candidates: ({ text, ...query }) =>
      this.queued(() =>
        findCandidates(this.store, (one) => this.list(one), this.retained(query), text),
      ),
    sessions: (query) => this.queued(() => this.store.sessions(this.retained(query))),
    costliestSessions: (query) =>
      this.queued(() => this.store.costliestSessions(this.retained(query))),
  };

  readonly writes: PlainWrites<typeof calls, AddedTogether> = {
    add: (batch, together) =>
      batch.batchId === undefined ? together : this.add([batch], batch.batchId),
    addSeatCalls: (batch) => this.addSeatCalls(batch),
    setRepository: (session) => this.setRepository(session),
    countStops: (stops) => this.countStops(stops),
    countTrial: (counts) => this.countTrial(counts),
    endTrial: (id) => this.queue.write(() => this.trials.delete(id)),
    eraseCommands: (filter) => this.eraseCommands(filter),
  };

  async runBatch(
    batch: readonly WriteOf<typeof calls>[],
    run: RunWrite<typeof calls, AddedTogether>,
  ): Promise<readonly unknown[]> {
    // Until the policy is loaded, the time zone of the days is unknown.
    this.refresh();
    const adds = batch.flatMap(({ kind, payload }) =>
      kind === 'add' && payload.batchId === undefined ? payload : [],
    );
    const together = adds.length === 0 ? true : this.add(adds);
    const results = batch.map((write) => run(write, together));
    await Promise.allSettled(results);
    return results;
  }

  async background(): Promise<void> {
    const { clock, recordsMax } = this;
    const isDue = clock.monotonicMs() >= this.pruneAtMs;
    if (!isDue && this.addedSincePrune <= this.pruneWeight) return;
    this.addedSincePrune = 0;
    this.pruneAtMs = clock.monotonicMs() + PRUNE_PERIOD_MS;
    const firstDay = firstKeptDay(this.days.at(clock.wallMs()));
    const retention = { sinceMs: this.keptSinceMs, recordsMax, firstDay };
    while (await this.queue.write(() => this.store.prune(retention)));
  }

  async close(): Promise<void> {
    await this.queue.settled();
  }

  private queued<Result>(read: () => Promise<Result>): Promise<Result> {
    return this.queue.reader(READ_DEADLINE_MS)(read);
  }

  private retained(query: ListCalls): CallQuery {
    return { ...query, sinceMs: Math.max(query.sinceMs ?? 0, this.keptSinceMs) };
  }

  private async spend(request: ReportRequest, timeoutMs: number): Promise<SpendReport> {
    const { days } = this;
    const step = this.queue.reportReader(timeoutMs);
    const today = days.at(this.clock.wallMs());
    const sum = (query: SpendQuery) =>
      step(() => this.sums.of(query, today, () => this.store.spend(query)));
    return { ...(await spendReport(sum, request, today)), zone: days.zone };
  }

  private async keyUsage(query: KeyUsageQuery): Promise<KeyUsage[]> {
    const unbilled = await this.keyUse.of(query.ids);
    return this.keys.read(unbilled, query, this.days.at(this.clock.wallMs()));
  }

  private async usageToken(device: string): Promise<UsageToken> {
    if (!this.collectsSeats) return { enabled: false };
    const lastMs = await lastReportAtMs(this.environment.store, device);
    return {
      enabled: true,
      ...(lastMs && { lastReportAtMs: lastMs }),
      ...this.tokens.issue(device),
    };
  }

  private async admitExport(token: string): Promise<string | null> {
    const device = this.tokens.admit(token);
    if (device !== null && !this.collectsSeats) throw problemError(callProblems.seat_usage_off);
    return device;
  }

  private addSeatCalls(batch: AddSeatCalls): Promise<number> {
    const { store } = this.environment;
    return this.queue.write(() => addSeatCalls(store, batch, this.days, this.clock.wallMs()));
  }

  private async seatReport(query: SeatQuery): Promise<SeatReport> {
    const { store } = this.environment;
    const step = this.queue.reportReader(REPORT_DEADLINE_MS);
    const report = await reportSeats(
      {
        documents: (keys) => step(() => store.documents(keys)),
        listDocuments: (...page) => step(() => store.listDocuments(...page)),
      },
      this.seatSums,
      query,
      this.days.at(this.clock.wallMs()),
    );
    return { zone: this.days.zone, enabled: this.collectsSeats, ...report };
  }

  private get collectsSeats(): boolean {
    return this.environment.settings.of(seatsFile).reportUsage;
  }

  private async ruleCounts(): Promise<RuleCounts> {
    const sinceMs = hourOf(this.clock.wallMs() - RULE_WINDOW_MS) + HOUR_MS;
    return { sinceMs, counts: await this.store.ruleCounts(sinceMs) };
  }

  /** Lists call records. A rule's calls are searched only between its first and its last. */
  private async list(query: CallQuery): Promise<StoredCall[]> {
    const { filter, sinceMs, before } = query;
    if (filter.rule === undefined) return this.store.calls(query);
    const all = await this.store.ruleCounts(hourOf(sinceMs));
    const counts = all.filter(({ rule }) => rule === filter.rule);
    if (counts.length === 0) return [];
    const end = { atMs: Math.max(...counts.map(({ lastAtMs }) => lastAtMs)) + 1, requestId: '' };
    return this.store.calls({
      ...query,
      sinceMs: Math.max(sinceMs, Math.min(...counts.map(({ hourMs }) => hourMs))),
      before: before !== undefined && before.atMs < end.atMs ? before : end,
    });
  }

  /** Returns how far back the records reach, ignoring expired ones that are not pruned yet. */
  private async reach(): Promise<Reach> {
    const { okSinceMs, failedSinceMs, ...others } = await this.store.reach();
    const kept = (atMs: number | undefined) => atMs && Math.max(atMs, Math.floor(this.keptSinceMs));
    return { okSinceMs: kept(okSinceMs), failedSinceMs: kept(failedSinceMs), ...others };
  }

  /**
   * Stores the records with their daily totals and rule counts. A record from a clock that is ahead
   * counts at the current time.
   */
  private add(adds: readonly AddCalls[], batchId?: string): Promise<boolean> {
    return this.queue.write(async () => {
      const received = (await this.attempts.firstOf(adds)).flatMap((one) => one.records);
      const nowMs = this.clock.wallMs();
      const sinceMs = this.keptSinceMs;
      const dated = received.map((call) => (call.atMs > nowMs ? { ...call, atMs: nowMs } : call));
      const settings = this.environment.settings.of(repositoriesFile);
      const all = await this.origins.resolve(dated, settings, this.days);
      const records = all
        .filter(({ kind, atMs }) => kind !== 'total' && atMs >= sinceMs)
        .map((call) => this.withMaskedReason(call));
      for (const record of records) this.addedSincePrune += weightOf(record);
      const ruleCounts = hourlyCounts(
        all.filter(({ kind }) => kind !== 'total'),
        this.countsKeptMs,
      );
      // A failure is ignored: the totals matter more, and the key's next call notes its use again.
      await this.keyUse.add(all, this.days).catch(() => undefined);
      const totals = dailyTotals(all, this.days);
      this.sums.forgetIfChanged(totals, this.days.at(nowMs));
      return this.store.add({ batchId, records, totals, ruleCounts });
    });
  }

  private countStops(stops: readonly Stop[]): Promise<boolean> {
    const ruleCounts = hourlyCounts(stops, this.countsKeptMs);
    return this.queue.write(() =>
      this.store.add({ batchId: undefined, records: [], totals: [], ruleCounts }),
    );
  }

  private countTrial(counts: CountTrial): Promise<null> {
    return this.queue.write(() => this.trials.add(counts, this.keptSinceMs));
  }

  private eraseCommands(filter: CallFilter): Promise<number> {
    return this.queue.write(async () => {
      await this.trials.eraseExamples(filter);
      return this.store.eraseCommands(filter);
    });
  }

  private setRepository({ repository: reported, ...session }: SessionRepository): Promise<null> {
    const settings = this.environment.settings.of(repositoriesFile);
    const repository = reported && recordedRepository(reported, settings);
    return this.queue.write(() => this.sessions.set({ ...session, repository }));
  }

  /** Masks a rejection's reason, which can repeat input such as a key in place of a model. */
  private withMaskedReason(call: RecordedCall): RecordedCall {
    if (call.reason === undefined) return call;
    const masked = String(this.environment.evidence.maskData({ reason: call.reason })['reason']);
    if (masked === call.reason) return call;
    return { ...call, reason: recordText(masked, REASON_LENGTH_MAX) ?? '' };
  }

  private get keptSinceMs(): number {
    return this.clock.wallMs() - (this.environment.callRetention?.days ?? DAYS_DEFAULT) * DAY_MS;
  }

  /**
   * How long rule counts are kept: at least as long as the records, because a search by rule starts
   * from its counts.
   */
  private get countsKeptMs(): number {
    return Math.max(this.clock.wallMs() - this.keptSinceMs, RULE_WINDOW_MS);
  }

  private get days(): Days {
    const { timeZone } = this.environment.settings;
    if (this.knownDays?.zone !== timeZone) this.knownDays = new Days(timeZone);
    return this.knownDays;
  }
}
