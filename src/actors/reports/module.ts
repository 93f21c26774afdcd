import { defineModule } from '#storage/writes/module.js';
import { reports } from './contract.js';

export const reportsModule = defineModule({
  contract: reports,
  settings: [],
  stored: { documents: ['report'] },
  auditEvents: {},
  writes: {
    put: 'Outcomes are counted; what they lead to is recorded.',
    observe: 'Failures are counted; the rollback that they lead to is recorded.',
  },
});
