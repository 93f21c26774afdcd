/** A checkpoint that an auditor pins, and what can be concluded when a log does not match it. */
import type { JsonMembers } from './canonical-form.js';
import { firstBadSignature } from './signatures.js';

export interface PinnedCheckpoint {
  readonly seq: number;
  readonly hash: string;
  readonly chain: string;
  readonly keyId: string;
  readonly signature: string;
}

/**
 * Diagnostics for a pinned checkpoint that the log does not match. They do not affect the status.
 */
export interface UnmetCheckpoint {
  /** Whether a key seen in the log signed it; undefined if not all keys are known. */
  readonly isSigned?: boolean;
  /** The sequence number of the accepted restore that lost it. */
  readonly restoreSeq?: number;
}

/** Collects the parts of a log that concern one pinned checkpoint. */
export class CheckpointWitness {
  private publicKey: string | undefined;
  private restoreSeq: number | undefined;

  constructor(private readonly pin: PinnedCheckpoint) {}

  addKey(id: string, publicKey: string): void {
    if (id === this.pin.keyId) this.publicKey = publicKey;
  }

  acceptRestore(seq: number, { lost_from: from, lost_to: to, lost_hash: hash }: JsonMembers): void {
    const { pin } = this;
    const isLost = pin.seq === to ? pin.hash === hash : pin.seq < Number(to);
    if (isLost && pin.seq >= Number(from)) this.restoreSeq = seq;
  }

  /** `areKeysKnown` is true if the log was read from record 0, so that every key was seen. */
  diagnose(areKeysKnown: boolean): UnmetCheckpoint {
    const { restoreSeq } = this;
    const isSigned = this.publicKey === undefined ? undefined : this.isSignedBy(this.publicKey);
    return {
      ...(isSigned === undefined && !areKeysKnown ? {} : { isSigned: isSigned ?? false }),
      ...(restoreSeq === undefined ? {} : { restoreSeq }),
    };
  }

  private isSignedBy(publicKey: string): boolean {
    const claims = Buffer.from(this.pin.hash + this.pin.signature, 'hex');
    return firstBadSignature({ publicKey, claims, count: 1 }) === -1;
  }
}
