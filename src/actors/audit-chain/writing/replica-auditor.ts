/**
 * Records a replica's own audit events, each in its own unit of work. There is one per process and
 * it outlives actor restarts, so a crash is not recorded as a start.
 */

import type { Party } from '#audit/format/event.js';
import type { Store } from '#storage/store.js';
import type { AuditEvent, AuditEventData } from '#storage/writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { NoteExport } from '../contract.js';

/** All methods may reject with a `StoreError`. */
export class ReplicaAuditor {
  private hasStarted = false;
  /** The last epoch seen; '' before the first check. */
  private epoch = '';

  constructor(
    private readonly store: Store,
    private readonly recorder: EvidenceRecorder,
    private readonly replica: { readonly id: string; readonly version: string },
  ) {}

  async started(): Promise<void> {
    if (this.hasStarted) return;
    const { epoch } = await this.store.position();
    await this.record({ kind: 'server.started', by: this.by, data: { ...this.facts, epoch } });
    this.hasStarted = true;
  }

  /** Records that the replica stopped, and returns the audit record's ref. */
  stopped(): Promise<string> {
    return this.record({ kind: 'server.stopped', by: this.by, data: this.facts });
  }

  /** Records token names only, never tokens or their digests. */
  async tokensChanged({
    added,
    replaced,
    removed,
  }: Omit<AuditEventData<'admin-tokens.changed'>, 'replica'>): Promise<void> {
    const data = { replica: this.replica.id, added, replaced, removed };
    await this.record({ kind: 'admin-tokens.changed', by: this.by, data });
  }

  async exported({ by, since, until }: NoteExport): Promise<void> {
    await this.record({ kind: 'audit.exported', by, data: { since, until } });
  }

  /** Returns whether the epoch changed since the last call, and if so records a restore. */
  async noticeRestore(): Promise<boolean> {
    const { epoch } = await this.store.position();
    const before = this.epoch;
    const hasChanged = before !== '' && before !== epoch;
    if (hasChanged) {
      const data = { replica: this.replica.id, before, epoch };
      await this.record({ kind: 'store.restored', by: this.by, data });
    }
    this.epoch = epoch;
    return hasChanged;
  }

  private get by(): Party {
    return { type: 'replica', id: this.replica.id };
  }

  private get facts(): AuditEventData<'server.stopped'> {
    const { id, version } = this.replica;
    return { replica: id, version, backend: this.store.backend };
  }

  private async record(auditEvent: AuditEvent): Promise<string> {
    const position = await this.store.position();
    let ref = '';
    await this.store.commit({ streams: [], position }, ({ storeTimeMs: atMs }) => {
      const event = this.recorder.event({ ...auditEvent, atMs });
      ({ ref } = event);
      return { evidence: [event], usesReserve: true };
    });
    return ref;
  }
}
