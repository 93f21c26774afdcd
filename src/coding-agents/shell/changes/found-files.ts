/**
 * Works out which files `find` selects, by their names, folders, depth and type. A test of a file's
 * age, size or owner can hold for any file.
 */
import type { NameFilter } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/text.js';
import { foundPaths } from '../files.js';
import { known } from '../variables.js';
import { alternativesOf, type Term } from './find-expression.js';

/** The deepest `-maxdepth` that is spelled out as wildcards. A deeper one counts as no limit. */
const DEPTH_MAX = 4;
/** A longer expression is not read, because its alternatives would take too long to build. */
const WORDS_MAX = 512;
const NAME = /^-i?name$/;
const PATH = /^-i?(?:path|wholename)$/;
const ACTION = /^-(?:delete|exec|print[0f]?|ls)$/;

export interface Selection {
  /** A file, a pattern, or the top of a tree. */
  readonly path: Text;
  /** Set if the files below `path` are meant. */
  readonly tree?: NameFilter | undefined;
  /** Set if only the files whose text passes this test are meant. */
  readonly matches?: (text: string) => boolean;
  /** What `find` selects are folders only. */
  readonly isFolders?: boolean;
  /** What `find` selects are regular files only. */
  readonly isFiles?: boolean;
}

export interface FindAction {
  /** The command that gets the files. It is empty if they are printed. */
  readonly command: readonly Text[];
  readonly selections: readonly Selection[];
}

export function findActionsOf(args: readonly Text[]): FindAction[] {
  if (args.length > WORDS_MAX) return [];
  const roots = foundPaths(args).map((path) => path.slice(0, path.lastIndexOf('/')));
  const alternatives = alternativesOf(args);
  const terms = alternatives.flat();
  const pruned = alternatives
    .filter((one) => one.some(({ name }) => name === '-prune'))
    .filter((one) => !one.some(({ name }) => ACTION.test(name)));
  const hasAction = terms.some(({ name }) => ACTION.test(name));
  // Without an action, `find` also prints what it prunes.
  const skipped = (hasAction ? pruned.flat() : [])
    .filter(({ name, isNegated }) => !isNegated && (NAME.test(name) || PATH.test(name)))
    .map((term) => ({ ...term, isNegated: true }));
  const shared = [...new Set(terms.filter(({ name }) => name.endsWith('depth'))), ...skipped];
  const print: Term = { name: '-print', args: [], isNegated: false };
  return alternatives.flatMap((own) =>
    (hasAction ? own : [...own, print]).flatMap(({ name, args: command }, at) => {
      if (!ACTION.test(name)) return [];
      const tests = [...shared, ...own.slice(0, at)];
      const selections = roots.flatMap((root) => selectionsOf(root, tests));
      if (name === '-exec') return { command, selections };
      return { command: name === '-delete' ? [known('rm')] : [], selections };
    }),
  );
}

function selectionsOf(root: string, tests: readonly Term[]): Selection[] {
  const valuesOf = (test: RegExp, isNegated = false): string[] =>
    tests.filter((one) => test.test(one.name) && one.isNegated === isNegated).map(patternOf);
  const [type = 'f,d'] = valuesOf(/^-type$/);
  if (!/[fd]/.test(type) || valuesOf(/^-empty$/).length > 0) return [];
  if (valuesOf(/^-size$/).some((size) => /^0\D?$/.test(size))) return [];
  const types = { isFolders: !type.includes('f'), isFiles: !type.includes('d') };
  const [path] = valuesOf(PATH);
  const folder = path === undefined ? root : folderOf(root, path);
  const name = valuesOf(NAME)[0] ?? (path && nameIn(path.replace(`${folder}/`, '')));
  if (!name && valuesOf(/^-i?regex$/).length > 0) return [];
  const except = [
    ...valuesOf(NAME, true),
    // A path stands for its last name, which must not exclude every file that was selected.
    ...valuesOf(PATH, true)
      .flatMap((one) => nameIn(one) ?? [])
      .filter((one) => one !== name),
  ];
  const [max = Infinity] = valuesOf(/^-maxdepth$/).map(Number);
  // Wildcards can limit the depth, but cannot leave a name out.
  if (max <= DEPTH_MAX && folder === root && (name || except.length === 0)) {
    const [min = 1] = valuesOf(/^-mindepth$/).map(Number);
    const levels = Array.from({ length: max }, (_, level) => level).slice(Math.max(min - 1, 0));
    return levels.flatMap((level) =>
      withHidden(name || '*').map((one) => ({
        path: known(`${root}/${'*/'.repeat(level)}${one}`),
        ...types,
      })),
    );
  }
  return [{ path: known(`${folder}/`), tree: { except, ...(name && { only: [name] }) }, ...types }];
}

/** Returns a test's value. A pattern that ignores case gets both cases of each letter. */
function patternOf({ name, args }: Term): string {
  const value = args[0]?.value ?? '';
  if (name !== '-iname') return value;
  return value.replace(/\[[^\]]*\]|[a-z]/gi, (one) =>
    one.length > 1 ? one : `[${one.toLowerCase()}${one.toUpperCase()}]`,
  );
}

/** Returns the deepest folder that holds every match of a `-path` pattern. */
function folderOf(root: string, pattern: string): string {
  const [fixed = ''] = pattern.split(/[*?[]/, 1);
  const folder = fixed.slice(0, Math.max(fixed.lastIndexOf('/'), 0));
  return folder.length > root.length ? folder : root;
}

/** Returns the last name in a `-path` pattern that does not match everything. */
function nameIn(pattern: string): string | undefined {
  return pattern.split('/').findLast((name) => !/^(?:\**|\.)$/.test(name));
}

/** Unlike the shell, `find` lets a wildcard match the dot at the start of a name. */
function withHidden(name: string): string[] {
  if (!name.startsWith('*')) return [name];
  return [name, `.${name}`, ...(name.startsWith('*.') ? [name.slice(1)] : [])];
}
