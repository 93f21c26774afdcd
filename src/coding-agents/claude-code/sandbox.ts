/** Claude Code's sandbox. If it cannot start, commands run unconfined. */
import { bubblewrapFault } from '../bubblewrap.js';
import type { Sandbox } from '../parts/diagnosis.js';
import { tableOrEmpty } from '../settings/read-settings.js';
import { valueAt } from '../settings/table.js';
import { delivery } from './delivery.js';
import { delegatesToHalod } from './managed-settings.js';

const ENABLED = ['sandbox', 'enabled'];

export const sandbox: Sandbox = {
  isRequiredBy: (profile) => valueAt(profile, ENABLED) === true,
  async isEnabled(userFile, machine, profile) {
    const managed = await delivery.machineSettings(machine);
    if (delegatesToHalod(managed) && sandbox.isRequiredBy(profile)) return true;
    return (valueAt(managed, ENABLED) ?? valueAt(await tableOrEmpty(userFile), ENABLED)) === true;
  },
  async faultOf({ platform }, run) {
    if (platform === 'win32')
      return { cause: 'Windows has none', fix: 'Run Claude Code in WSL 2.' };
    // macOS has its sandbox built in.
    return platform === 'darwin' ? undefined : bubblewrapFault(run, ['socat', '-V']);
  },
};
