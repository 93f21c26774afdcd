/** Records how one simple command changes the content of files: see `file-changes.ts`. */
import type { Content, FileChanges } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/text.js';
import { deletionOf } from '../files.js';
import { Arguments } from './arguments.js';
import { addFindChanges } from './bulk.js';
import { addCopies, COPIERS, plainCopyOf } from './copies.js';
import { filterOf } from './filters.js';
import { outputFilesOf } from './output-files.js';

/** A command's standard input. What one reader has taken is gone for the next. */
export interface Input {
  take(): Content;
}

/** Records the command's changes. Returns what it outputs, given its standard `input`. */
export function addChangesOf(
  program: string,
  args: readonly Text[],
  changes: FileChanges,
  input: Input,
): Content {
  if (program === 'echo' || program === 'printf') return args.map(({ value }) => ({ text: value }));
  if (program === 'yes') return [{ text: args[0]?.value ?? 'y' }];
  if (program === 'tee' || program === 'sponge')
    return addTee(program, args, changes, input.take());
  const deletion = deletionOf(program, args);
  const copy = plainCopyOf(program, args);
  if (copy !== undefined) addCopies(...copy, changes, input.take());
  else if (COPIERS.has(program)) addCopies(program, args, changes, input.take());
  else if (program === 'find') addFindChanges(args, changes);
  else if (program === 'mkdir') addFolders(args, changes);
  else if (program === 'truncate') addTruncation(args, changes);
  else if (deletion === undefined) return addFilter(program, args, changes, input);
  else if (program !== 'rmdir') {
    const isTree = deletion === 'tree';
    // `addFindChanges` covers the `{}` of `find`, because it knows the tests that narrow it.
    const files = new Arguments(args).operands.filter(({ value }) => value !== '{}');
    for (const file of files) changes.delete(file, { isTree });
  }
  return [];
}

/** Covers filters, and every program that no other case does. */
function addFilter(
  program: string,
  args: readonly Text[],
  changes: FileChanges,
  input: Input,
): Content {
  const filter = filterOf(program, args);
  if (filter?.edit !== undefined && filter.backup !== undefined) {
    // `addFindChanges` covers the `{}` of `find` here too.
    const files = filter.files.filter(({ value }) => value !== '{}');
    for (const file of files) changes.edit(file, filter.edit, filter.backup);
    return [];
  }
  const contentOf = (file: Text): Content =>
    file.value === '-' ? input.take() : changes.contentOf(file);
  const read = filter?.files.length === 0 ? input.take() : (filter?.files.flatMap(contentOf) ?? []);
  const output = filter?.edit === undefined ? read : [{ input: read, edit: filter.edit }];
  for (const file of outputFilesOf(program, args)) changes.replace(file, output);
  return output;
}

function addTee(
  program: string,
  args: readonly Text[],
  changes: FileChanges,
  input: Content,
): Content {
  const given = new Arguments(args);
  for (const file of given.operands) {
    const appends = given.has('-a --append');
    if (program === 'sponge' && !appends) changes.replace(file, input);
    else changes.redirect(file, input, appends);
  }
  return input;
}

function addFolders(args: readonly Text[], changes: FileChanges): void {
  for (const folder of new Arguments(args, '-m --mode').operands) changes.createFolder(folder);
}

function addTruncation(args: readonly Text[], changes: FileChanges): void {
  const given = new Arguments(args, '-s --size -r --reference');
  if (given.valuesOf('-s --size').some(({ value }) => /^[+>]/.test(value))) return;
  for (const file of given.operands) changes.replace(file);
}
