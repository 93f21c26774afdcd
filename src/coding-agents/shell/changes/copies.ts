/** Records the changes of the programs that copy, move or link files. */
import type { Content, FileChanges } from '../../hooks/file-changes.js';
import { formsOf, type Text } from '../../hooks/text.js';
import { wordSet } from '../../targets/options.js';
import { deletionOf } from '../files.js';
import { known } from '../variables.js';
import { Arguments, inFolder } from './arguments.js';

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

const CONTAINER_TOOLS = wordSet('docker podman nerdctl docker-compose kubectl oc');
const CONTAINER_VALUED =
  '-n --namespace -c --container --context --kubeconfig -H --host -f --file -p --index --retries';

/** Returns the plain command that a subcommand such as `git mv` or `docker cp` amounts to. */
export function plainCopyOf(program: string, args: readonly Text[]): [string, Text[]] | undefined {
  if (CONTAINER_TOOLS.has(program)) {
    const { operands } = new Arguments(args, CONTAINER_VALUED);
    const [verb, ...paths] = operands.slice(
      /^co(?:mpose|ntainer)$/.test(operands[0]?.value ?? '') ? 1 : 0,
    );
    return verb?.value === 'cp' && paths.at(-1)?.value !== '-' ? ['scp', paths] : undefined;
  }
  if (program !== 'git') return undefined;
  const given = new Arguments(args, '-C -c --git-dir --work-tree');
  const [verb, ...paths] = given.operands;
  if (verb?.value !== 'mv' || given.has('-n --dry-run')) return undefined;
  const folders = given.valuesOf('-C');
  const moved = paths.map((path) =>
    folders.reduceRight((inner, folder) => inFolder(folder, inner), path),
  );
  return ['mv', [known(given.has('-f --force') ? '-f' : '-n'), known('--'), ...moved]];
}

/** `input` has the replies to the program's questions. */
export function addCopies(
  program: string,
  args: readonly Text[],
  changes: FileChanges,
  input: Content,
): void {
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
    createsFolder: given.has(program === 'install' ? '-D' : '--mkpath'),
    keepsTarget: keepsTarget(program, given, isLink, input) || variesByMatch(target, sources),
    replacesLink: isLink || (program !== 'cp' && program !== 'scp'),
  };
  if (isLink && options.keepsTarget) return;
  if (isIntoFolder && (isSync || options.createsFolder)) changes.createFolder(target);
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

function keepsTarget(program: string, given: Arguments, isLink: boolean, input: Content): boolean {
  if (given.has('-b --backup --ignore-existing')) return true;
  if (isLink) return !given.has('-f --force');
  if (program !== 'cp' && program !== 'mv') return false;
  const updatesNone = given.valuesOf('--update').some(({ value }) => value.startsWith('none'));
  // Only in `mv` does `-f` override an earlier `-i` or `-n`.
  const mode = given.lastOf(
    `-n --no-clobber -i --interactive${program === 'mv' ? ' -f --force' : ''}`,
  );
  if (updatesNone || mode === '-n' || mode === '--no-clobber') return true;
  const isConfirmed = input.some((part) => 'text' in part && /^y/i.test(part.text));
  return (mode === '-i' || mode === '--interactive') && !isConfirmed;
}

/** Whether each pass of a loop has a target of its own, which one path has to stand for. */
function variesByMatch(target: Text, sources: readonly Text[]): boolean {
  // One source that goes to each match of a wildcard replaces all of those matches.
  const hasOneSource = sources.every(({ value, computed }) => !computed && !/[*?]/.test(value));
  const varying = hasOneSource ? /[$`]/ : /[*?$`]/;
  return target.computed && formsOf(target).every(({ value }) => varying.test(value));
}
