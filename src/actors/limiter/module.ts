import { defineModule } from '#storage/writes/module.js';
import { limiter } from './contract.js';

export const limiterModule = defineModule({
  contract: limiter,
  settings: [],
  stored: { counters: ['auth-failures'] },
  auditEvents: {},
  writes: { count: 'Failed attempts are counted in the metrics, not audited.' },
});
