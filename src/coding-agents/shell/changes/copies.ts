/** Records the changes of the programs that copy, move or link files. */
import type { FileChanges } from '../../hooks/file-changes.js';
import { formsOf, type Text } from '../../hooks/text.js';
import { deletionOf } from '../files.js';
import { known } from '../variables.js';
import { Arguments } from './arguments.js';

const COPY_VALUED = '-t --target-directory -S --suffix';
/** The programs that copy, move or link files, each with its options that take a value. */
export const COPIERS: ReadonlyMap<string, string> = new Map([
  ['cp', COPY_VALUED],
  ['mv', COPY_VALUED],
  ['ln', COPY_VALUED],
  ['install', `${COPY_VALUED} -m --mode -o --owner -g --group`],
  ['rsync', '-e --rsh --exclude --include --exclude-from -f --filter'],
  ['scp', '-i -F -o -P -J'],
]);
const REMOTE_PATH = /^(?![A-Za-z]:[\\/])[^/]*:/;

export function addCopies(program: string, args: readonly Text[], changes: FileChanges): void {
  const given = new Arguments(args, COPIERS.get(program));
  const isSync = program === 'rsync';
  const [folder] = given.valuesOf('-t --target-directory');
  const sources = [...given.operands];
  const target = folder ?? sources.pop();
  if (target === undefined || REMOTE_PATH.test(target.value)) return;
  if (isSync && given.has('-n --dry-run')) return;
  const except = given.valuesOf('--exclude').map(({ value }) => value.replace(/^\/|\/$/g, ''));
  const isIntoFolder = folder !== undefined || sources.length > 1 || target.value.endsWith('/');
  const isLink =
    program === 'ln' || (program === 'cp' && given.has('-s -l --symbolic-link --link'));
  const options = {
    except,
    moves: program === 'mv',
    keepsTarget: keepsTarget(program, given, isLink) || variesByMatch(target),
    replacesLink: isLink || (program !== 'cp' && program !== 'scp'),
  };
  if (isLink && options.keepsTarget) return;
  const deletes = isSync && deletionOf(program, args) !== undefined;
  for (const source of sources) {
    // These forms copy what is in a folder, without the folder itself.
    const isContent = (isSync ? /(?:^\.|\/\.?)$/ : /(?:^|\/)\.$/).test(source.value);
    const isMerged = isContent || (!isSync && given.has('-T --no-target-directory'));
    if (deletes && isMerged) changes.delete(target, { isTree: true, except });
    changes.copy(originOf(source, isLink), target, {
      ...options,
      isIntoFolder: isMerged ? false : isIntoFolder || undefined,
    });
  }
}

/** A link or a remote file brings a name but no known content, as a file that does not exist. */
function originOf(source: Text, isLink: boolean): Text {
  const { value, computed, guesses } = source;
  if (REMOTE_PATH.test(value)) return known(value.replace(REMOTE_PATH, '/$(remote)/'));
  // Only the real matches of a wildcard tell which files the links replace.
  if (!isLink || /[*?]/.test(value)) return source;
  const linked = (path: string): string => `/$(link)/${path.replace(/^.*\/(?=.)/s, '')}`;
  return { value: linked(value), computed, guesses: guesses?.map(linked) };
}

function keepsTarget(program: string, given: Arguments, isLink: boolean): boolean {
  if (given.has('-b --backup --ignore-existing')) return true;
  if (isLink) return !given.has('-f --force');
  if (program !== 'cp' && program !== 'mv') return false;
  const updatesNone = given.valuesOf('--update').some(({ value }) => value.startsWith('none'));
  return updatesNone || given.has('-n -i --no-clobber --interactive');
}

/** Whether each pass of a loop has a target of its own, which one path has to stand for. */
function variesByMatch(target: Text): boolean {
  return target.computed && formsOf(target).every(({ value }) => /[*?$`]/.test(value));
}
