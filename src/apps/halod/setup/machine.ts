/** What a client already has on this machine: its program and its settings files. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { CodingAgent } from '#coding-agents/names.js';
import { type Environment, settingsDirectory, type UserFiles } from '#coding-agents/parts/files.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { homeOf } from '../home.js';

/**
 * Whether the client has a program or settings here. An editor's extension or a desktop app puts
 * nothing on the `PATH`, but has settings.
 */
export function isInstalled(name: CodingAgent, environment: Environment): boolean {
  const home = homeOf(environment);
  const { file, mcpFile } = filesOf(name, environment);
  const directories = [...(environment['PATH'] ?? '').split(delimiter), join(home, '.local/bin')];
  const programs = directories
    .filter((directory) => directory !== '')
    .flatMap((one) => ['', '.exe', '.cmd'].map((end) => join(one, PRODUCTS[name].program + end)));
  return [settingsDirectory(SETUP_PARTS[name].files, file), mcpFile, ...programs].some((path) =>
    existsSync(path),
  );
}

/** The current user's settings files. */
export function filesOf(name: CodingAgent, environment: Environment): UserFiles {
  return SETUP_PARTS[name].files.userFiles(homeOf(environment), environment);
}
