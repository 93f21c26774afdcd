/**
 * Detects that Claude Code is signed in to a gateway through its own login, which bypasses Halos.
 * That sign-in outranks `apiKeyHelper` and `ANTHROPIC_BASE_URL`, and the settings that such a
 * gateway serves replace the machine's managed settings.
 */
import { dirname, join } from 'node:path';
import { isRecord, parseObject } from '#runtime/json.js';
import type { GatewaySignIn } from '../parts/diagnosis.js';
import { tableOrEmpty } from '../settings/read-settings.js';
import { managedFiles } from './managed-settings.js';

export const gatewaySignIn: GatewaySignIn = {
  statusArguments: ['auth', 'status'],
  isInStatus: (output) => parseObject(output)?.['apiProvider'] === 'gateway',
  async isInFile(userFile) {
    const credentials = await tableOrEmpty(join(dirname(userFile), '.credentials.json'));
    return isRecord(credentials['enterpriseGateway']);
  },
  async requiredBy(userFile, machine) {
    for (const file of [...managedFiles(machine).toReversed(), userFile]) {
      const method = (await tableOrEmpty(file))['forceLoginMethod'];
      if (method !== undefined) return method === 'gateway' ? file : undefined;
    }
    return undefined;
  },
};
