import { defineOptions } from '#command-line/options/module-options.js';

const KEY_LABEL = 'halos/secret-findings/v1';
const SEAL_LABEL = 'halos/secret-fingerprints/v1';

/**
 * Derives the keys that hash the secrets in finding IDs, and those that encrypt their fingerprints.
 * All replicas share them. It has no flags.
 */
export const findingOptions = defineOptions({
  name: 'findings',
  flags: [],
  parse: () => null,
  forHttp: (_options, { keyring: { current, keys } }) => ({
    current: current.derive(KEY_LABEL),
    others: keys.filter((key) => key !== current).map((key) => key.derive(KEY_LABEL)),
    sealing: [...new Set([current, ...keys])].map((key) => key.derive(SEAL_LABEL)),
  }),
});
