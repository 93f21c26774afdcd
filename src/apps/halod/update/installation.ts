/** How this copy of `halod` was installed, which determines how it is updated. */
import { existsSync, realpathSync } from 'node:fs';
import { delimiter, dirname, join, sep } from 'node:path';
import type { Environment } from '#coding-agents/parts/files.js';
import { MANAGED_HOME } from '#coding-agents/parts/setup.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { windowsWord } from '#command-line/program/windows-word.js';
import type { Host } from '../host.js';

/** The end of its path in the npm package and in a checkout. */
const IN_PACKAGE = ['', 'dist', 'src', 'cli', 'halod.js'].join(sep);

export function programFileOf(host: Host): string {
  return host.program()[1] ?? '';
}

/** How to update a copy that `halod update` must leave alone. Undefined for any other. */
export function otherWayToUpdate(host: Host): string | undefined {
  const file = programFileOf(host);
  if (dirname(file) === host.systemRoot + MANAGED_HOME) {
    return 'Your administrator manages it: ask them to update it.';
  }
  return file.endsWith(IN_PACKAGE) ? 'It is part of the Halos package: upgrade that.' : undefined;
}

/** Names a command that exists, also if `halod` is not on the `PATH`. */
export function updateAdvice(environment: Environment, host: Host): string {
  return otherWayToUpdate(host) ?? `Run \`${programCommand(environment, host)} update\`.`;
}

/** What a user types to run this `halod`. */
export function programCommand(environment: Environment, host: Host): string {
  const file = programFileOf(host);
  if (host.platform === 'win32') return `node ${windowsWord(file)}`;
  const found = (environment['PATH'] ?? '')
    .split(delimiter)
    .map((directory) => join(directory, 'halod'))
    .find(existsSync);
  if (found !== undefined && realpathSync(found) === file) return 'halod';
  // The launcher's own copy is not executable.
  const launcher = join(dirname(file), 'halod');
  if (file.endsWith('.cjs') && existsSync(launcher)) return shellWord(launcher);
  return `${/\.c?js$/.test(file) ? 'node ' : ''}${shellWord(file)}`;
}
