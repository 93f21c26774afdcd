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
import {
  endsRestriction,
  type LostEvent,
  type RedoEvent,
  type Repeat,
} from '#storage/writes/redo.js';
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

/** Whether the event's kill replaced one that ended later. */
function hasShortened({ data, text }: LostEvent): boolean {
  const endMs = (field: string): number => Date.parse(text(field)) || Number.POSITIVE_INFINITY;
  return Boolean(data['replaced']) && endMs('replaced.expiresAt') > endMs('expiresAt');
}

function killAgain(
  event: LostEvent,
  reason: string,
  expiresAt: string | undefined,
  shortens: boolean,
): Repeat {
  const { target, path } = killOf(event);
  if (Date.parse(expiresAt ?? '') <= event.nowMs) {
    // Even a kill that has ended voids the mandates from before it.
    const calls = [
      operation(KILL_OPERATION, { path, body: { reason } }),
      operation(LIFT_OPERATION, { path }),
    ];
    return { target, what: `repeat the expired kill of ${target}`, calls, grants: true };
  }
  const body = { reason, expiresAt };
  if (shortens) {
    const calls = [operation(KILL_OPERATION, { path, query: { shorten: 'true' }, body })];
    const what = `shorten the kill of ${target}`;
    return { target, what, calls, grants: true, stillForbids: true };
  }
  // The target may have been killed for longer since the restore.
  const query = { shorten: expiresAt === undefined ? undefined : 'false' };
  const calls = [operation(KILL_OPERATION, { path, query, body })];
  return { target, what: `kill ${target}`, calls };
}

const redoKill: RedoEvent = (event) => {
  const { text, nowMs } = event;
  const expiresAt = text('expiresAt') || text('causeExpiresAt') || undefined;
  // A deactivation outlasts this cause, so repeating it must neither shorten nor lift anything.
  const isOutlasted = expiresAt !== undefined && text('expiresAt') === '';
  if (isOutlasted && Date.parse(expiresAt) <= nowMs) return [];
  return [killAgain(event, text('reason'), expiresAt, hasShortened(event))];
};

function liftOf(event: LostEvent, cause: CauseType) {
  return operation(LIFT_OPERATION, { path: killOf(event).path, query: { cause } });
}

/**
 * A lost deactivation is repeated as an administrator's kill, because only SCIM creates the other
 * cause. So the lift of a deactivation that was the last cause ends both types.
 */
const redoLift: RedoEvent = (event) => {
  const { target, path } = killOf(event);
  const cause = path.kind === 'user' ? event.text('cause') : '';
  const calls = [
    cause === '' ? operation(LIFT_OPERATION, { path }) : liftOf(event, 'administrator'),
    ...(cause === 'deactivation' ? [liftOf(event, cause)] : []),
  ];
  return [{ target, what: `lift ${target}`, calls, grants: true }];
};

const redoEndOfCause: RedoEvent = (event) => {
  const { target } = killOf(event);
  const remaining = [event.data['remaining']].flat().filter(isRecord);
  if (remaining.some(({ type }) => type === 'deactivation')) {
    // The administrator's kill may now stand for a lost deactivation, so it must stay.
    const what = `end one cause of the kill of ${target}`;
    const advice = 'skipped, because SCIM has deactivated the user too: see halo kill list';
    return [{ target, what, advice, needsAcceptance: false }];
  }
  const [{ reason, expiresAt: end } = {}] = remaining;
  const expiresAt = typeof end === 'string' ? end : undefined;
  const kill = killAgain(event, String(reason), expiresAt, expiresAt !== undefined);
  const calls = [liftOf(event, 'deactivation'), ...kill.calls];
  const what = `end the deactivation of ${target}`;
  return [{ target, what, calls, grants: true, stillForbids: !endsRestriction(kill) }];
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
      replaced: 'the previous entry (`reason`, `by`, `at`, `expiresAt`), or null',
      version: VERSION,
      epoch: EPOCH,
    },
    sentence: '{by} killed {target.kind} {target.id}',
    restore: { repeated: redoKill },
  },
  'kill-list.lifted': {
    when: 'A kill was lifted, and no cause remains.',
    by: ['admin', 'user', 'directory-service', 'server'],
    data: { target: TARGET, cause: CAUSE, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: '{by} lifted the kill of {target.kind} {target.id}',
    restore: { repeated: redoLift },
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
    restore: { repeated: redoEndOfCause },
  },
  'kill-list.expired': {
    when: 'A kill expired.',
    by: ['server'],
    data: { target: TARGET, cause: CAUSE, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: 'The kill of {target.kind} {target.id} expired',
    restore: { repeated: redoLift },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof killListAuditEvents> {}
}
