import { defineModule } from '#storage/writes/module.js';
import { calls } from './contract.js';
import { repositoriesFile } from './settings.js';

export const callsModule = defineModule({
  contract: calls,
  settings: [repositoriesFile],
  stored: {
    // An import then moves all but the last into their own tables.
    documents: [
      'call-batches',
      'call-records',
      'call-block',
      'call-total',
      'call-rule-count',
      'call-sessions',
    ],
  },
  auditEvents: {},
  writes: {
    add: 'Call records are a log of their own; decisions are audited separately.',
    countStops: 'It only counts decisions, which are audited.',
    setRepository: 'It only labels later call records.',
    eraseCommands: 'The decisions actor records `commands.erased` first.',
  },
});
