import { defineModule } from '#storage/writes/module.js';
import { calls } from './contract.js';
import { repositoriesFile } from './settings.js';

export const callsModule = defineModule({
  contract: calls,
  settings: [repositoriesFile],
  stored: {
    // An import then moves all but the last two into their own tables.
    documents: [
      'call-batches',
      'call-records',
      'call-block',
      'call-total',
      'call-rule-count',
      'call-sessions',
      'call-trial',
    ],
  },
  auditEvents: {},
  writes: {
    add: 'Call records are a log of their own; decisions are audited separately.',
    countStops: 'It only counts decisions, which are audited.',
    countTrial: 'A trial changes no decision.',
    endTrial: 'It only deletes the counts of a trial.',
    setRepository: 'It only labels later call records.',
    eraseCommands: 'The decisions actor records `commands.erased` first.',
  },
});
