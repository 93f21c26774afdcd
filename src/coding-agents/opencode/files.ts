/** Where OpenCode keeps its settings. */
import { dirname, join } from 'node:path';
import { type Machine, movedDirectory, type SettingsFiles } from '../parts/files.js';

const MANAGED_DIRECTORIES: Partial<Record<NodeJS.Platform, string>> = {
  darwin: '/Library/Application Support/opencode',
  win32: 'C:\\ProgramData\\opencode',
};

/**
 * The main file is `halos.json`, which only the plugin reads. Setup does not change OpenCode's own
 * settings, which can have comments.
 */
export const FILES: SettingsFiles = {
  directoryVariable: 'XDG_CONFIG_HOME',
  isVariableParent: true,
  userFiles(home, environment) {
    const directory = join(movedDirectory(FILES, environment) ?? join(home, '.config'), 'opencode');
    const file = join(directory, 'halos.json');
    return { file, mcpFile: join(directory, 'opencode.json'), script: pluginOf(file) };
  },
  projectDirectory: '.opencode',
  projectMcpFile: 'opencode.json',
  mcpKey: 'mcp',
};

export function pluginOf(file: string): string {
  return join(dirname(file), 'plugins', 'halos.js');
}

export function managedDirectory(platform: NodeJS.Platform): string {
  return MANAGED_DIRECTORIES[platform] ?? '/etc/opencode';
}

export function managedFiles({ platform, systemRoot }: Machine): string[] {
  return [join(systemRoot + managedDirectory(platform), 'halos.json')];
}
