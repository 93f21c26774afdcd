/** Finds the variables with which OpenCode would bypass Halos. */
import { problem } from '../finding.js';
import type { DiagnosisPart } from '../parts/diagnosis.js';
import { valueAt } from '../settings/table.js';
import { GATEWAY } from './setup.js';

const PURE = 'OPENCODE_PURE';

/** The plugin replaces the provider's URL and key, wherever the user has set them. */
export const diagnosis: DiagnosisPart = {
  overridingVariables: [],
  proxyVariables: /^http_proxy$/i,
  caVariables: ['NODE_EXTRA_CA_CERTS'],
  optionalKeys: [],
  keyCommandIn(table) {
    const field = (key: string): unknown => valueAt(table, [GATEWAY, key]);
    return { command: [field('command'), field('args')].flat().map(String), baseUrl: field('url') };
  },
  overridesOf: async () => [],
  variableFindings(_, environment) {
    if (!/^(?:1|true|yes|on)$/i.test(environment[PURE] ?? '')) return [];
    const fix = `Run \`unset ${PURE}\`, and remove it from your shell’s profile.`;
    return [problem(`${PURE} turns off the plugin that connects OpenCode to Halos.`, fix)];
  },
};
