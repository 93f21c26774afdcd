/**
 * Registers the kill-list actor with the server: what it stores, and the audit events that each
 * write records.
 */
import { defineModule } from '#storage/writes/module.js';
import { killListAuditEvents } from './audit-events.js';
import { killList } from './contract.js';

export const killListModule = defineModule({
  contract: killList,
  settings: [],
  stored: { journal: ['kill-causes', 'kill-list', 'leaver-kills'] },
  auditEvents: killListAuditEvents,
  writes: {
    kill: ['kill-list.killed'],
    lift: ['kill-list.lifted', 'kill-list.cause-ended', 'kill-list.killed'],
    followRenames: ['kill-list.killed'],
    followTeams: ['kill-list.killed'],
    followLeavers: ['kill-list.killed', 'kill-list.lifted', 'kill-list.cause-ended'],
    repeatLost: ['kill-list.killed'],
    liftExpired: ['kill-list.expired', 'kill-list.cause-ended'],
  },
});
