import { defineModule } from '#storage/writes/module.js';
import { leaderAuditEvents } from './audit-events.js';
import { leader } from './contract.js';

export const leaderModule = defineModule({
  contract: leader,
  settings: [],
  stored: { documents: ['term'] },
  auditEvents: leaderAuditEvents,
  writes: {
    stepDown: ['leader.step-down-asked'],
    publishStatus: 'a replica reports its own state, which expires',
  },
});
