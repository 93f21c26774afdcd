/** Reads a shell call in its language, or in both if the client does not name its shell. */

import { type ParsedScript, parse } from 'unbash';
import {
  ActionList,
  COMMAND_BYTES_MAX,
  type LocalAction,
  type LocalCall,
} from '../hooks/actions.js';
import type { Workspace } from '../hooks/files.js';
import { isWindowsPath } from '../hooks/paths.js';
import { unreportedVariables } from '../targets/programs.js';
import { Misreading } from './misread.js';
import { parsePowerShell } from './powershell/parser.js';
import { mayBePowerShell } from './powershell/signs.js';
import { requireSize, runOf, tooDeep, UNKNOWN_PROGRAM } from './programs.js';
import { readingState } from './reading-state.js';
import { Script } from './script.js';

/** Large, because agents write whole files through here-documents. */
const SOURCE_BYTES_MAX = 1024 * 1024;

/** Far beyond real commands, and the files in their here-documents. */
const OPEN_MAX = 500;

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
  const all = actions.length > 0 ? actions : [runOf(':', [], false)];
  // The server would otherwise take a text such as `grep MODE=fast` for an unreported variable.
  const seemsToAssign = unreportedVariables(all, command).length > 0;
  return {
    actions: all.map((one) =>
      seemsToAssign && one.action === 'shell:run' ? { variables: [], ...one } : one,
    ),
    arguments: { command },
  };
}

function readingOf(source: string, workspace: Workspace, language: ShellLanguage): Reading {
  if (language === 'powershell')
    return read(source, workspace, (script) => script.scanAs(language));
  requireFewOpen(source);
  const tree = parse(source);
  const asPosix = (): Reading => read(source, workspace, (script) => script.scan(tree));
  if (language === 'posix' || !mayBePowerShell(tree)) return asPosix();
  const powerShell = read(source, workspace, (script) => script.scanAs('powershell', true));
  if (parsePowerShell(source).hasErrors) {
    const posix = asPosix();
    return { actions: combined(posix.actions, withoutUnknown(powerShell)), command: posix.command };
  }
  // This reading continues after a syntax error, so it gets only the summary of a here-string.
  const hasHereStrings = powerShell.command !== source;
  const posix = misread(powerShell.command, hasHereStrings ? undefined : tree, workspace);
  // A quote or a backtick in a here-string makes a POSIX shell run a part of it. On Windows,
  // the shell is nearly always PowerShell, and this would send parts of most files that it writes.
  const mayEscape = hasHereStrings && !isWindowsPath(workspace.home);
  const escaped = mayEscape ? runnablePartOf(source, tree, workspace) : [];
  return { actions: combined(powerShell.actions, posix.actions, escaped), command: posix.command };
}

/** The POSIX parser rereads the rest of the source for each substitution that is still open. */
function requireFewOpen(source: string): void {
  let open = 0;
  for (const [symbol] of source.matchAll(/\$\(|\)/g)) {
    open = symbol === ')' ? Math.max(open - 1, 0) : open + 1;
    if (open > OPEN_MAX) throw tooDeep();
  }
}

function misread(source: string, parsed: ParsedScript | undefined, workspace: Workspace): Reading {
  const tree = parsed ?? parse(source);
  const misreading = new Misreading(source, tree, false);
  const reading = read(source, workspace, (script) => script.scan(tree), misreading);
  return misreading.runsUnknown ? reading : { ...reading, actions: withoutUnknown(reading) };
}

function runnablePartOf(source: string, tree: ParsedScript, workspace: Workspace): LocalAction[] {
  const misreading = new Misreading(source, tree, true);
  const commands = tree.commands.filter((one) => misreading.isRun(one));
  const scan = (script: Script): string => script.scan({ ...tree, commands });
  return withoutUnknown(read(source, workspace, scan, misreading));
}

function read(
  source: string,
  workspace: Workspace,
  scan: (script: Script) => string,
  misreading?: Misreading,
): Reading {
  const actions = new ActionList();
  const command = scan(new Script(source, readingState(workspace, actions, misreading), 0, false));
  return { actions: actions.all, command };
}

/** The less likely reading has this program for each piece of the other language's syntax. */
function withoutUnknown({ actions }: Reading): LocalAction[] {
  return actions.filter(({ resource }) => resource !== UNKNOWN_PROGRAM);
}

function combined(...readings: (readonly LocalAction[])[]): LocalAction[] {
  const all = new ActionList();
  for (const action of readings.flat()) all.add(action);
  return all.all;
}
