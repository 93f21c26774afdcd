import { isRecord } from '../../../runtime/json.js';
import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';
import { apiPath, type LostEvent, type RedoEvent } from '../../../writes/redo.js';

const TARGET = '`kind` and `id`';
const VERSION = 'resulting kill list version';
const EPOCH = 'epoch of that version';
const KILL = 'the removed entry: `reason`, `by`, `at`, `expiresAt`';

function killOf({ data }: LostEvent): { readonly target: string; readonly path: string } {
  const { kind, id } = isRecord(data['target']) ? data['target'] : {};
  const words = [kind, id].map((word) => (typeof word === 'string' ? word : ''));
  return { target: words.join('/'), path: apiPath('kill-list', ...words) };
}

const killAgain: RedoEvent = (event) => {
  const { target, path } = killOf(event);
  const expiresAt = event.text('expiresAt');
  if (Date.parse(expiresAt) <= event.nowMs) return { target, what: '' };
  const body = { reason: event.data['reason'], ...(expiresAt === '' ? {} : { expiresAt }) };
  return { target, what: `kill ${target}`, call: { method: 'put', path, body } };
};

const liftAgain: RedoEvent = (event) => {
  const { target, path } = killOf(event);
  return { target, what: `lift ${target}`, call: { method: 'delete', path, body: {} } };
};

export const killListAuditEvents = {
  'kill-list.killed': {
    when:
      'A kill was created, copied to a user’s new name, given another expiration, or updated ' +
      'to its team’s new members.',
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
    restore: killAgain,
  },
  'kill-list.lifted': {
    when: 'A kill was lifted.',
    by: ['admin', 'user'],
    data: { target: TARGET, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: '{by} lifted the kill of {target.kind} {target.id}',
    restore: liftAgain,
  },
  'kill-list.expired': {
    when: 'A kill expired.',
    by: ['server'],
    data: { target: TARGET, lifted: KILL, version: VERSION, epoch: EPOCH },
    sentence: 'The kill of {target.kind} {target.id} expired',
    restore: liftAgain,
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof killListAuditEvents> {}
}
