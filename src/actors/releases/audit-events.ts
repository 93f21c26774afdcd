/** The audit events of experiments and rollouts, and how to redo them after restoring a backup. */

import { operation } from '#client/api/operations.js';
import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';
import { REDO_REASON, type RedoEvent } from '#storage/writes/redo.js';

/** The command that repeats each event after a restore. The controller repeats the others. */
const COMMANDS: Readonly<Record<string, 'rollback' | 'pause' | 'resume' | 'restart'>> = {
  'rolled-back': 'rollback',
  paused: 'pause',
  resumed: 'resume',
  restarted: 'restart',
};

const commandAgain: RedoEvent = ({ text }) => {
  const command = COMMANDS[text('event')];
  if (command === undefined) return [];
  const kind = text('kind') === 'rollout' ? 'rollout' : 'experiment';
  const target = `${kind} ${text('name')}`;
  const input = { path: { name: text('name') }, body: { reason: text('reason') || REDO_REASON } };
  return [
    {
      target,
      what: `${command} ${target}`,
      calls: [operation(`POST /api/v1/${kind}s/{name}/${command}`, input)],
      grants: command === 'resume' || command === 'restart',
      ifGone: 'must be repeated if releases.yaml starts it again',
    },
  ];
};

export const releaseAuditEvents = {
  'release.configured': {
    when: 'The controller applied a new, changed or removed entry of `releases.yaml`.',
    by: ['server'],
    data: { release: 'release ID', current: 'its `current`; null if it was removed' },
    sentence: 'Halos applied the configuration of release {release}',
    restore: { harmless: 'The controller applies `releases.yaml` again.' },
  },
  'release.changed': {
    when: 'An experiment or rollout changed state, automatically or on command.',
    by: ['admin', 'user', 'server'],
    data: {
      release: 'release ID',
      kind: '`experiment` or `rollout`',
      name: 'its name',
      event:
        '`started`, `waiting`, `approved`, `paused`, `resumed`, `restarted`, ' +
        '`suspended`, `promoted`, `rolled-back` or `canceled`',
      run: 'run ID',
      step: 'rollout step, from 1',
      share: 'the candidate’s share, as text',
      current: 'stable value',
      candidate: 'value being tried',
      reason: 'stated reason, or the controller’s',
    },
    sentence: '{by} changed {kind} {name}: {event}',
    restore: { repeated: commandAgain },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof releaseAuditEvents> {}
}
