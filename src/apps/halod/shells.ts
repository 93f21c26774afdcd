/** The shells in which clients run the commands of their settings. */
import { existsSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join } from 'node:path';
import type { Environment } from '#coding-agents/parts/files.js';
import type { Host } from './host.js';
import { type CommandResult, runCommand } from './run-command.js';

export interface Shell {
  readonly name: string;
  run(line: string): Promise<CommandResult>;
}

const POWERSHELL_OPTIONS = ['-NoProfile', '-NonInteractive', '-Command'];

export function systemShell(environment: Environment, { platform }: Host): Shell {
  const name = platform === 'win32' ? 'cmd' : '/bin/sh';
  return { name, run: (line) => runCommand(line, environment) };
}

/**
 * Lists the shells that may run a hook. On Windows, a client chooses among those that are
 * installed, and `cmd` is the last resort.
 */
export function hookShells(environment: Environment, host: Host): Shell[] {
  if (host.platform !== 'win32') return [systemShell(environment, host)];
  const directories = (environment['PATH'] ?? '').split(delimiter).filter(isAbsolute);
  const onPath = (name: string): string[] =>
    directories.map((directory) => join(directory, name)).filter(existsSync);
  const shell = (name: string, paths: string[], options: string[]): Shell[] => {
    const program = paths.find(existsSync);
    if (program === undefined) return [];
    return [{ name, run: (line) => runCommand([program, ...options, line], environment) }];
  };
  // The `bash.exe` on the `PATH` is usually WSL's.
  const gitBash = onPath('git.exe').map((git) => join(dirname(git), '..', 'bin', 'bash.exe'));
  const installed = [
    ...shell('PowerShell 7', onPath('pwsh.exe'), POWERSHELL_OPTIONS),
    ...shell('Windows PowerShell', onPath('powershell.exe'), POWERSHELL_OPTIONS),
    ...shell('Git Bash', gitBash, ['-c']),
  ];
  return installed.length > 0 ? installed : [systemShell(environment, host)];
}

/** Whether the shell runs a command. One can be missing, be a stub, or be blocked by a policy. */
export async function isUsable(shell: Shell): Promise<boolean> {
  return (await shell.run('echo usable')).out.includes('usable');
}
