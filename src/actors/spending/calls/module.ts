import { defineModule } from '../../../writes/module.js';
import { calls } from './contract.js';

export const callsModule = defineModule({
  contract: calls,
  settings: [],
  stored: {
    // An import then moves these into their own tables.
    documents: ['call-batches', 'call-records', 'call-total'],
  },
  auditEvents: {},
  writes: {
    add: 'Call records are a log of their own; decisions are audited separately.',
    eraseCommands: 'The decisions actor records `commands.erased` first.',
  },
});
