/**
 * Checks that bubblewrap, with which coding agents sandbox commands on Linux, works on this
 * machine. Each agent's `sandbox.ts` uses it to explain why a sandbox cannot start.
 */
import type { Run, SandboxFault } from './parts/diagnosis.js';

export const ALLOW_NAMESPACES = 'Allow bubblewrap to create user namespaces.';
export const EMPTY_COMMAND = ['/bin/sh', '-c', ':'];
/**
 * An empty command in bubblewrap. An installed bubblewrap still fails where the kernel or a
 * container denies it namespaces.
 */
const TRIAL = ['bwrap', '--ro-bind', '/', '/', '--unshare-net', '--unshare-pid', ...EMPTY_COMMAND];

/**
 * Returns why the sandbox cannot start, or undefined if it can. `networkTrial` runs the program
 * that connects the agent's sandbox to the network.
 */
export async function bubblewrapFault(
  run: Run,
  networkTrial: readonly string[],
): Promise<SandboxFault | undefined> {
  for (const command of [TRIAL, networkTrial]) {
    const { failure, isMissing } = await run(command);
    if (isMissing)
      return {
        cause: `${command[0]} is missing`,
        fix: `Install bubblewrap and ${networkTrial[0]}.`,
      };
    if (failure !== undefined) return { cause: failure.replace(/\.$/, ''), fix: ALLOW_NAMESPACES };
  }
  return undefined;
}
