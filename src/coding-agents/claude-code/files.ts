/** Where Claude Code keeps its settings. */

import { join } from 'node:path';
import { movedDirectory, type SettingsFiles } from '../parts/files.js';
import { projectDirectories } from '../settings/ancestors.js';
export const FILES: SettingsFiles = {
  directoryVariable: 'CLAUDE_CONFIG_DIR',
  userFiles(home, environment) {
    const directory = movedDirectory(FILES, environment);
    const file = join(directory ?? join(home, '.claude'), 'settings.json');
    return { file, mcpFile: join(directory ?? home, '.claude.json') };
  },
  projectMcpFile: '.mcp.json',
  mcpKey: 'mcpServers',
  mcpHelperKey: 'headersHelper',
};

/**
 * Returns a project's settings files. At the repository's root, Claude Code reads only the local
 * one.
 */
export function projectFiles(directory: string): string[] {
  const local = projectDirectories(directory).map((one) =>
    join(one, '.claude', 'settings.local.json'),
  );
  return [join(directory, '.claude', 'settings.json'), ...local];
}
