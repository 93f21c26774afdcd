import { spawn } from 'node:child_process';
import { systemHost } from './host.js';

/**
 * The new process has its own session and none of the caller's pipes. A client would otherwise wait
 * for it, or kill it together with the hook.
 */
export function startDetached(args: readonly string[]): void {
  const [node = '', ...program] = systemHost.program();
  const options = { detached: true, stdio: 'ignore', windowsHide: true } as const;
  spawn(node, [...program, ...args], options)
    .on('error', () => undefined)
    .unref();
}
