/** The server’s option that lets administrators change the policy’s files through Halos. */
import { defineOptions, SECRETS_GROUP } from '#command-line/options/module-options.js';

export const editOptions = defineOptions({
  name: 'edits',
  flags: [
    {
      name: 'policy-edits',
      group: SECRETS_GROUP,
      help: 'With --data-dir, write administrators’ changes to the files in --policy-dir',
    },
  ],
  parse: (given, { dataDir }) => ({
    isEnabled: given.on('policy-edits'),
    isAlone: dataDir !== undefined,
  }),
  forActors: (options) => options,
});
