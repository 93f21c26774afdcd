/**
 * Finds the command that `ssh` runs on another machine. That command is analyzed like a local one,
 * but nothing is known about the files there, and its actions are marked `remote`.
 */
import { ActionList, type LocalAction } from '../hooks/actions.js';
import type { Text, Workspace } from '../hooks/files.js';
import { assumedRepositories } from '../hooks/git.js';
import { UNKNOWN_PROGRAM } from './programs.js';
import type { Argument } from './words.js';

/** Options whose last letter takes the next argument, as in `-p 22` or `-Ai key`. */
const VALUED = /^-[46AaCfGgKkMNnqsTtVvXxYy]*[BbcDEeFIiJLlmOoPpQRSWw]$/;
const LOOPBACK = /^(?:localhost|127\.0\.0\.1|::1)$/;
const SHELL_ON_INPUT = /^(?:sudo (?:-\S+ (?:\w+ )?)*)?(?:\S*\/)?(?:ba|z|da)?sh(?: -[abd-z]+)*$/;
/** Stands for the home directory of the remote user. */
const HOME = '/~';

export const REMOTE_WORKSPACE: Workspace = {
  home: HOME,
  directory: HOME,
  projects: [],
  repositories: assumedRepositories(true, ''),
  realPath: (path) => path,
  exists: () => false,
};

export interface RemoteCall<Word extends Text = Argument> {
  readonly host: string;
  /** The argument that names the host. */
  readonly address: Word;
  /** The arguments that can name files of this device. */
  readonly local: readonly Word[];
  /** The remote shell joins these with spaces. */
  readonly command: readonly Word[];
  /** Whether standard input is a script for a remote shell. */
  readonly runsInput: boolean;
}

export function remoteCallOf<Word extends Text>(
  program: string,
  args: readonly Word[],
): RemoteCall<Word> | undefined {
  if (program !== 'ssh') return undefined;
  const hostAt = afterOptions(args, 0);
  const address = args[hostAt];
  if (address === undefined) return undefined;
  const host = address.value.replace(/^ssh:\/\//, '').replace(/^.*@/s, '');
  // Options can also follow the host.
  const commandAt = afterOptions(args, hostAt + 1);
  const command = args.slice(commandAt);
  const [source = ''] = command
    .map(({ value }) => value)
    .join(' ')
    .split(' -- ');
  return {
    host,
    address,
    local: LOOPBACK.test(host) ? args : args.slice(0, commandAt),
    command,
    runsInput: source === '' || SHELL_ON_INPUT.test(source),
  };
}

function afterOptions(args: readonly Text[], from: number): number {
  let at = from;
  while (args[at]?.value.startsWith('-')) at += VALUED.test(args[at]?.value ?? '') ? 2 : 1;
  return at;
}

/** Adds to a call's actions, with files as `ssh://HOST/PATH`, so that none seems local. */
export class RemoteActions extends ActionList {
  constructor(
    private readonly host: string,
    private readonly call: ActionList,
  ) {
    super();
  }

  override add(action: LocalAction): void {
    // The remote shell can have any language, so what cannot be read is no cause for doubt.
    if (action.resource === UNKNOWN_PROGRAM) return;
    const isPath = action.action.startsWith('file:') && action.resource.startsWith('/');
    const { homePath: _, ...facts } = action;
    const resource = isPath ? `ssh://${this.host}${action.resource}` : action.resource;
    this.call.add({ ...facts, resource, remote: true });
  }
}
