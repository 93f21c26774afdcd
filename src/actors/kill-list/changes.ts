/**
 * Changes the causes of one name's kill, and records the audit event that says what happened. Every
 * write of the kill list goes through these functions.
 */
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import { longestCause, missingCauses } from './causes.js';
import type { Cause, KillTarget } from './contract.js';
import type { KillListDraft } from './draft.js';
import { type Addition, type Ending, endedEvent, killedEvent } from './events.js';

export function addCause(draft: KillListDraft, target: KillTarget, addition: Addition): void {
  const { causes, atMs = draft.timeOfKill(target), members } = addition;
  draft.unit.evidence.record(killedEvent(draft, target, addition));
  draft.kill(target, causes, atMs, members);
}

/**
 * Gives a name these causes on the server's behalf, as after a rename or a failover. Each cause
 * that is not in `recorded` gets its own event, because a restore repeats only what the log has.
 */
export function copyCauses(
  draft: KillListDraft,
  target: KillTarget,
  copy: Pick<Addition, 'causes' | 'atMs' | 'members'>,
  recorded = draft.causesOf(target),
): void {
  const { causes } = copy;
  const { administrator, deactivations } = missingCauses(recorded, causes);
  const missing = [administrator ?? [], deactivations].flat();
  for (const cause of missing.length > 0 ? missing : [longestCause(causes) ?? []].flat()) {
    const type = cause === causes.administrator ? 'administrator' : 'deactivation';
    addCause(draft, target, { ...copy, type, cause, by: SERVER });
  }
}

/**
 * Ends a cause of each of these names' kills, or of none if an audit event is invalid. A kill is
 * lifted if no other cause remains.
 */
export function endCauses(draft: KillListDraft, endings: readonly Ending[]): void {
  const killed = endings.flatMap((ending) => {
    const entry = draft.entryOf(ending.target);
    return entry === undefined ? [] : { ending, entry };
  });
  const { epoch, version } = draft.position();
  draft.unit.evidence.recordAll(
    killed.map(({ ending, entry }, index) => {
      const position = { epoch, version: version + index + 1 };
      return endedEvent(entry, endedCause(draft, ending) ?? entry, ending, position);
    }),
  );
  for (const { ending, entry } of killed) {
    if (longestCause(ending.causes) === undefined) draft.lift(entry, ending.by?.id ?? '');
    else draft.kill(entry, ending.causes, entry.atMs);
  }
}

function endedCause(draft: KillListDraft, { target, causes, type }: Ending): Cause | undefined {
  const { administrator, deactivations } = missingCauses(causes, draft.causesOf(target));
  return type === 'administrator' ? (administrator ?? undefined) : deactivations[0];
}
