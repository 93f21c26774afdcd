/** Tells whether Codex's sandbox is on and can start. It is on by default, except on Windows. */
import { readFileSync } from 'node:fs';
import { ALLOW_NAMESPACES, EMPTY_COMMAND } from '../bubblewrap.js';
import type { Sandbox } from '../parts/diagnosis.js';
import { tableOrEmpty } from '../settings/read-settings.js';
import { valueAt } from '../settings/table.js';
import { managedFiles } from './files.js';
import { sandboxModeOf } from './transcript.js';

const UNCONFINED = 'danger-full-access';
const CONFINED = ['read-only', 'workspace-write'];
/** The name of the first process inside the sandbox. */
const LINUX_SANDBOX = 'codex-linux-sandbox';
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
  async whyOffIn({ directory, transcript }) {
    const mode = transcript === undefined ? undefined : sandboxModeOf(transcript);
    if (mode === undefined) return 'unknown';
    if (CONFINED.includes(mode)) return undefined;
    return {
      cause: `the last session in ${directory} ran with ${mode}`,
      fix: 'Send a prompt there without the option, permission or project setting that selects it.',
    };
  },
  isInside(environment, { systemRoot }) {
    // The variable is set only on macOS.
    if (environment['CODEX_SANDBOX']) return true;
    try {
      return readFileSync(`${systemRoot}/proc/1/cmdline`, 'utf8').startsWith(LINUX_SANDBOX);
    } catch {
      return false;
    }
  },
  writableKey: 'sandbox_workspace_write.writable_roots',
  async faultOf({ platform }, run) {
    if (platform === 'win32') return 'unknown';
    const { failure } = await run(['codex', 'sandbox', '--', ...EMPTY_COMMAND]);
    if (failure === undefined) return undefined;
    // Any other message comes from a Codex that is missing, or too old for this command.
    if (!FAILURE.test(failure)) return 'unknown';
    return { cause: failure.replace(/\.$/, ''), fix: ALLOW_NAMESPACES };
  },
};
