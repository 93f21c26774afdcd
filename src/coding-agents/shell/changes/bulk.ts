/** Records what a command does to the files that `find` passes to it, or that `xargs` reads. */
import type { FileChanges } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/text.js';
import { deletionOf } from '../files.js';
import { programOf } from '../programs.js';
import { findActionsOf, type Selection } from './found-files.js';

/** Records the changes of `-delete` and `-exec`. */
export function addFindChanges(args: readonly Text[], changes: FileChanges): void {
  for (const { command, selections } of findActionsOf(args)) {
    const [name, ...rest] = command;
    if (name !== undefined) addToEach(programOf(name), rest, selections, changes);
  }
}

/** Returns the files that `find` prints. */
export function printedBy(args: readonly Text[]): Selection[] {
  return findActionsOf(args).flatMap(({ command, selections }) =>
    command.length === 0 ? selections : [],
  );
}

export function addToEach(
  program: string,
  args: readonly Text[],
  selections: readonly Selection[],
  changes: FileChanges,
): void {
  const deletion = program === 'rmdir' ? undefined : deletionOf(program, args);
  if (deletion === undefined) return;
  for (const { path, tree, isFolders, isFiles } of selections) {
    if (isFolders && deletion !== 'tree') continue;
    const isTree = tree !== undefined || (deletion === 'tree' && !isFiles);
    changes.delete(path, { isTree, ...tree });
  }
}
