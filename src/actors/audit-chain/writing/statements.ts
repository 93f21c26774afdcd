/**
 * Appends the records that the audit log makes about itself, called statements: checkpoints, which
 * attest to everything before them, key rotations, and accepted restores. Unlike other events, they
 * are written directly, without waiting in the outbox.
 */

import { type CheckpointState, isCheckpointDue } from '#audit/format/chain.js';
import { isDiskFull } from '#runtime/files/disk-full.js';
import { problemError } from '#runtime/problem.js';
import type { StatementRequest } from '#storage/chain-linker.js';
import { withReserve } from '#storage/disk-reserve.js';
import type { ChainedRecord, EvidenceStore } from '#storage/evidence-store.js';
import { diskFullError } from '#storage/store-error.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import type { AuditStatement, RotateKey } from '../contract.js';
import type { AuditChainerEnvironment } from '../environment.js';
import { auditProblems } from '../problems.js';
import type { AuditState } from '../state.js';
import { publishedAs, requirePublished, rewound } from '../verification/published.js';
import type { LogVerification } from '../verification/verification.js';
import { newestCheckpoint } from './newest-checkpoint.js';
import { keepOldKey } from './old-key.js';

export class Statements {
  private readonly chain: EvidenceStore;
  private lastCheckpoint: { readonly seq: number; readonly atMs: number } | undefined;

  constructor(
    private readonly environment: AuditChainerEnvironment,
    private readonly known: AuditState,
    private readonly verified: LogVerification,
  ) {
    this.chain = environment.store.evidence;
  }

  async checkpointIfDue(): Promise<void> {
    const nowMs = this.environment.clock.wallMs();
    if (this.chain.mode === 'direct') this.known.head = await this.chain.head();
    const { head } = this.known;
    if (head.seq < 0) return;
    const isDue = (lastCheckpoint: CheckpointState['lastCheckpoint']): boolean =>
      isCheckpointDue({ head, lastCheckpoint }, nowMs);
    if (this.lastCheckpoint !== undefined && !isDue(this.lastCheckpoint)) return;
    this.lastCheckpoint = await newestCheckpoint(this.chain, head);
    if (isDue(this.lastCheckpoint)) await this.checkpoint({ by: SERVER });
  }

  /** Makes the next `checkpointIfDue` look up the newest checkpoint in storage. */
  forgetLastCheckpoint(): void {
    this.lastCheckpoint = undefined;
  }

  /** Appends a checkpoint, and adds it to those that this replica has published. */
  async checkpoint({ by }: AuditStatement): Promise<ChainedRecord> {
    const { published } = this.environment.chaining;
    await requirePublished(this.chain, published);
    const record = await this.append({ kind: 'checkpoint', by });
    await this.writePublished(() => published.add(publishedAs(record)));
    this.lastCheckpoint = { seq: record.seq, atMs: this.environment.clock.wallMs() };
    return record;
  }

  async rotateKey({ by, nextKeyId }: RotateKey): Promise<ChainedRecord> {
    await requirePublished(this.chain, this.environment.chaining.published);
    await keepOldKey(this.chain, this.environment);
    return this.append({ kind: 'rotation', by, ...(nextKeyId === undefined ? {} : { nextKeyId }) });
  }

  /** Records which published checkpoints a restore has lost. Rejects if it has lost none. */
  async acceptRestore({ by }: AuditStatement): Promise<ChainedRecord> {
    const { published } = this.environment.chaining;
    const lost = await rewound(this.chain, published);
    if (lost === undefined) {
      throw problemError(auditProblems.chain_not_rewound);
    }
    const record = await this.append({ kind: 'restore', by, lost: lost.range });
    this.verified.startOver();
    await this.writePublished(() => published.forget(lost.checkpoints));
    return record;
  }

  /**
   * Writes the file of published checkpoints. It is usually on the data's disk, so it may use the
   * disk reserve.
   */
  private async writePublished(write: () => Promise<void>): Promise<void> {
    const { store, chaining } = this.environment;
    const path = chaining.published.path ?? '';
    await withReserve(store, { path }, write).catch((cause: unknown) => {
      throw isDiskFull(cause) ? diskFullError(cause) : cause;
    });
  }

  private async append(request: StatementRequest): Promise<ChainedRecord> {
    const record = (await this.chain.append(request)).at(-1);
    if (record === undefined) throw new RangeError('A statement produced no record.');
    this.known.head = { seq: record.seq, hash: record.hash };
    return record;
  }
}
