/** Where Codex keeps its settings. */
import { join } from 'node:path';
import { type Machine, movedDirectory, type SettingsFiles } from '../parts/files.js';
export const FILES: SettingsFiles = {
  directoryVariable: 'CODEX_HOME',
  userFiles(home, environment) {
    const file = join(movedDirectory(FILES, environment) ?? join(home, '.codex'), 'config.toml');
    return { file, mcpFile: file };
  },
  projectMcpFile: '.codex/config.toml',
  mcpKey: 'mcp_servers',
  mcpHelperKey: 'http_headers_helper',
};

/** Returns the machine-wide files. The first holds defaults, which the user's file can replace. */
export function managedFiles({ systemRoot }: Machine): string[] {
  const names = ['config.toml', 'managed_config.toml', 'requirements.toml'];
  return names.map((one) => join(`${systemRoot}/etc/codex`, one));
}
