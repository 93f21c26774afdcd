/**
 * A replica's own verification of the audit log: a pass in the background after each start and
 * each day, and a recheck of the records that a read returns. The result is only reported; it never
 * affects readiness, because kills must work with a broken log.
 */
import type { Keyring } from '#audit/format/keyring.js';
import type { SignatureClaim } from '#audit/verifier/chain-verifier.js';
import type { ReadRecord } from '#audit/verifier/record-line.js';
import type { Log } from '#runtime/log/log.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock, Timer } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { ChainedRecord, EvidenceStore } from '#storage/evidence-store.js';
import type { Verification } from '../contract.js';
import { badSignatures, type FailedRecord, readIntact } from './record-checks.js';
import { RewindWatch } from './rewind-watch.js';
import { LogHistory, STEP_RECORDS, type StepResult, VerifiedPrefix } from './verified-prefix.js';

/** The first pass waits this long, so that it does not compete with startup. */
export const FIRST_PASS_MS = 2_000;
export const PASS_PERIOD_MS = DAY_MS;
/**
 * The delay after a failed record or a storage error. A repair clears the alarm about this soon.
 */
export const RETRY_MS = 10_000;
/**
 * How long a rewind waits for a restore to explain it. Replicas recognize a restore with a write,
 * and learn of it on a tick, two seconds apart.
 */
export const RESTORE_GRACE_MS = 5_000;
/** A pass pauses nine times as long as each step took, so it uses at most a tenth of a core. */
const PAUSE_FACTOR = 9;
/**
 * The longest pause. The largest page takes under 100 ms, so a longer step was waiting for storage.
 */
const PAUSE_MAX_MS = 1_000;

export interface VerificationEnvironment {
  readonly store: EvidenceStore;
  readonly pool: CpuPool;
  readonly keyring: Keyring;
  readonly clock: Clock;
  readonly log: Log;
}

export class LogVerification {
  private history = new LogHistory();
  /** The running pass. There is none before the first, and after one has failed. */
  private pass: VerifiedPrefix | undefined;
  private passBeganMs = 0;
  /** The pass whose result is reported. It stays while the next day's pass catches up. */
  private reported: VerifiedPrefix | undefined;
  private completed: { readonly pass: VerifiedPrefix; readonly atMs: number } | undefined;
  /** The lowest failed record. Cleared when a pass gets beyond it. */
  private failure: Verification['failure'];
  private watch: RewindWatch;
  /** A rewind that no restore has explained. No pass clears it, since the rest is a valid log. */
  private rewound: Verification['failure'];
  private stepping: Promise<StepResult> | undefined;
  private timer: Timer | undefined;
  private timerDueMs = Infinity;
  private lastError = '';
  private isClosed = false;

  constructor(private readonly environment: VerificationEnvironment) {
    this.watch = new RewindWatch(environment.store, environment.clock);
  }

  /** The highest verified sequence number; -1 for none. */
  get upTo(): number {
    const { reported } = this;
    const failure = this.failure ?? this.watch.rewind;
    if (reported === undefined || reported.lacksKey) return -1;
    const upTo = Math.min(reported.last.seq, (failure?.seq ?? Infinity) - 1);
    return upTo < (reported.from ?? 0) ? -1 : upTo;
  }

  get state(): Verification {
    const { completed } = this;
    const failure = this.failure ?? this.rewound;
    const from = this.reported?.from;
    return {
      status: this.status,
      ...(from === undefined ? {} : { from }),
      ...(completed === undefined ? {} : { completedAtMs: completed.atMs }),
      ...(failure === undefined ? {} : { failure }),
    };
  }

  private get status(): Verification['status'] {
    if ((this.failure ?? this.rewound) !== undefined) return 'broken';
    if (this.watch.rewind !== undefined) return 'verifying';
    if (this.reported?.lacksKey) return 'unverified';
    return this.reported?.isComplete ? 'verified' : 'verifying';
  }

  start(): void {
    this.runWithin(FIRST_PASS_MS);
  }

  close(): void {
    this.isClosed = true;
    this.timer?.cancel();
  }

  /** Forgets all results, because a restore has replaced the log that was verified. */
  startOver(): void {
    this.history = new LogHistory();
    this.watch = new RewindWatch(this.environment.store, this.environment.clock);
    this.rewound = undefined;
    this.pass = undefined;
    this.reported = undefined;
    this.runWithin(0);
  }

  /** Reports the loss of the newest records. Call on each tick, after looking for a restore. */
  async checkRewind(): Promise<void> {
    const { clock, log } = this.environment;
    await this.watch.check();
    const { rewind } = this.watch;
    if (rewind === undefined) this.rewound = undefined;
    if (rewind === undefined || this.rewound !== undefined) return;
    if (clock.monotonicMs() - rewind.sinceMs < RESTORE_GRACE_MS) return;
    const { seq, lost } = rewind;
    this.rewound = { seq, check: 'rewound', foundAtMs: clock.wallMs() };
    log.error(
      { seq, check: 'rewound', lostSeq: lost.seq, lostHash: lost.hash },
      'Audit log verification failed: the newest records are gone, and no restore explains it.',
    );
  }

  /** Checks why a read without a filter skipped a record that is not beyond the head. */
  async checkSkipped(seq: number): Promise<void> {
    const { store } = this.environment;
    // On a full disk, the file backend's newest records are only in its commit log.
    if (store.mode === 'direct' && seq > this.history.seenTo) return;
    const [found] = await store.page(seq - 1, 1);
    if (found?.seq === seq) return;
    const [oldest] = await store.page(-1, 1);
    if (oldest === undefined) return;
    if (seq > oldest.seq) {
      // A restore may have shortened the log since the read.
      if (found !== undefined) this.readFailed({ seq, check: 'seq' });
      return;
    }
    // Only a pass can tell whether retention removed the beginning.
    const { pass } = this;
    if (store.mode === 'direct' || !pass?.isComplete || oldest.seq <= (pass.from ?? 0)) return;
    this.pass = undefined;
    this.reported = undefined;
    this.runWithin(0);
  }

  /** Verifies the next records now, and the rest up to the head in the background. */
  async extend(): Promise<void> {
    // A step in progress read the log before this call, so wait for it and run another.
    await this.stepping?.catch(() => undefined);
    if (this.failure !== undefined) return;
    // An old segment that cannot be read must not fail other reads. The next run logs the error.
    const step = (): Promise<StepResult> => this.step().catch(() => 'more');
    let result = await step();
    if (result === 'moved') result = await step();
    this.runWithin(result === 'more' ? PAUSE_MAX_MS : RETRY_MS);
  }

  /**
   * Checks records that a read is about to return, and returns those that fail. `isRun` is true if
   * they were read without a filter, and so must be consecutive.
   */
  async recheck(records: readonly ChainedRecord[], isRun: boolean): Promise<FailedRecord[]> {
    const ascending = records.toSorted((one, other) => one.seq - other.seq);
    const failed: FailedRecord[] = [];
    for (let start = 0; start < ascending.length; start += STEP_RECORDS) {
      failed.push(...(await this.checkEach(ascending.slice(start, start + STEP_RECORDS))));
    }
    const failedSeqs = new Set(failed.map(({ seq }) => seq));
    const gaps: FailedRecord[] = [];
    for (const [index, { seq, prevHash }] of ascending.entries()) {
      const before = ascending[index - 1];
      if (before === undefined || failedSeqs.has(before.seq) || failedSeqs.has(seq)) continue;
      if (seq > before.seq + 1) {
        if (isRun) gaps.push({ seq: before.seq + 1, check: 'seq' });
      } else if (isRun && prevHash !== before.hash) failed.push({ seq, check: 'prev_hash' });
    }
    failed.sort((one, other) => one.seq - other.seq);
    for (const found of [failed[0], await this.firstLive(gaps)]) if (found) this.readFailed(found);
    return failed;
  }

  /**
   * Returns the first real gap. Segments that retention removes during a read can look like one.
   */
  private async firstLive(gaps: readonly FailedRecord[]): Promise<FailedRecord | undefined> {
    if (gaps.length === 0) return undefined;
    const [oldest] = await this.environment.store.page(-1, 1);
    return gaps.find(({ seq }) => seq > (oldest?.seq ?? 0));
  }

  private async checkEach(records: readonly ChainedRecord[]): Promise<FailedRecord[]> {
    const failed: FailedRecord[] = [];
    const claims: SignatureClaim[] = [];
    for (const record of records) {
      const { seq } = record;
      const read = readIntact(record);
      if (typeof read === 'string') {
        failed.push({ seq, check: read });
        continue;
      }
      const publicKey = this.publicKeyOf(read);
      if (publicKey !== undefined) {
        claims.push({ seq, publicKey, hash: read.hash, signature: read.signature });
      } else if (seq >= (this.reported?.from ?? 0) && seq <= this.upTo) {
        // The pass found a known key in this record.
        failed.push({ seq, check: 'key_id' });
      }
    }
    const bad = await badSignatures(this.environment.pool, claims);
    return [...failed, ...bad.map((seq): FailedRecord => ({ seq, check: 'signature' }))];
  }

  private publicKeyOf({ keyId }: ReadRecord): string | undefined {
    const own = this.environment.keyring.find(keyId);
    return own ? Buffer.from(own.publicKey).toString('hex') : this.history.keys.get(keyId);
  }

  private readFailed(failed: FailedRecord): void {
    if (this.failure !== undefined && this.failure.seq <= failed.seq) return;
    this.report(failed);
    // The current pass may have read the record before it changed, and must not clear the alarm.
    this.pass = undefined;
    this.runWithin(RETRY_MS);
  }

  private report({ seq, check }: FailedRecord): void {
    if (this.failure?.seq === seq) return;
    const { clock, log } = this.environment;
    this.failure = { seq, check, foundAtMs: clock.wallMs() };
    log.error({ seq, check }, 'Audit log verification failed. Run halo-verify.');
  }

  private runWithin(delayMs: number): void {
    const { clock } = this.environment;
    const dueMs = clock.monotonicMs() + delayMs;
    if (this.isClosed || dueMs >= this.timerDueMs) return;
    this.timer?.cancel();
    this.timerDueMs = dueMs;
    this.timer = clock.schedule(() => void this.run(), delayMs);
  }

  private async run(): Promise<void> {
    const { clock, log } = this.environment;
    const beganMs = clock.monotonicMs();
    let delayMs = RETRY_MS;
    // This makes `runWithin` do nothing meanwhile, so that runs never overlap.
    this.timerDueMs = -Infinity;
    try {
      await this.stepping;
      if (this.pass?.isComplete && this.nextPassMs() <= 0) this.pass = undefined;
      const result = await this.step();
      const pauseMs = Math.min(PAUSE_MAX_MS, (clock.monotonicMs() - beganMs) * PAUSE_FACTOR);
      if (result === 'more' || result === 'moved') delayMs = pauseMs;
      else if (this.pass?.isComplete) delayMs = Math.max(pauseMs, this.nextPassMs());
      this.lastError = '';
    } catch (cause) {
      const error = String(cause);
      if (error !== this.lastError && !this.isClosed) {
        log.warn({ error }, 'Audit log verification could not read the log, and will try again.');
      }
      this.lastError = error;
    }
    this.timerDueMs = Infinity;
    this.runWithin(this.pass === undefined ? Math.min(delayMs, RETRY_MS) : delayMs);
  }

  private nextPassMs(): number {
    return this.passBeganMs + PASS_PERIOD_MS - this.environment.clock.monotonicMs();
  }

  private step(): Promise<StepResult> {
    this.stepping ??= this.advance().finally(() => {
      this.stepping = undefined;
    });
    return this.stepping;
  }

  private async advance(): Promise<StepResult> {
    const { store, pool, keyring, clock } = this.environment;
    if (this.pass === undefined) {
      this.pass = new VerifiedPrefix(store, pool, keyring, this.history);
      this.passBeganMs = clock.monotonicMs();
    }
    const { pass, watch } = this;
    const result = await pass.step();
    if (result === 'moved') await watch.check();
    else if (pass === this.pass) watch.noteVerified(pass.last);
    // A read or a restore has ended this pass meanwhile.
    if (pass !== this.pass) return 'moved';
    if (result === 'moved') {
      this.pass = undefined;
      this.reported = undefined;
    } else if (typeof result === 'string') this.passed(pass);
    else {
      this.pass = undefined;
      this.reported = pass;
      this.report(result);
    }
    return result;
  }

  private passed(pass: VerifiedPrefix): void {
    const { clock, log } = this.environment;
    const { failure } = this;
    if (pass.isComplete || !this.reported?.isComplete) this.reported = pass;
    // A missing beginning shows only at the end of a pass.
    const isBeyond = failure?.check !== 'beginning' && pass.last.seq > (failure?.seq ?? Infinity);
    if (failure !== undefined && (isBeyond || pass.isComplete)) {
      this.failure = undefined;
      this.reported = pass;
      log.info({ seq: failure.seq }, 'The audit record that failed verification no longer does.');
    }
    if (!pass.isComplete || this.completed?.pass === pass) return;
    this.completed = { pass, atMs: clock.wallMs() };
    if (pass.lacksKey) {
      log.info({}, 'The audit log starts with a signing key that this replica does not have.');
    }
  }
}
