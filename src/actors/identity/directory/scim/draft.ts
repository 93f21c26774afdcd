/** A write batch's pending changes to SCIM users and groups. */
import { SERVER } from '../../../../writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '../../../../writes/unit-of-work.js';
import { MembershipsDraft } from './memberships.js';
import {
  type KnownGroup,
  type KnownPerson,
  type ScimRecord,
  type ScimRecords,
  scimRecord,
} from './records.js';
import { ResourcesDraft } from './resources.js';
import { REMOVALS_WITHIN_MS, type ScimState } from './state.js';

/** Of fewer people nobody is surprised that some leave at once. */
const MANY_PEOPLE = 50;
/** A tenth of them. */
const MASS_SHARE = 0.1;

/** Of the stream `scim`. */
export class ScimDraft {
  readonly people: ResourcesDraft<KnownPerson>;
  readonly groups: ResourcesDraft<KnownGroup>;
  readonly memberships: MembershipsDraft;
  private removed = 0;

  constructor(
    readonly state: ScimState,
    readonly unit: OpenUnitOfWork,
  ) {
    this.people = new ResourcesDraft(state.people, unit);
    this.groups = new ResourcesDraft(state.groups, unit);
    this.memberships = new MembershipsDraft(state.memberships);
  }

  append<Type extends keyof ScimRecords>(type: Type, data: ScimRecords[Type]): void {
    this.unit.append(scimRecord({ type, data } as ScimRecord, this.unit.format));
  }

  /** The service has removed somebody who was active. */
  noteRemoval(): void {
    this.removed += 1;
  }

  /** Once for a batch: says that very many are removed, and not again for as long as is counted. */
  reportRemovals(): void {
    if (this.removed === 0) return;
    const { state, unit } = this;
    const sinceMs = unit.nowMs - REMOVALS_WITHIN_MS;
    if ((state.lastMassRemoval?.atMs ?? 0) > sinceMs) return;
    const removed = state.removals.filter((atMs) => atMs > sinceMs).length + this.removed;
    const of = state.activeCount + removed - this.removed;
    if (of < MANY_PEOPLE || removed <= of * MASS_SHARE) return;
    unit.evidence.record({ kind: 'directory.mass-removal', by: SERVER, data: { removed, of } });
    this.append('mass-removal', { atMs: unit.nowMs, removed, of });
  }
}
