import { homedir } from 'node:os';
import type { Environment } from '#coding-agents/parts/files.js';

/** On Windows, clients ignore `HOME`, which can name a network drive. */
export function homeOf(environment: Environment): string {
  return environment[process.platform === 'win32' ? 'USERPROFILE' : 'HOME'] || homedir();
}
