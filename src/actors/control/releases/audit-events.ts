import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

export const releaseAuditEvents = {
  'release.configured': {
    when: 'The controller applied a new, changed or removed entry of `releases.yaml`.',
    by: ['server'],
    data: { release: 'release ID', current: 'its `current`; null if it was removed' },
    sentence: 'Halos applied the configuration of release {release}',
    restore: 'The controller applies `releases.yaml` again.',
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
    restore: 'The controller resumes the run from its restored state.',
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof releaseAuditEvents> {}
}
