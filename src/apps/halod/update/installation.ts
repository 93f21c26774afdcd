/** How this copy of `halod` was installed, which determines how it is updated. */
import { existsSync, realpathSync } from 'node:fs';
import { basename, delimiter, dirname, join, sep } from 'node:path';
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
  const found = halodOnPath(environment);
  if (found !== undefined && realpathSync(found) === file) return 'halod';
  // The launcher's own copy is not executable.
  const launcher = join(dirname(file), 'halod');
  if (file.endsWith('.cjs') && existsSync(launcher)) return shellWord(launcher);
  return `${/\.c?js$/.test(file) ? 'node ' : ''}${shellWord(file)}`;
}

/** The `PATH`'s `halod`, which can be a script that starts this one, as in a checkout. */
function halodOnPath(environment: Environment): string | undefined {
  return (environment['PATH'] ?? '')
    .split(delimiter)
    .map((directory) => join(directory, 'halod'))
    .find(existsSync);
}

/** `halod` if the user's shell finds that command, and otherwise `programCommand`. */
export function shortCommand(environment: Environment, host: Host): string {
  return halodOnPath(environment) === undefined ? programCommand(environment, host) : 'halod';
}

/**
 * How to put a downloaded `halod` on the `PATH`. Undefined if the shell finds one, or if this
 * program has another name, as in the package and on Windows.
 */
export function pathAdvice(environment: Environment, host: Host): string | undefined {
  const file = programFileOf(host);
  if (basename(file) !== 'halod' || halodOnPath(environment) !== undefined) return undefined;
  const directory = dirname(file);
  return (
    `${directory} is not on your PATH. To run \`halod\` by its name, add this line to your ` +
    `shell’s profile, and open a new terminal:\n  export PATH=${shellWord(directory)}:"$PATH"`
  );
}
