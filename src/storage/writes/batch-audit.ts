/**
 * The audit events of one write batch: created while it is decided and committed with its changes.
 */
import type { EvidenceEvent } from '../evidence-store.js';
import type { AuditEvent } from './audit-event-kinds.js';
import type { EvidenceRecorder } from './audit-recorder.js';

/**
 * Events are in queue order. Record a write's event before changing anything else, so that a write
 * whose event is invalid fails alone and has no effect.
 */
export class BatchEvidence {
  readonly events: EvidenceEvent[] = [];
  /** The kind of each event. */
  readonly kinds: string[] = [];

  /** `nowMs` is the storage clock under the lock. */
  constructor(
    private readonly recorder: EvidenceRecorder,
    private readonly nowMs: number,
  ) {}

  /** Returns the event's ref. Throws as `EvidenceRecorder.event` does. */
  record(auditEvent: AuditEvent): string {
    const event = this.eventOf(auditEvent);
    this.add(event, auditEvent.kind);
    return event.ref;
  }

  /** Records all events, or none if one is invalid. */
  recordAll(auditEvents: readonly AuditEvent[]): void {
    const events = auditEvents.map((auditEvent) => this.eventOf(auditEvent));
    for (const event of events) this.events.push(event);
    for (const { kind } of auditEvents) this.kinds.push(kind);
  }

  /** Adds an event of that kind which another actor has created. */
  add(event: EvidenceEvent, kind: string): void {
    this.events.push(event);
    this.kinds.push(kind);
  }

  /** Masks free text for storage. Not for IDs or user names, which must stay comparable. */
  mask(field: string, text: string): string {
    return this.recorder.mask(field, text);
  }

  private eventOf(auditEvent: AuditEvent): EvidenceEvent {
    return this.recorder.event({ ...auditEvent, atMs: this.nowMs });
  }
}
