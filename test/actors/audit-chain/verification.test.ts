/** A replica's own verification, on a log in memory and a clock that the test advances. */
import t, { type Test } from 'tap';
import {
  FIRST_PASS_MS,
  LogVerification,
  PASS_PERIOD_MS,
  RESTORE_GRACE_MS,
  RETRY_MS,
} from '#actors/audit-chain/verification/verification.js';
import { verificationProblems } from '#apps/server/overview/audit-check.js';
import { KIND_ARCHIVED } from '#audit/format/format.js';
import type { Keyring } from '#audit/format/keyring.js';
import { firstBadSignature, type SignatureBatch } from '#audit/verifier/signatures.js';
import { CodedError } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import type { ChainedRecord, EvidenceStore } from '#storage/evidence-store.js';
import { ChainBuilder, edit, forge, TEST_KEYS } from '../../fixtures/audit/chains.js';
import { matches } from '../../fixtures/match.js';

/** What a batch of signatures costs on the test's clock. */
const BATCH_MS = 10;
const RECORDS = new ChainBuilder().addSome(200).records;
const HEAD_SEQ = 200;

class Site {
  nowMs = 0;
  busyMs = 0;
  poolFailures = 0;
  /** By default, the newest record. */
  head: ChainedRecord | undefined;
  segmentStarts: number[] = [];
  readonly errors: string[] = [];
  readonly verification: LogVerification;
  private readonly timers = new Set<{ readonly atMs: number; readonly callback: () => void }>();

  constructor(
    t: Test,
    public records: readonly ChainedRecord[],
    { mode = 'deferred', keys = [TEST_KEYS[0]] } = {},
  ) {
    const store = {
      mode,
      head: async () => this.head ?? this.records.at(-1),
      page: async (afterSeq: number, limit: number) =>
        this.records.filter(({ seq }) => seq > afterSeq).slice(0, limit),
      removal: { segments: { starts: () => this.segmentStarts } },
    } as unknown as EvidenceStore;
    this.verification = new LogVerification({
      store,
      pool: { run: async (_: string, batch: SignatureBatch) => this.check(batch) } as CpuPool,
      keyring: { find: (id: string) => keys.find((key) => key.id === id) } as Keyring,
      clock: this.clock(),
      log: { ...silentLog, error: (_, message) => void this.errors.push(message) },
    });
    this.verification.start();
    t.teardown(() => this.verification.close());
  }

  get state(): object {
    return { upTo: this.verification.upTo, ...this.verification.state };
  }

  /** Runs the timers that are due within `ms`, one after another. */
  async advance(ms: number): Promise<this> {
    const untilMs = this.nowMs + ms;
    for (;;) {
      const [timer] = [...this.timers].sort((one, other) => one.atMs - other.atMs);
      if (timer === undefined || timer.atMs > untilMs) break;
      this.timers.delete(timer);
      this.nowMs = Math.max(this.nowMs, timer.atMs);
      timer.callback();
      await new Promise((resolve) => setImmediate(resolve));
    }
    this.nowMs = Math.max(this.nowMs, untilMs);
    return this;
  }

  /** Long enough for the first pass, or for a repeated one. */
  settle(): Promise<this> {
    return this.advance(RETRY_MS + FIRST_PASS_MS);
  }

  private check(batch: SignatureBatch): number {
    if (this.poolFailures > 0) {
      this.poolFailures -= 1;
      throw new CodedError('overloaded', 'Too many tasks are queued.');
    }
    this.nowMs += BATCH_MS;
    this.busyMs += BATCH_MS;
    return firstBadSignature(batch);
  }

  private clock(): Clock {
    return {
      wallMs: () => this.nowMs,
      monotonicMs: () => this.nowMs,
      afterTurn: systemClock.afterTurn,
      schedule: (callback, delayMs) => {
        const timer = { atMs: this.nowMs + delayMs, callback };
        this.timers.add(timer);
        return { cancel: () => void this.timers.delete(timer) };
      },
    };
  }
}

/** Changes the text of one record, and its columns to match. */
function changed(seq: number, change: (text: string) => string): ChainedRecord[] {
  return RECORDS.map((record) => {
    if (record.seq !== seq) return record;
    const text = change(record.text);
    return { ...record, text, hash: /"hash":"(\w+)"/.exec(text)?.[1] ?? '' };
  });
}

const otherUser = (fields: Record<string, any>): void => {
  fields['data'].user = 'eve';
};
const EDITED = changed(100, (text) => edit(text, otherUser));
const CHANGES: ReadonlyArray<readonly [string, readonly ChainedRecord[], string]> = [
  ['an edited record', EDITED, 'hash'],
  ['a line that is not JSON', changed(100, () => 'cut'), 'line'],
  ['a deleted record', RECORDS.filter(({ seq }) => seq !== 100), 'seq'],
  [
    'a record signed with another key',
    changed(100, (text) => forge(text, TEST_KEYS[1], otherUser)),
    'key_id',
  ],
  [
    'a record with a new hash',
    changed(100, (text) =>
      forge(text, TEST_KEYS[1], (fields) => {
        fields['key_id'] = TEST_KEYS[0].id;
        otherUser(fields);
      }),
    ),
    'signature',
  ],
  [
    'a changed column',
    RECORDS.map((one) => (one.seq === 100 ? { ...one, ref: 'ev_x' } : one)),
    'columns',
  ],
];

for (const [what, records, check] of CHANGES) {
  const broken = { status: 'broken', upTo: 99, failure: { seq: 100, check } };

  t.test(`${what} is found without a read, and reported once until it is repaired`, async (t) => {
    const site = await new Site(t, records).settle();
    matches(t, site.state, { ...broken, completedAtMs: undefined });
    matches(t, (await site.settle()).state, broken);
    t.equal(site.errors.length, 1);
    site.records = RECORDS;
    matches(t, (await site.settle()).state, { status: 'verified', upTo: HEAD_SEQ });
  });

  t.test(`${what} is found by a read of records that were verified`, async (t) => {
    const site = await new Site(t, RECORDS).settle();
    site.records = records;
    await site.verification.recheck(records.slice(90, 110).reverse(), true);
    matches(t, site.state, broken);
    matches(t, (await site.settle()).state, broken);
  });
}

t.test('the log is verified again each day, and not in between', async (t) => {
  const site = await new Site(t, RECORDS).settle();
  const { completedAtMs = 0 } = site.verification.state;
  matches(t, site.state, { status: 'verified', from: 0, upTo: HEAD_SEQ, failure: undefined });
  const { busyMs } = site;
  await site.advance(PASS_PERIOD_MS - 60_000);
  t.equal(site.busyMs, busyMs);
  await site.advance(60_000);
  t.equal(site.verification.state.completedAtMs, completedAtMs + PASS_PERIOD_MS);
  site.records = EDITED;
  matches(t, (await site.advance(PASS_PERIOD_MS)).state, { failure: { seq: 100 } });
});

t.test('a pass is busy for at most a tenth of the time', async (t) => {
  const site = await new Site(t, RECORDS).settle();
  t.equal(site.busyMs, 3 * BATCH_MS, 'the last step has too few signatures for the pool');
  t.equal(site.verification.state.completedAtMs, FIRST_PASS_MS + 10 * site.busyMs);
});

t.test('a pass that has already read a record does not clear its alarm', async (t) => {
  const site = await new Site(t, RECORDS).advance(FIRST_PASS_MS + 15 * BATCH_MS);
  matches(t, site.state, { status: 'verifying', upTo: 127 });
  site.records = EDITED;
  await site.verification.recheck(EDITED.slice(100, 101), false);
  matches(t, (await site.advance(FIRST_PASS_MS)).state, { status: 'broken' });
});

t.test('concurrent reads of a growing log and a failing pool raise no alarm', async (t) => {
  const site = new Site(t, RECORDS.slice(0, 1));
  const read = async (): Promise<void> => {
    for (let reads = 0; reads < 50 && site.verification.upTo < HEAD_SEQ; reads += 1) {
      site.records = RECORDS.slice(0, site.records.length + 20);
      site.poolFailures = reads % 3 === 0 ? 1 : 0;
      await site.verification.extend();
    }
  };
  await Promise.all([read(), read(), read()]);
  matches(t, site.state, { status: 'verified', upTo: HEAD_SEQ });
  t.strictSame(site.errors, []);
});

t.test('retention and a key rotation raise no alarm, also during a pass', async (t) => {
  const chain = new ChainBuilder().addSome(100).rotate(TEST_KEYS[1]).addSome(60);
  for (const to of [89, 119]) {
    chain.add(KIND_ARCHIVED, { to, lastHash: chain.records[to]?.hash ?? '' });
  }
  const keys = [TEST_KEYS[0], TEST_KEYS[1]];
  const site = await new Site(t, chain.records, { keys }).advance(FIRST_PASS_MS);
  site.records = chain.records.slice(90);
  matches(t, (await site.settle()).state, { status: 'verified', from: 90, upTo: 163 });
  site.records = chain.records.slice(120);
  // A page that was read while its first segments were removed.
  await site.verification.recheck([...chain.records.slice(90, 95), ...site.records], true);
  matches(t, (await site.advance(PASS_PERIOD_MS)).state, { status: 'verified', from: 120 });
  t.strictSame(site.errors, []);
});

t.test('a log that was set back is reported, until its records are put back', async (t) => {
  const site = await new Site(t, RECORDS).settle();
  site.records = new ChainBuilder().addSome(50).checkpoint().addSome(200).records;
  await site.verification.extend();
  await (await site.advance(RESTORE_GRACE_MS)).verification.checkRewind();
  const broken = { status: 'broken', failure: { seq: HEAD_SEQ, check: 'rewound' } };
  matches(t, (await site.advance(PASS_PERIOD_MS)).state, broken);
  await site.verification.checkRewind();
  t.equal(site.errors.length, 1);
  site.records = RECORDS;
  await site.verification.checkRewind();
  matches(t, site.state, { failure: undefined });
});

t.test('a restore raises no alarm while the replica has yet to notice it', async (t) => {
  const site = await new Site(t, RECORDS).settle();
  site.records = new ChainBuilder().addSome(50).checkpoint().addSome(200).records;
  await site.verification.extend();
  await (await site.advance(RESTORE_GRACE_MS - 1_000)).verification.checkRewind();
  matches(t, site.state, { status: 'verifying' });
  site.records = RECORDS.slice(0, 20);
  site.verification.startOver();
  matches(t, site.state, { status: 'verifying', upTo: -1 });
  await (await site.settle()).verification.checkRewind();
  matches(t, site.state, { status: 'verified', upTo: 19 });
  t.strictSame(site.errors, []);
});

t.test('without the oldest key the log is unverified, but an edit is still found', async (t) => {
  const options = { mode: 'direct', keys: [TEST_KEYS[1]] };
  const whole = await new Site(t, RECORDS, options).settle();
  matches(t, whole.state, { status: 'verified' }, 'the genesis record names its key');
  const site = await new Site(t, RECORDS.slice(10), options).settle();
  t.strictSame(await site.verification.recheck(site.records, true), []);
  matches(t, site.state, { status: 'unverified', upTo: -1, completedAtMs: Number });
  site.records = EDITED.slice(10);
  matches(t, (await site.advance(PASS_PERIOD_MS)).state, { failure: { seq: 100 } });
});

t.test('only the file backend may lose its beginning without a record of it', async (t) => {
  const moved = await new Site(t, RECORDS.slice(10), { mode: 'direct' }).settle();
  matches(t, moved.state, { status: 'verified', from: 10, upTo: HEAD_SEQ });
  const deleted = await new Site(t, RECORDS.slice(10)).settle();
  matches(t, (await deleted.settle()).state, { failure: { seq: 9, check: 'beginning' } });
  t.equal(deleted.errors.length, 1);
});

t.test('records missing below the head are reported, unless they await disk space', async (t) => {
  const short = async (mode: string, segmentStarts: number[] = []): Promise<Site> => {
    const site = new Site(t, RECORDS.slice(0, 150), { mode });
    return Object.assign(site, { head: RECORDS.at(-1), segmentStarts }).settle();
  };
  matches(t, (await short('deferred')).state, { failure: { seq: 150, check: 'head' } });
  matches(t, (await short('direct', [0, 180])).state, { failure: { seq: 150, check: 'seq' } });
  const full = await short('direct', [0, 150]);
  matches(t, full.state, { status: 'verifying', upTo: 149 });
  full.records = RECORDS;
  matches(t, (await full.settle()).state, { status: 'verified' });
  full.records = RECORDS.slice(0, 150);
  matches(t, (await full.advance(PASS_PERIOD_MS)).state, { failure: { seq: 150, check: 'head' } });
});

t.test('the overview warns when no replica has finished a pass for three days', async (t) => {
  const codes = (days: number, ...auditVerifications: (object | undefined)[]): string[] => {
    const all = auditVerifications.map((auditVerification) => ({
      startedAtMs: 0,
      auditVerification,
    }));
    return verificationProblems(all as never, days * PASS_PERIOD_MS).map(({ code }) => code);
  };
  t.strictSame(codes(2, {}), []);
  t.strictSame(codes(4, {}), ['audit_verification_overdue']);
  t.strictSame(codes(4, {}, { completedAtMs: 2 * PASS_PERIOD_MS }), []);
  t.strictSame(codes(4, undefined), [], 'an older release');
});
