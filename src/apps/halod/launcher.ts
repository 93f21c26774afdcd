/**
 * Installs the launcher: the shell script that coding agents and services run to start `halod`.
 * Their settings cannot name Node itself, whose path changes with every upgrade. The script uses
 * two links next to it, to Node and to `halod`, and recovers if either target is gone.
 */

import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import { delimiter, isAbsolute, join, resolve } from 'node:path';
import type { Console } from '#command-line/program/console.js';
import { shellWord } from '#command-line/program/shell-word.js';
import { replaceByDraft } from '#runtime/files/draft.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { SUPPORTED_NODE } from '#runtime/node-version.js';
import { uuidV7 } from '#runtime/random.js';
import { attempt } from './attempt.js';
import { NODE_LINK, PROGRAM_COPY, PROGRAM_LINK } from './file-names.js';
import type { Host } from './host.js';
import { findNode, isManaged, type Start } from './node/finder.js';
import { KEEP_OWN_NODE_OPTIONS } from './node/node-options.js';
import { nodeSearch, SYSTEM_NODES } from './node/search.js';
import type { StateDirectory } from './state.js';

/**
 * Makes Node load the program as CommonJS. By its real path in the package, it would be an ES
 * module, which starts more slowly.
 */
const AS_COMMONJS = '--preserve-symlinks-main';
const PACKAGE = '{ "type": "commonjs" }\n';
/** The launcher's line that names a package manager's link to its Node. */
const LINK_LINE = /^link=(.*)$/m;

export function launcherPath(state: StateDirectory): string {
  return join(state.path, 'bin', 'halod');
}

/** The command that runs `halod`. Windows has no `sh`, so there it names Node itself. */
export function launcherCommand(state: StateDirectory, host: Host): readonly string[] {
  return host.platform === 'win32' ? host.program() : [launcherPath(state)];
}

/** Writes the launcher, its links and a copy of `halod`. Returns `launcherCommand`. */
export async function installLauncher(
  state: StateDirectory,
  environment: Console['environment'],
  host: Host,
): Promise<readonly string[]> {
  if (host.platform === 'win32') return host.program();
  const [node = '', program = ''] = host.program();
  const bin = join(state.path, 'bin');
  await mkdir(bin, { recursive: true, mode: 0o700 });
  const replace = replacerIn(bin, host);
  const bundle = await readFile(program);
  replace(PROGRAM_COPY, (path) => writeFileSync(path, bundle, { mode: 0o600, flush: true }));
  // Otherwise Node would consult a `package.json` in the home directory, and fail if it is invalid.
  replace('package.json', (path) => writeFileSync(path, PACKAGE, { mode: 0o600, flush: true }));
  replace(PROGRAM_LINK, (path) => symlinkSync(program, path));
  const onPath = (environment['PATH'] ?? '').split(delimiter).map((one) => join(one, 'node'));
  writeLauncher(bin, node, script(bin, node, onPath, host), host);
  return [launcherPath(state)];
}

/**
 * Rewrites the launcher of this program if another version wrote it, or if its Node is too old. An
 * update leaves it in that state, because the previous program performs the update. Never throws:
 * the launcher still works, and the next run tries again.
 */
export function renewLauncher(start: Start, host: Host): void {
  const { statePath, isLaunched } = start;
  if (statePath === undefined || start.platform === 'win32') return;
  attempt(() => {
    const bin = resolve(statePath, 'bin');
    const text = readFileSync(join(bin, 'halod'), 'utf8');
    const modules = { fs: { readdirSync, realpathSync, statSync }, spawnSync };
    const linked = readlinkSync(join(bin, NODE_LINK));
    // The launcher is the user's, so its own rules apply, whichever account owns the program.
    const asLaunched = { ...start, node: linked, isLaunched: true };
    if (!isLaunched) {
      const isOwn = realpathSync(join(bin, PROGRAM_LINK)) === realpathSync(start.program);
      if (!isOwn || isManaged(asLaunched, modules)) return;
    }
    // A project can choose the Node of a command that is typed, so only the search can adopt it.
    const node = isLaunched || linked === start.node ? start.node : findNode(asLaunched, modules);
    if (node === undefined) return;
    // The `PATH` is left out for the same reason.
    const earlierLink = LINK_LINE.exec(text)?.[1]?.replace(/'([^']*)'|\\(')/g, '$1$2') ?? '';
    const links = [earlierLink, ...SYSTEM_NODES.map((path) => host.systemRoot + path)];
    const renewed = script(bin, node, links, host);
    if (renewed !== text || node !== linked) writeLauncher(bin, node, renewed, host);
  });
}

function writeLauncher(bin: string, node: string, text: string, host: Host): void {
  const replace = replacerIn(bin, host);
  replace(NODE_LINK, (path) => symlinkSync(node, path));
  replace('halod', (path) => {
    writeFileSync(path, text, { flush: true });
    chmodSync(path, 0o700);
  });
}

/** Returns a function that replaces a file atomically, because hooks and setups may be running. */
function replacerIn(bin: string, host: Host) {
  return (name: string, create: (path: string) => void): void => {
    const path = join(bin, name);
    const draftPath = `${path}.${uuidV7(host.random, host.clock.wallMs())}.tmp`;
    replaceByDraft({ fileSystem: systemFileSystem, path, draftPath }, () => create(draftPath));
  };
}

/** The path from which `halod` has disappeared, if the launcher runs its copy instead. */
export function missingProgram(state: StateDirectory): string | undefined {
  const link = join(state.path, 'bin', PROGRAM_LINK);
  try {
    return existsSync(link) ? undefined : readlinkSync(link);
  } catch {
    return undefined;
  }
}

/**
 * Returns the launcher's text. The launcher follows the first of `links` that leads to this Node,
 * such as a package manager's link.
 */
function script(bin: string, node: string, links: readonly string[], host: Host): string {
  const link = links.find(
    (path) => isAbsolute(path) && existsSync(path) && realpathSync(path) === node,
  );
  return `#!/bin/sh
# Written by halod. Runs it, even after Node or halod itself was upgraded or moved.
bin=${shellWord(bin)}
link=${shellWord(link ?? node)}
node=$bin/${NODE_LINK}
program=$bin/${PROGRAM_LINK}
[ -f "$program" ] || program=$bin/${PROGRAM_COPY}

${KEEP_OWN_NODE_OPTIONS}
# Once a package manager moves its link, the previous version may have lost its libraries.
if [ -x "$node" ] && { [ "$link" -ef "$node" ] || [ ! -e "$link" ]; }; then
  exec "$node" ${AS_COMMONJS} "$program" "$@"
fi

${nodeSearch(node, host.systemRoot)}
if found=$(find_node "$link" "$node"); then
  { ln -s "$found" "$node.$$" && mv -f "$node.$$" "$node"; } 2>/dev/null
  exec "$found" ${AS_COMMONJS} "$program" "$@"
fi

echo 'Halos cannot find ${SUPPORTED_NODE}. Install it, then run: halod status' >&2
exit 2
`;
}
