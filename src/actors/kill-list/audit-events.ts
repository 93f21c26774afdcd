/**
 * Declares the audit events of kills and lifts.
 *
 * Restoring a backup loses the newest changes, so each event also says what `halo audit redo` does
 * about it: `repeated` makes the change again, `reported` tells the operator, and `harmless` needs
 * nothing. A change that `grants` access is repeated only if it was the latest decision.
 */
import { operation } from '#client/api/operations.js';
import { isRecord } from '#runtime/json.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import type { LostEvent, RedoEvent, Repeat } from '#storage/writes/redo.js';
import type { CauseType } from './contract.js';

const TARGET = '`kind` and `id`';
const VERSION = 'resulting kill list version';
const EPOCH = 'epoch of that version';
const CAUSE = '`administrator` or `deactivation`';
const KILL = 'the removed entry: `reason`, `by`, `at`, `expiresAt`';

const KILL_OPERATION = 'PUT /api/v1/kill-list/{kind}/{id}';
const LIFT_OPERATION = 'DELETE /api/v1/kill-list/{kind}/{id}';

function killOf({ text }: LostEvent) {
  const path = { kind: text('target.kind'), id: text('target.id') };
  return { target: `${path.kind}/${path.id}`, path };
}

/** Whether the event's kill replaced one that ended after `expiresAt`. */
function hasShortened({ data, text }: LostEvent, expiresAt = ''): boolean {
  const endMs = (time: string): number => Date.parse(time) || Number.POSITIVE_INFINITY;
  return Boolean(data['replaced']) && endMs(text('replaced.expiresAt')) > endMs(expiresAt);
}

/** The cause that an event concerns. Only a user's kill has several, and 2.0 recorded none. */
function causeIn({ text }: LostEvent): CauseType | undefined {
  const cause = text('cause');
  const isKnown = cause === 'administrator' || cause === 'deactivation';
  return isKnown && text('target.kind') === 'user' ? cause : undefined;
}

function deactivationOf(event: LostEvent, reason: string): Repeat {
  const { target, path } = killOf(event);
  const query = { cause: 'deactivation' } as const;
  const calls = [operation(KILL_OPERATION, { path, query, body: { reason } })];
  return { target, what: `kill the deactivated ${target}`, calls };
}

const killAgain: RedoEvent = (event) => {
  const { target, path } = killOf(event);
  const reason = event.text('reason');
  if (causeIn(event) === 'deactivation') return [deactivationOf(event, reason)];
  const expiresAt = event.text('causeExpiresAt') || event.text('expiresAt') || undefined;
  if (Date.parse(expiresAt ?? '') <= event.nowMs) {
    // A deactivation has outlasted this cause, and is repeated by its own event.
    if (event.text('expiresAt') === '') return [];
    // Even a kill that has ended voids the mandates from before it.
    const calls = [
      operation(KILL_OPERATION, { path, body: { reason } }),
      operation(LIFT_OPERATION, { path }),
    ];
    return [{ target, what: `repeat the expired kill of ${target}`, calls, grants: true }];
  }
  const body = { reason, expiresAt };
  if (hasShortened(event, expiresAt)) {
    const calls = [operation(KILL_OPERATION, { path, query: { shorten: 'true' }, body })];
    const what = `shorten the kill of ${target}`;
    return [{ target, what, calls, grants: true, stillForbids: true }];
  }
  // The target may have been killed for longer since the restore.
  const query = { shorten: expiresAt === undefined ? undefined : 'false' };
  const calls = [operation(KILL_OPERATION, { path, query, body })];
  return [{ target, what: `kill ${target}`, calls }];
};

function liftOf(event: LostEvent): Repeat {
  const { target, path } = killOf(event);
  const calls = [operation(LIFT_OPERATION, { path, query: { cause: causeIn(event) } })];
  return { target, what: `lift ${target}`, calls, grants: true };
}

const liftAgain: RedoEvent = (event) => [liftOf(event)];

const endCauseAgain: RedoEvent = (event) => {
  const { target } = killOf(event);
  const cause = causeIn(event);
  const ended = cause === 'deactivation' ? 'a deactivation' : 'the administrator’s kill';
  const what = `end ${ended} of ${target}`;
  const remaining = [event.data['remaining']].flat().filter(isRecord);
  if (cause !== undefined && remaining.every(({ type }) => type !== cause)) {
    // A deactivation may have no event of its own: 2.0 recorded none behind a permanent kill.
    const deactivations = remaining
      .filter(({ type }) => type === 'deactivation')
      .map(({ reason }) => deactivationOf(event, String(reason)));
    return [...deactivations, { ...liftOf(event), what, stillForbids: true }];
  }
  const advice = 'skipped, because a lift would end another user’s deactivation too';
  return [{ target, what, advice, needsAcceptance: false }];
};

export const killListAuditEvents = {
  'kill-list.killed': {
    when:
      'A kill was created, given another cause or expiration, copied to a user’s new name, ' +
      'requested again with `shorten`, updated to its team’s new members, or repeated after the ' +
      'database lost it.',
    by: ['admin', 'user', 'directory-service', 'server'],
    data: {
      target: TARGET,
      reason: 'stated reason',
      expiresAt: 'when the last cause expires, or null',
      cause: CAUSE,
      causeExpiresAt: 'when this cause expires, or null',
      replaced:
        'the administrator’s previous kill (`reason`, `by`, `at`, `expiresAt`), or null. For a ' +
        'deactivation, the previous entry',
      version: VERSION,
      epoch: EPOCH,
    },
    sentence: '{by} killed {target.kind} {target.id}',
    restore: { repeated: killAgain },
  },
  'kill-list.lifted': {
    when: 'A kill was lifted, and no cause remains.',
    by: ['admin', 'user', 'directory-service', 'server'],
    data: { target: TARGET, cause: CAUSE, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: '{by} lifted the kill of {target.kind} {target.id}',
    restore: { repeated: liftAgain },
  },
  'kill-list.cause-ended': {
    when: 'One cause of a user’s kill was lifted or expired. The user stays killed for another.',
    by: ['admin', 'user', 'directory-service', 'server'],
    data: {
      target: TARGET,
      cause: CAUSE,
      ended: 'that cause: `reason`, `by`, `at`, `expiresAt`',
      remaining: 'the other causes, each with its `type`',
      version: VERSION,
      epoch: EPOCH,
    },
    sentence: '{by} ended one cause of the kill of {target.kind} {target.id}, who stays killed',
    restore: { repeated: endCauseAgain },
  },
  'kill-list.expired': {
    when: 'A kill expired.',
    by: ['server'],
    data: { target: TARGET, cause: CAUSE, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: 'The kill of {target.kind} {target.id} expired',
    restore: { repeated: liftAgain },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof killListAuditEvents> {}
}
