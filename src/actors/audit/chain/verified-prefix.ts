/**
 * Tracks how much of the audit log this replica has verified. Verification starts on the first
 * read, and its result is kept only while the last hash reads back unchanged.
 */
import type { Keyring } from '../../../audit-format/keyring.js';
import type { Log } from '../../../runtime/log/log.js';
import type { CpuPool } from '../../../runtime/threads/cpu-pool.js';
import type { ChainedRecord, EvidenceStore } from '../../../storage/evidence-store.js';
import { ChainVerifier, type Pins, type SignatureClaim } from '../../../verify/chain-verifier.js';
import { isFault, readRecordLine } from '../../../verify/record-line.js';
import { CLAIM_BYTES, type SignatureBatch } from '../../../verify/signatures.js';

/** About 5 ms of CPU time, which bounds how long one step delays other work. */
const STEP_RECORDS = 64;

interface Taken {
  readonly claims: readonly SignatureClaim[];
  readonly last: ChainedRecord;
}

export class VerifiedPrefix {
  /** The highest verified sequence number; -1 before the first. */
  upTo = -1;
  private hash = '';
  private verifier: ChainVerifier | undefined;
  /** Records that passed the chain checks and still await their signature check. */
  private taken: Taken | undefined;
  /** Set at an invalid or unverifiable record. Nothing after it is verified. */
  private isBroken = false;
  private running: Promise<void> | undefined;
  private stepping: Promise<number> | undefined;
  private closed = false;

  constructor(
    private readonly store: EvidenceStore,
    private readonly pool: CpuPool,
    private readonly keyring: Keyring,
    private readonly log: Log,
  ) {}

  /** Confirms that the verified prefix is intact, and keeps verifying in the background. */
  async refresh(): Promise<number> {
    // A step in progress read the log before this call, so wait for it and run another.
    await this.stepping;
    await this.step();
    this.continueInBackground();
    return this.upTo;
  }

  close(): void {
    this.closed = true;
  }

  private continueInBackground(): void {
    if (this.running !== undefined) return;
    this.running = this.verifyToHead()
      .catch(() => undefined)
      .finally(() => {
        this.running = undefined;
      });
  }

  private async verifyToHead(): Promise<void> {
    while (!this.closed && (await this.step()) > 0);
  }

  /** Returns the number of records verified. */
  private step(): Promise<number> {
    this.stepping ??= this.verifyNext().finally(() => {
      this.stepping = undefined;
    });
    return this.stepping;
  }

  /** Rereads the last verified record along with the next ones, to detect a changed log. */
  private async verifyNext(): Promise<number> {
    const { upTo } = this;
    if (upTo < 0) return this.verify(await this.store.page(-1, STEP_RECORDS));
    const page = await this.store.page(upTo - 1, STEP_RECORDS + 1);
    const [own] = page;
    if (own?.seq === upTo && own.hash === this.hash) return this.verify(page.slice(1));
    if (own !== undefined && own.seq > upTo && (await this.startsAt(own))) {
      this.log.info(
        { upTo },
        'Verified audit records were archived; verifying the remaining records.',
      );
    } else {
      this.log.warn({ upTo }, 'Verified audit records have changed; verifying again.');
    }
    this.upTo = -1;
    this.isBroken = false;
    this.verifier = undefined;
    this.taken = undefined;
    return this.verifyNext();
  }

  private async startsAt({ seq }: ChainedRecord): Promise<boolean> {
    return this.store.mode === 'direct' || (await this.store.page(-1, 1))[0]?.seq === seq;
  }

  private async verify(records: readonly ChainedRecord[]): Promise<number> {
    // The verifier accepts each record only once, so reuse its output after a pool failure.
    const taken = this.taken ?? this.take(records);
    if (taken === undefined) return 0;
    this.taken = taken;
    const { claims, last } = taken;
    const bad = await this.firstBad(claims);
    this.taken = undefined;
    if (bad !== undefined) {
      this.reportFailure(bad, 'signature');
      return 0;
    }
    this.upTo = last.seq;
    this.hash = last.hash;
    return claims.length;
  }

  private take(records: readonly ChainedRecord[]): Taken | undefined {
    const last = records.at(-1);
    if (this.isBroken || last === undefined) return undefined;
    const claims: SignatureClaim[] = [];
    for (const { text } of records) {
      this.verifier ??= new ChainVerifier(ownPins(this.keyring, text));
      const step = this.verifier.accept(text);
      if (step === undefined) return this.unknownKey();
      if ('status' in step) return this.reportFailure(step.seq, step.check);
      claims.push(step);
    }
    return { claims, last };
  }

  private unknownKey(): undefined {
    this.isBroken = true;
    this.log.info(
      { upTo: this.upTo },
      'The audit log starts with a signing key that this replica does not have.',
    );
    return undefined;
  }

  private reportFailure(seq: number, check: string): undefined {
    this.isBroken = true;
    this.log.error({ seq, check }, 'Audit log verification failed. Run halo-verify.');
    return undefined;
  }

  /** The lowest sequence number with an invalid signature. */
  private async firstBad(claims: readonly SignatureClaim[]): Promise<number | undefined> {
    for (const batch of groupByKey(claims)) {
      const index = await this.pool.run<number>('firstBadSignature', signatureBatch(batch));
      if (index >= 0) return batch[index]?.seq;
    }
    return undefined;
  }
}

/**
 * The key to start verifying with. Normally the genesis record names it, but that may have been
 * archived, so the key of the first available record is looked up in the local keyring.
 */
export function ownPins(keyring: Keyring, firstLine: string): Pins {
  const read = readRecordLine(firstLine);
  const key = isFault(read) ? undefined : keyring.find(read.keyId);
  if (key === undefined) return {};
  return { key: { id: key.id, publicKey: Buffer.from(key.publicKey).toString('hex') } };
}

function groupByKey(claims: readonly SignatureClaim[]): SignatureClaim[][] {
  const batches: SignatureClaim[][] = [];
  for (const claim of claims) {
    const last = batches.at(-1);
    if (last?.[0]?.publicKey === claim.publicKey) last.push(claim);
    else batches.push([claim]);
  }
  return batches;
}

function signatureBatch(claims: readonly SignatureClaim[]): SignatureBatch {
  const bytes = new Uint8Array(claims.length * CLAIM_BYTES);
  for (const [index, { hash, signature }] of claims.entries()) {
    bytes.set(Buffer.from(hash + signature, 'hex'), index * CLAIM_BYTES);
  }
  return { publicKey: claims[0]?.publicKey ?? '', claims: bytes, count: claims.length };
}
