/**
 * Declares the audit events of kills and lifts.
 *
 * Restoring a backup loses the newest changes, so each event also says what `halo audit redo` does
 * about it: `repeated` makes the change again, `reported` tells the operator, and `harmless` needs
 * nothing. A change that `grants` access is repeated only if it was the latest decision.
 */
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { apiCall, type LostEvent, type RedoEvent } from '#storage/writes/redo.js';

const TARGET = '`kind` and `id`';
const VERSION = 'resulting kill list version';
const EPOCH = 'epoch of that version';
const KILL = 'the removed entry: `reason`, `by`, `at`, `expiresAt`';

function killOf({ text }: LostEvent): { readonly target: string; readonly path: string[] } {
  const words = [text('target.kind'), text('target.id')];
  return { target: words.join('/'), path: ['kill-list', ...words] };
}

/** Whether the event's kill replaced one that ended later. */
function hasShortened({ data, text }: LostEvent): boolean {
  const endMs = (field: string): number => Date.parse(text(field)) || Number.POSITIVE_INFINITY;
  return Boolean(data['replaced']) && endMs('replaced.expiresAt') > endMs('expiresAt');
}

const killAgain: RedoEvent = (event) => {
  const { target, path } = killOf(event);
  const reason = event.text('reason');
  const expiresAt = event.text('expiresAt') || undefined;
  if (Date.parse(expiresAt ?? '') <= event.nowMs) {
    // Even a kill that has ended voids the mandates from before it.
    const calls = [apiCall('put', path, { reason }), apiCall('delete', path)];
    return [{ target, what: `repeat the expired kill of ${target}`, calls, grants: true }];
  }
  const call = apiCall('put', path, { reason, expiresAt });
  if (hasShortened(event)) {
    const what = `shorten the kill of ${target}`;
    return [{ target, what, calls: [call], grants: true, stillForbids: true }];
  }
  // The target may have been killed for longer since the restore.
  const calls = [expiresAt === undefined ? call : { ...call, path: `${call.path}?shorten=false` }];
  return [{ target, what: `kill ${target}`, calls }];
};

const liftAgain: RedoEvent = (event) => {
  const { target, path } = killOf(event);
  return [{ target, what: `lift ${target}`, calls: [apiCall('delete', path)], grants: true }];
};

export const killListAuditEvents = {
  'kill-list.killed': {
    when:
      'A kill was created, copied to a user’s new name, given another expiration, requested ' +
      'again with `shorten`, updated to its team’s new members, or repeated after the database ' +
      'lost it.',
    by: ['admin', 'user', 'server'],
    data: {
      target: TARGET,
      reason: 'stated reason',
      expiresAt: 'expiration time, or null',
      replaced: 'the previous entry (`reason`, `by`, `at`, `expiresAt`), or null',
      version: VERSION,
      epoch: EPOCH,
    },
    sentence: '{by} killed {target.kind} {target.id}',
    restore: { repeated: killAgain },
  },
  'kill-list.lifted': {
    when: 'A kill was lifted.',
    by: ['admin', 'user'],
    data: { target: TARGET, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: '{by} lifted the kill of {target.kind} {target.id}',
    restore: { repeated: liftAgain },
  },
  'kill-list.expired': {
    when: 'A kill expired.',
    by: ['server'],
    data: { target: TARGET, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: 'The kill of {target.kind} {target.id} expired',
    restore: { repeated: liftAgain },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof killListAuditEvents> {}
}
