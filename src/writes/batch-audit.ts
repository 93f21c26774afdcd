/**
 * The audit events of one write batch: created while it is decided and committed with its changes.
 */
import type { EvidenceEvent } from '../storage/evidence-store.js';
import type { AuditEvent } from './audit-event-kinds.js';
import type { EvidenceRecorder } from './audit-recorder.js';

/**
 * One batch's events, in lane order. To be asked before a decision changes anything: what cannot be
 * recorded is not done, and fails alone.
 */
export class BatchEvidence {
  readonly events: EvidenceEvent[] = [];

  /** `nowMs` is the store's clock under the lock. */
  constructor(
    private readonly recorder: EvidenceRecorder,
    private readonly nowMs: number,
  ) {}

  /** The act's ref. Throws what `EvidenceRecorder.event` throws. */
  record(auditEvent: AuditEvent): string {
    const event = this.eventOf(auditEvent);
    this.events.push(event);
    return event.ref;
  }

  /** All of them or none. */
  recordAll(auditor: readonly AuditEvent[]): void {
    const events = auditor.map((auditEvent) => this.eventOf(auditEvent));
    for (const event of events) this.events.push(event);
  }

  /** A free text as records and rows may hold it; ids and users are compared, and stay. */
  mask(field: string, text: string): string {
    return this.recorder.mask(field, text);
  }

  private eventOf(auditEvent: AuditEvent): EvidenceEvent {
    return this.recorder.event({ ...auditEvent, atMs: this.nowMs });
  }
}
