/** Where Copilot CLI keeps its settings. */
import { dirname, join } from 'node:path';
import { type Machine, movedDirectory, type SettingsFiles } from '../parts/files.js';

export const POLICY_FILE = '/etc/github-copilot/policy.d/50-halos.json';

/**
 * The hooks get a file of their own, because `settings.json` can have comments, and one invalid
 * hook there turns off all of them.
 */
export const FILES: SettingsFiles = {
  directoryVariable: 'COPILOT_HOME',
  userFiles(home, environment) {
    const directory = movedDirectory(FILES, environment) ?? join(home, '.copilot');
    const file = join(directory, 'hooks', 'halos.json');
    return { file, mcpFile: join(directory, 'mcp-config.json'), script: scriptOf(file) };
  },
  directoryOf,
  projectMcpFile: '.mcp.json',
  mcpKey: 'mcpServers',
};

export function directoryOf(file: string): string {
  return dirname(dirname(file));
}

/**
 * Returns the path of the script that sets the provider's variables. Copilot CLI takes a command
 * for its API key only from the environment.
 */
export function scriptOf(file: string): string {
  return join(directoryOf(file), process.platform === 'win32' ? 'halos.ps1' : 'halos.sh');
}

export function managedFiles({ platform, systemRoot }: Machine): string[] {
  const onWindows = 'C:\\ProgramData\\GitHub\\Copilot\\policy.d\\50-halos.json';
  return [systemRoot + (platform === 'win32' ? onWindows : POLICY_FILE)];
}
