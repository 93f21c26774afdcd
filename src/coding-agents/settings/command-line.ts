/**
 * Writes the shell commands in a coding agent's settings, and reads them back. A portable command
 * names the `halod` launcher through `$HOME`, so that a settings file can be shared between
 * machines, as with dotfiles.
 */
import { shellWord } from '#command-line/program/shell-word.js';
import { cmdWord, windowsLine } from '#command-line/program/windows-word.js';
import type { Target } from '../parts/setup.js';

/** What a client shows on a machine that has a copy of its settings, but no `halod`. */
export const NOT_SET_UP = 'Halos is not set up here.';

/** The start of a portable path. Commands never rely on `PATH`, which a project's tools change. */
const HOME = '"$HOME"';
const STATE_DIRECTORY =
  /halod\S* (?:hook|prompt|token) .*--state-dir ((?:'[^']*'|"[^"]*"|\\'|[^\s'"\\])+)/s;

type Machine = Pick<Target, 'isPortable' | 'isWindows' | 'home' | 'agent'>;

export interface NamedDirectory {
  /** If `isInHome`, the part after the home directory, with its leading slash. */
  readonly path: string;
  readonly isInHome: boolean;
}

/** The ways in which a command can report a missing launcher, as shell commands. */
const REPORTS = {
  error: (text: string) => `echo "${text}" >&2; exit 2`,
  notice: (text: string) => `echo "{\\"systemMessage\\":\\"${text}\\"}"`,
};

/**
 * Quotes a command for the shell. `words` begin with the program. A portable command is the same on
 * every machine, and reports a missing launcher as `ifMissing`. It is still one simple command, so
 * arguments can be appended. On Windows, it runs in whichever shell the client chooses.
 */
export function commandLine(
  words: readonly string[],
  { isPortable, isWindows, home, agent }: Machine,
  ifMissing?: keyof typeof REPORTS,
): string {
  if (isWindows) return windowsLine(words);
  const prefix = home.replace(/\/*$/, '/');
  if (!isPortable || !words[0]?.startsWith(prefix)) return words.map(shellWord).join(' ');
  const portable = words.map((word) =>
    word.startsWith(prefix) ? HOME + shellWord(word.slice(prefix.length - 1)) : shellWord(word),
  );
  if (ifMissing === undefined) return portable.join(' ');
  const report = REPORTS[ifMissing](`${NOT_SET_UP} Enroll this device, then: halod setup ${agent}`);
  const check = `[ -x "$0" ] && exec "$0" "$@"; ${report}`;
  return ['/bin/sh', '-c', shellWord(check), ...portable].join(' ');
}

/** As `commandLine`, for a helper that prints a token. On Windows, clients run those in `cmd`. */
export function tokenLine(
  words: readonly string[],
  machine: Machine,
  ifMissing?: keyof typeof REPORTS,
): string {
  return machine.isWindows ? words.map(cmdWord).join(' ') : commandLine(words, machine, ifMissing);
}

/**
 * Returns the `--state-dir` of a command. Undefined unless the command runs `halod` as some version
 * of `halod setup` has written it.
 */
export function stateDirectoryOf(command: string): NamedDirectory | undefined {
  const word = STATE_DIRECTORY.exec(command)?.[1];
  if (word === undefined) return undefined;
  const isInHome = word.startsWith(HOME);
  const path = word
    .slice(isInHome ? HOME.length : 0)
    .replace(/'([^']*)'|"([^"]*)"|\\(')/g, '$1$2$3');
  return { path, isInHome };
}
