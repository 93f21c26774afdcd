/** Records what a command does to the files that `find` passes to it, or that `xargs` reads. */
import type { FileChanges } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/text.js';
import { deletionOf } from '../files.js';
import { programOf } from '../programs.js';
import { known } from '../variables.js';
import { filterOf } from './filters.js';
import { findActionsOf, type Selection } from './found-files.js';
import { matchingFilesOf } from './matching-files.js';

/** Records the changes of `-delete` and `-exec`. */
export function addFindChanges(args: readonly Text[], changes: FileChanges): void {
  for (const { command, selections } of findActionsOf(args)) {
    const [name, ...rest] = command;
    if (name !== undefined) addToEach(programOf(name), rest, selections, changes);
  }
}

/** The command at the start of a pipeline, whose output `xargs` reads. */
export interface Lister {
  readonly program: string;
  readonly args: readonly Text[];
  /** A command in between can leave some of the names out. */
  readonly isFiltered: boolean;
}

/** Records the changes of a command that `xargs` runs. */
export function addListedChanges(
  program: string,
  args: readonly Text[],
  lister: Lister,
  changes: FileChanges,
): void {
  const isDeletion = deletionOf(program, args) !== undefined;
  // An edit is everyday work, so it counts only for files that it is known to get.
  if (lister.isFiltered && !isDeletion) return;
  if (lister.program === 'find') {
    const printed = findActionsOf(lister.args).filter(({ command }) => command.length === 0);
    addToEach(
      program,
      args,
      printed.flatMap(({ selections }) => selections),
      changes,
    );
  } else if (!isDeletion) addEdits(program, args, matchingFilesOf(lister.args), changes);
}

function addEdits(
  program: string,
  args: readonly Text[],
  selections: readonly Selection[],
  changes: FileChanges,
): void {
  // `xargs` adds the files, without which the `-i ''` of macOS would not be recognized.
  const { edit, backup } = filterOf(program, [...args, known('{}')]) ?? {};
  if (edit === undefined || backup === undefined) return;
  for (const { path, tree, matches = () => true, isFolders } of selections) {
    if (!isFolders) changes.edit(path, (text) => (matches(text) ? edit(text) : text), backup, tree);
  }
}

function addToEach(
  program: string,
  args: readonly Text[],
  selections: readonly Selection[],
  changes: FileChanges,
): void {
  const deletion = program === 'rmdir' ? undefined : deletionOf(program, args);
  if (deletion === undefined) {
    addEdits(program, args, selections, changes);
    return;
  }
  for (const { path, tree, isFolders, isFiles } of selections) {
    if (isFolders && deletion !== 'tree') continue;
    const isTree = tree !== undefined || (deletion === 'tree' && !isFiles);
    changes.delete(path, { isTree, ...tree });
  }
}
