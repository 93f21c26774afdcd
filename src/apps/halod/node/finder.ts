/**
 * Finds a supported Node for a `halod` that runs on another one. This file must run on Node 12, and
 * in the ES module of the package, which has no `require`. So the caller passes Node's modules.
 */
import { MANAGED_HOME } from '#coding-agents/parts/setup.js';
import { attempt } from '../attempt.js';
import { NODE_LINK } from '../file-names.js';
import { MANAGED_SEARCH } from '../setup/managed-launcher.js';
import { nodeSearch, PROBE, VERSION_NAME } from './search.js';

/**
 * The longest search. A Node starts in a twentieth of a second, so only one that hangs reaches it.
 * The hook must then block before its client gives up on it.
 */
const SEARCH_MS_MAX = 20_000;

export interface SystemModules {
  readonly fs: Pick<typeof import('node:fs'), 'readdirSync' | 'realpathSync' | 'statSync'>;
  readonly spawnSync: typeof import('node:child_process').spawnSync;
}

/** How `halod` was started. */
export interface Start {
  readonly node: string;
  readonly program: string;
  readonly statePath: string | undefined;
  /** Whether the launcher in the state directory has started it. */
  readonly isLaunched: boolean;
  readonly platform: NodeJS.Platform;
  readonly environment: NodeJS.ProcessEnv;
}

/**
 * Whether an administrator controls this `halod`, so that no Node of the user's may run it. That
 * holds for a managed machine's program, and for another account's program that is run directly.
 */
export function isManaged(
  { program, isLaunched, platform }: Start,
  { fs }: SystemModules,
): boolean {
  if (platform === 'win32') return false;
  const home = attempt(() => fs.realpathSync(MANAGED_HOME));
  if (home !== undefined && fs.realpathSync(program).startsWith(`${home}/`)) return true;
  return !isLaunched && fs.statSync(program).uid !== process.geteuid?.();
}

/** Returns the real path of a supported Node, or undefined if the machine has none to trust. */
export function findNode(start: Start, modules: SystemModules): string | undefined {
  const deadlineMs = SEARCH_MS_MAX + process.uptime() * 1000;
  const outputOf = (file: string, ...args: string[]): string | undefined => {
    const { status, stdout } = modules.spawnSync(file, args, {
      env: { ...start.environment, NODE_OPTIONS: '' },
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
      timeout: Math.max(1, Math.round(deadlineMs - process.uptime() * 1000)),
      killSignal: 'SIGKILL',
      windowsHide: true,
    });
    return (status === 0 && stdout.trim()) || undefined;
  };
  if (start.platform === 'win32') {
    for (const candidate of windowsCandidates(start, modules)) {
      const found = outputOf(candidate, '-p', PROBE);
      if (found !== undefined) return found;
    }
    return undefined;
  }
  if (isManaged(start, modules)) return outputOf('/bin/sh', '-c', `${MANAGED_SEARCH}find_node`);
  const linked = start.statePath === undefined ? '' : `${start.statePath}/bin/${NODE_LINK}`;
  return outputOf('/bin/sh', '-c', `${nodeSearch(start.node, '')}find_node "$1"`, 'sh', linked);
}

/**
 * Lists the other versions of this Node, those of nvm, and the installer's. On Windows, the
 * settings name Node by its path, so the `PATH` has never had a say.
 */
function windowsCandidates({ node, environment }: Start, modules: SystemModules): string[] {
  const { NVM_HOME: nvm, ProgramFiles: programs } = environment;
  return [
    ...otherVersions(node, modules),
    ...(nvm ? otherVersions(`${nvm}/v0/node.exe`, modules) : []),
    ...(programs ? [`${programs}/nodejs/node.exe`] : []),
  ];
}

/** Lists the paths that differ from `node` only in their version numbers. */
function otherVersions(node: string, { fs }: SystemModules): string[] {
  const [root = '', ...parts] = node.split(/[\\/]/);
  const namesFor = (part: string, folder: string): string[] =>
    VERSION_NAME.test(part)
      ? (attempt(() => fs.readdirSync(`${folder}/`)) ?? []).filter((one) => VERSION_NAME.test(one))
      : [part];
  return parts.reduce(
    (folders, part) =>
      folders.flatMap((folder) => namesFor(part, folder).map((name) => `${folder}/${name}`)),
    [root],
  );
}
