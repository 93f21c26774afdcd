import { homedir } from 'node:os';
import type { Environment } from '#coding-agents/parts/files.js';

/**
 * Returns the home directory that coding agents use. On Windows they ignore `HOME`, which can name
 * a network drive.
 */
export function homeOf(environment: Environment): string {
  return environment[process.platform === 'win32' ? 'USERPROFILE' : 'HOME'] || homedir();
}
