/**
 * Tells whether Claude Code's sandbox is on and can start. If it cannot, commands run unconfined.
 * The setting can come from the machine's managed settings, the user's `profile` (the settings that
 * Halos distributes), a project, or the user's own file.
 */
import { bubblewrapFault } from '../bubblewrap.js';
import type { Sandbox } from '../parts/diagnosis.js';
import { tableOrEmpty } from '../settings/read-settings.js';
import { valueAt } from '../settings/table.js';
import { delivery } from './delivery.js';
import { projectFiles } from './files.js';
import { delegatesToHalod } from './managed-settings.js';

const ENABLED = ['sandbox', 'enabled'];
/**
 * Paths in a project that the sandbox protects. On Linux, it mounts a device at each one that does
 * not exist.
 */
const PLACEHOLDERS = [
  '.bash_profile',
  '.bashrc',
  '.claude/agents/',
  '.claude/commands/',
  '.claude/hooks/',
  '.claude/launch.json',
  '.claude/loop.md',
  '.claude/output-styles/',
  '.claude/routines/',
  '.claude/scheduled_tasks.json',
  '.claude/settings.json',
  '.claude/settings.local.json',
  '.claude/skills/',
  '.claude/workflows/',
  '.gitconfig',
  '.gitmodules',
  '.idea/',
  '.mcp.json',
  '.profile',
  '.ripgreprc',
  '.vscode/',
  '.zprofile',
  '.zshrc',
];

export const sandbox: Sandbox = {
  isRequiredBy: (profile) => valueAt(profile, ENABLED) === true,
  async isEnabled(userFile, machine, profile) {
    const managed = await delivery.machineSettings(machine);
    if (delegatesToHalod(managed) && sandbox.isRequiredBy(profile)) return true;
    return (valueAt(managed, ENABLED) ?? valueAt(await tableOrEmpty(userFile), ENABLED)) === true;
  },
  async whyOffIn({ directory, profile }, machine) {
    const files = projectFiles(directory);
    const values = (await Promise.all(files.map(tableOrEmpty))).map((one) => valueAt(one, ENABLED));
    const at = values.findLastIndex((value) => typeof value === 'boolean');
    if (values[at] !== false) return undefined;
    // Managed settings take precedence over a project's.
    const managed = await delivery.machineSettings(machine);
    if (valueAt(managed, ENABLED) === true) return undefined;
    if (delegatesToHalod(managed) && sandbox.isRequiredBy(profile)) return undefined;
    return { cause: `${files[at]} turns it off`, fix: 'Remove sandbox.enabled from that file.' };
  },
  projectOf: (environment) => environment['CLAUDE_PROJECT_DIR'],
  isInside: (environment) => environment['SANDBOX_RUNTIME'] === '1',
  writableKey: 'sandbox.filesystem.allowWrite',
  placeholdersOf: (settings, { platform }) =>
    platform === 'linux' && sandbox.isRequiredBy(settings) ? PLACEHOLDERS : [],
  async faultOf({ platform }, run) {
    if (platform === 'win32')
      return { cause: 'Windows has none', fix: 'Run Claude Code in WSL 2.' };
    // macOS has its sandbox built in.
    return platform === 'darwin' ? undefined : bubblewrapFault(run, ['socat', '-V']);
  },
};
