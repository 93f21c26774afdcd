/** Codex's sandbox, which is on by default, except on Windows. */
import { ALLOW_NAMESPACES, EMPTY_COMMAND } from '../bubblewrap.js';
import type { Sandbox } from '../parts/diagnosis.js';
import { tableOrEmpty } from '../settings/read-settings.js';
import { valueAt } from '../settings/table.js';
import { managedFiles } from './files.js';

const UNCONFINED = 'danger-full-access';
const FAILURE = /bwrap|bubblewrap|namespace|landlock/i;

export const sandbox: Sandbox = {
  isRequiredBy: ({ sandbox_mode: mode = UNCONFINED }) => mode !== UNCONFINED,
  async isEnabled(userFile, machine) {
    const files = [userFile, ...managedFiles(machine)];
    const [own, defaults, managed, required] = await Promise.all(files.map(tableOrEmpty));
    const settings = { ...defaults, ...own, ...managed };
    if (machine.platform === 'win32' && !valueAt(settings, ['windows', 'sandbox'])) return false;
    const allowed = required?.['allowed_sandbox_modes'];
    if (Array.isArray(allowed) && !allowed.includes(UNCONFINED)) return true;
    const mode = settings['default_permissions'] ?? settings['sandbox_mode'];
    return mode !== UNCONFINED && mode !== `:${UNCONFINED}`;
  },
  async faultOf({ platform }, run) {
    if (platform === 'win32') return 'unknown';
    const { failure } = await run(['codex', 'sandbox', '--', ...EMPTY_COMMAND]);
    if (failure === undefined) return undefined;
    // A Codex that is missing, or too old for this command, fails in other words.
    if (!FAILURE.test(failure)) return 'unknown';
    return { cause: failure.replace(/\.$/, ''), fix: ALLOW_NAMESPACES };
  },
};
