/** Checks that Claude Code's sandbox can start. If it cannot, commands run unconfined. */
import { type Finding, problem } from '../finding.js';
import type { Run } from '../parts/diagnosis.js';
import type { Machine } from '../parts/files.js';
import type { Settings } from '../profiles/entries.js';
import { valueAt } from '../settings/table.js';

const NOTHING = ['/bin/sh', '-c', ':'];
/** An installed bubblewrap still fails where the kernel or a container denies it namespaces. */
const LINUX_TRIALS = [
  ['bwrap', '--ro-bind', '/', '/', '--unshare-net', '--unshare-pid', ...NOTHING],
  ['socat', '-V'],
];

export async function sandboxFindings(
  profile: Settings,
  { platform }: Machine,
  run: Run,
): Promise<Finding[]> {
  // macOS has its sandbox built in.
  if (valueAt(profile, ['sandbox', 'enabled']) !== true || platform === 'darwin') return [];
  const failing = (cause: string, fix: string): Finding[] => [
    problem(`Your profile requires the sandbox, which cannot start: ${cause}.`, fix),
  ];
  if (platform === 'win32') return failing('Windows has none', 'Run Claude Code in WSL 2.');
  for (const command of LINUX_TRIALS) {
    const { failure, isMissing } = await run(command);
    if (isMissing) return failing(`${command[0]} is missing`, 'Install bubblewrap and socat.');
    if (failure !== undefined) {
      return failing(failure.replace(/\.$/, ''), 'Allow bubblewrap to create user namespaces.');
    }
  }
  return [];
}
