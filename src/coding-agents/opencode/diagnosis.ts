/** Finds the settings and variables with which OpenCode would bypass Halos. */
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { decodeText } from '#runtime/text/decode-text.js';
import { problem } from '../finding.js';
import type { DiagnosisPart } from '../parts/diagnosis.js';
import { ancestorsOf } from '../settings/ancestors.js';
import { valueAt } from '../settings/table.js';
import { GATEWAY } from './setup.js';

/**
 * Finds an entry of `plugins` that turns off the plugin in OpenCode 2. The file can have comments,
 * so it is not parsed.
 */
const REMOVES_PLUGIN =
  /^(?:(?!\s\/\/|^\/\/).)*("-(?:\*|halos(?:\.\*|\.managed)?)")\s*(?:[,\]]|\/\/)/m;

/** The plugin replaces the provider's URL and key, wherever the user has set them. */
export const diagnosis: DiagnosisPart = {
  offSwitches: [
    { kind: 'variable', name: 'OPENCODE_PURE' },
    { kind: 'setting', name: '"plugins": ["-halos"]' },
    { kind: 'option', name: '--pure' },
  ],
  overridingVariables: [],
  proxyVariables: /^http_proxy$/i,
  caVariables: ['NODE_EXTRA_CA_CERTS'],
  optionalKeys: [],
  keyCommandIn(table) {
    const field = (key: string): unknown => valueAt(table, [GATEWAY, key]);
    return { command: [field('command'), field('args')].flat().map(String), baseUrl: field('url') };
  },
  async overridesOf({ file }, _, directory) {
    const ofProject = ancestorsOf(directory()).flatMap((one) => [one, join(one, '.opencode')]);
    const sources = [...new Set([dirname(file), ...ofProject])].flatMap((one) => [
      join(one, 'opencode.json'),
      join(one, 'opencode.jsonc'),
    ]);
    const findings = sources.map(async (source) => {
      const entry = REMOVES_PLUGIN.exec(
        await readFile(source)
          .then(decodeText)
          .catch(() => ''),
      )?.[1];
      const text = `${entry} in ${source} turns off the plugin that connects OpenCode to Halos.`;
      return entry === undefined ? [] : [problem(text, 'Remove it.')];
    });
    return (await Promise.all(findings)).flat();
  },
};
