/** Reads a shell call in its language, or in both if the client does not name its shell. */
import { parse } from 'unbash';
import {
  ActionList,
  COMMAND_BYTES_MAX,
  type LocalAction,
  type LocalCall,
} from '../hooks/actions.js';
import { Files, type Workspace } from '../hooks/files.js';
import { assumedRepositories, GitCommands } from '../hooks/git.js';
import { Flow } from './flow.js';
import { Pipe } from './pipe.js';
import { parsePowerShell } from './powershell/parser.js';
import { mayBePowerShell } from './powershell/signs.js';
import { requireSize, runOf, UNKNOWN_PROGRAM } from './programs.js';
import { Script } from './script.js';

/** Large, because agents write whole files through here-documents. */
const SOURCE_BYTES_MAX = 1024 * 1024;

export type ShellLanguage = 'posix' | 'powershell' | 'either';

interface Reading {
  readonly actions: readonly LocalAction[];
  /** The source, with the contents of files summarized. */
  readonly command: string;
}

/** Throws `UnusableCall` beyond a limit. */
export function shellCall(
  source: string,
  workspace: Workspace,
  language: ShellLanguage = 'posix',
): LocalCall {
  requireSize(source, SOURCE_BYTES_MAX);
  const { actions, command } = readingOf(source, workspace, language);
  requireSize(command, COMMAND_BYTES_MAX);
  // The source may have no command, only comments or assignments. `:` is the shell's no-op.
  return {
    actions: actions.length > 0 ? actions : [runOf(':', [], false)],
    arguments: { command },
  };
}

function readingOf(source: string, workspace: Workspace, language: ShellLanguage): Reading {
  if (language === 'powershell')
    return read(source, workspace, (script) => script.scanAs(language));
  const tree = parse(source);
  const asPosix = (): Reading => read(source, workspace, (script) => script.scan(tree));
  if (language === 'posix' || !mayBePowerShell(tree)) return asPosix();
  const powerShell = read(source, workspace, (script) => script.scanAs('powershell', true));
  if (parsePowerShell(source).hasErrors) {
    const posix = asPosix();
    return { actions: combined(posix, powerShell), command: posix.command };
  }
  // A POSIX shell would take the lines of a here-string for commands, so it gets the summary.
  const posix = read(powerShell.command, workspace, (script) => script.scan(), true);
  return { actions: combined(powerShell, posix), command: posix.command };
}

function read(
  source: string,
  workspace: Workspace,
  scan: (script: Script) => string,
  isPowerShell = false,
): Reading {
  const actions = new ActionList();
  const files = new Files(workspace, actions);
  const git = new GitCommands(files, workspace.repositories ?? assumedRepositories(true));
  const flow = new Flow(files, workspace);
  const found = { actions, files, git, flow, pipe: new Pipe(), isPowerShell, nestedLength: 0 };
  const command = scan(new Script(source, found, 0, false));
  return { actions: actions.all, command };
}

/** All that either reading finds counts, except for the unknown program of the less likely one. */
function combined(likely: Reading, other: Reading): LocalAction[] {
  const all = new ActionList();
  for (const action of likely.actions) all.add(action);
  for (const action of other.actions) if (action.resource !== UNKNOWN_PROGRAM) all.add(action);
  return all.all;
}
