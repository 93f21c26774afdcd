/** Builds the audit events of kills and lifts. */
import type { JsonObject } from '#audit/format/canonical-json.js';
import type { Party } from '#audit/format/event.js';
import type { Members } from '#policy/files/teams-file.js';
import { type AuditEvent, eventTime, SERVER } from '#storage/writes/audit-event-kinds.js';
import { listedCauses, longestCause } from './causes.js';
import type { Cause, Causes, CauseType, KillEntry, KillTarget } from './contract.js';
import type { KillListDraft } from './draft.js';

export interface Addition {
  /** The name's causes afterward. */
  readonly causes: Causes;
  /** The type of the cause that is added or stored again, and the cause as the log describes it. */
  readonly type: CauseType;
  readonly cause: Pick<Cause, 'reason' | 'expiresAtMs'>;
  readonly by: Party;
  /** The entry's time. The default is that of a new kill. */
  readonly atMs?: number | undefined;
  readonly members?: Members | undefined;
}

export interface Ending {
  readonly target: KillTarget;
  /** The name's causes afterward. */
  readonly causes: Causes;
  /** The type of the cause that ends. */
  readonly type: CauseType;
  /** Undefined for an expiration. */
  readonly by: Party | undefined;
}

export function killedEvent(
  draft: KillListDraft,
  { kind, id }: KillTarget,
  { causes, type, cause, by }: Addition,
): AuditEvent<'kill-list.killed'> {
  const target = { kind, id };
  const before =
    type === 'administrator' ? draft.causesOf(target).administrator : draft.entryOf(target);
  return {
    kind: 'kill-list.killed',
    by,
    data: {
      target,
      reason: cause.reason,
      expiresAt: eventTime(longestCause(causes)?.expiresAtMs),
      cause: type,
      causeExpiresAt: eventTime(cause.expiresAtMs),
      replaced: before ? causeData(before) : null,
      version: draft.version + 1,
      epoch: draft.unit.epoch,
    },
  };
}

/** The end of a kill, or of only one cause. That has its own kind, as the target stays killed. */
export function endedEvent(
  entry: KillEntry,
  ended: Cause,
  { causes, type, by }: Ending,
  position: { readonly epoch: string; readonly version: number },
): AuditEvent<'kill-list.lifted' | 'kill-list.expired' | 'kill-list.cause-ended'> {
  const { kind, id } = entry;
  const common = { target: { kind, id }, cause: type, ...position };
  const remaining = listedCauses(causes).map((one) => ({ type: one.type, ...causeData(one) }));
  if (remaining.length > 0) {
    const data = { ...common, ended: causeData(ended), remaining };
    return { kind: 'kill-list.cause-ended', by: by ?? SERVER, data };
  }
  const data = { ...common, lifted: causeData(entry) };
  return by
    ? { kind: 'kill-list.lifted', by, data }
    : { kind: 'kill-list.expired', by: SERVER, data };
}

function causeData({ reason, by, atMs, expiresAtMs }: Cause): JsonObject {
  return { reason, by, at: eventTime(atMs), expiresAt: eventTime(expiresAtMs) };
}
