/**
 * Translates a cmdlet into the POSIX command that does the same, so that one policy covers both.
 * For example, `Remove-Item -Recurse dist` becomes `rm -r dist`. The cmdlet's output is modeled
 * too, because the next command of a pipeline may act on it.
 */
import type { Files, Text } from '../../hooks/files.js';
import { areHarmlessNames } from '../output.js';
import { known, unknown } from '../variables.js';
import { withSlashes } from '../windows.js';
import type { Bound } from './cmdlets.js';
import { concat, either, flat, joinedBy, mapped, narrowed, opaque, type Value } from './values.js';

export interface Equivalent {
  readonly words: readonly (string | Text)[];
  /** What the cmdlet passes down the pipeline. Default: unknown. */
  readonly output?: readonly Value[];
  /** What the cmdlet writes to its files. Default: unknown. */
  readonly input?: readonly Value[] | undefined;
}

/** One call of a cmdlet. `bound` has its arguments by parameter name. */
export interface Call {
  readonly bound: Bound;
  /** Undefined for the first command of a pipeline. */
  readonly input: readonly Value[] | undefined;
  readonly files: Files;
}

const ENVIRONMENT = /^env:\/?/i;
const REGISTRY = /^(?:hk(?:lm|cu):|registry::)/i;
const OTHER_DRIVE = /^(?:variable|function|alias|cert|wsman):/i;
/** The cmdlets that take their path from the pipeline. */
const PIPED_PATH =
  /^(?:(?:remove|get|copy|move|rename)-item|get-c\w+|clear-content|\w+-path|comp.*)$/;

/** Tries each group of cmdlets in turn. Each function returns undefined for another group's. */
export function equivalentOf(cmdlet: string, call: Call): Equivalent {
  const { bound, input } = call;
  const given = bound.get('path') ?? (PIPED_PATH.test(cmdlet) ? input : undefined);
  const paths = given && pathsOf(given);
  const isDrive = paths?.some(({ value }) => /^[a-z]{3,}:/i.test(value));
  return (
    (isDrive ? onDrive(cmdlet, paths ?? []) : undefined) ??
    fileChangeOf(cmdlet, paths ?? [], call) ??
    fileReadOf(cmdlet, paths, call) ??
    pathCommandOf(cmdlet, paths ?? [], call) ??
    otherCommandOf(cmdlet, call)
  );
}

/** Normalizes values as paths. Cmdlets accept both kinds of slashes on every platform. */
export function pathsOf(values: readonly Value[] = []): Value[] {
  const plain = (path: string): string =>
    withSlashes(path.replace(/^(?:[\w.]+\\)?filesystem::/i, '')).replace(/^-(?=.)/, './-');
  return flat(values).map((value) => mapped(value, plain));
}

export function readOf(paths: readonly Text[], files: Files, isWhole = true): Equivalent {
  const content = isWhole ? paths.flatMap((path) => files.changes.contentOf(path)) : [];
  return { words: ['cat', ...paths], output: [{ ...opaque(), sources: paths, content }] };
}

/**
 * Returns the equivalent of replacing files. Replacing a file that the call has read is an edit, as
 * with `sed -i`.
 */
export function overwriteOf(paths: readonly Text[], files: Files): Equivalent {
  const isEdit = paths.length > 0 && paths.every((path) => files.wasRead(path));
  return { words: [isEdit ? 'sponge' : 'tee', ...paths], output: [] };
}

/** Translates a cmdlet on the registry, `env:` or another drive. Undefined if a path is a file. */
function onDrive(cmdlet: string, paths: readonly Value[]): Equivalent | undefined {
  const all = (drive: RegExp): boolean => paths.every(({ value }) => drive.test(value));
  if (all(REGISTRY))
    return { words: cmdlet === 'remove-item' ? ['reg', 'delete', ...paths] : [cmdlet] };
  if (all(OTHER_DRIVE)) return { words: [cmdlet] };
  if (!all(ENVIRONMENT)) return undefined;
  const names = paths.map(({ value }) => value.replace(ENVIRONMENT, '').toUpperCase());
  if (cmdlet === 'remove-item') return { words: ['unset', ...names] };
  if (!cmdlet.startsWith('get-')) return { words: [cmdlet] };
  const isOpen = names.some((name) => name === '' || /[*?]/.test(name));
  const isHarmless = areHarmlessNames(names.map((name) => name.replaceAll('*', '')));
  return { words: isOpen && !isHarmless ? ['printenv'] : ['printenv', ...names] };
}

function fileChangeOf(cmdlet: string, paths: Value[], call: Call): Equivalent | undefined {
  const { bound, files, input } = call;
  const flag = (name: string, option: string): string[] => (bound.has(name) ? [option] : []);
  const selected = isFiltered(bound) ? paths.map(narrowed) : paths;
  const destination = pathsOf(bound.get('destination') ?? [known('.')]);
  switch (cmdlet) {
    case 'remove-item': {
      const isTree = bound.has('recurse') || paths.some((path) => path.isTree);
      // With a filter, `-Recurse` searches the directory instead of deleting it.
      const targets = isTree && isFiltered(bound) ? paths.map(contentOf).map(narrowed) : selected;
      return { words: ['rm', ...(isTree ? ['-r'] : []), ...flag('force', '-f'), ...targets] };
    }
    case 'copy-item':
      return { words: ['cp', ...flag('recurse', '-r'), ...selected, ...destination] };
    case 'move-item':
      return { words: ['mv', bound.has('force') ? '-f' : '-n', ...selected, ...destination] };
    case 'rename-item': {
      const name = either(pathsOf(bound.get('newname')));
      const targets = paths.map((path) => concat([parentOf(path), known('/'), name]));
      return { words: ['mv', '-n', ...paths, either(targets)] };
    }
    case 'clear-content':
      return { words: ['truncate', '-s0', ...selected] };
    case 'add-content':
      return { words: ['tee', '-a', ...paths], output: [] };
    case 'set-content':
    case 'out-file':
    case 'export-csv':
    case 'tee-object': {
      const keeps = bound.has('append') || bound.has('noclobber');
      const { words } = keeps ? { words: ['tee', '-a', ...paths] } : overwriteOf(paths, files);
      const written = bound.get('value') ?? bound.get('inputobject') ?? input;
      return { words, input: written, output: (cmdlet === 'tee-object' && input) || [] };
    }
    case 'mkdir':
    case 'new-item':
      return creationOf(cmdlet, paths, call);
    default:
      return undefined;
  }
}

function creationOf(cmdlet: string, parents: Value[], { bound, files }: Call): Equivalent {
  const [name] = pathsOf(bound.get('name'));
  const within = parents.length === 0 ? [known('.')] : parents;
  const output = name ? within.map((parent) => joinedBy('/', [parent, name])) : parents;
  const type = cmdlet === 'mkdir' ? 'd' : (bound.get('itemtype')?.[0]?.value ?? '');
  if (/^d/i.test(type)) return { words: ['mkdir', '-p', ...output], output };
  if (/^[sjh]/i.test(type)) {
    return { words: ['ln', '-s', ...pathsOf(bound.get('value')), ...output], output };
  }
  // `-Force` empties an existing file.
  const words = bound.has('force') ? overwriteOf(output, files).words : ['touch', ...output];
  return { words, output };
}

function fileReadOf(
  cmdlet: string,
  given: Value[] | undefined,
  call: Call,
): Equivalent | undefined {
  const { bound, files, input } = call;
  const paths = given ?? [];
  switch (cmdlet) {
    case 'get-childitem': {
      const isTree = bound.has('recurse');
      const all = (given ?? [known('.')]).map((path) => {
        const isFile = /[*?][^/]*$|[^/]\.[a-z]\w*$/i.test(path.value);
        const item = isFile ? path : contentOf(path);
        return { ...item, isTree: isTree && /(?:^|\/)\*$/.test(item.value) };
      });
      const output = isFiltered(bound) ? all.map(narrowed) : all;
      return { words: ['ls', ...(isTree ? ['-R'] : []), ...paths], output };
    }
    case 'get-item':
      return { words: ['stat', ...paths], output: paths };
    case 'test-path':
      return { words: ['test', '-e', ...paths] };
    case 'get-content':
    case 'import-csv':
      return readOf(paths, files, !bound.has('totalcount') && !bound.has('tail'));
    case 'select-string': {
      const patterns = (bound.get('pattern') ?? []).flatMap((pattern) => ['-e', pattern]);
      // Files in the pipeline are searched, and any other input is text.
      const listed = pathsOf(input).filter((item) => 'isTree' in item);
      return {
        words: ['grep', ...(bound.has('quiet') ? ['-q'] : []), ...patterns, ...paths, ...listed],
      };
    }
    case 'expand-archive': {
      const destination = pathsOf(bound.get('destinationpath') ?? [known('.')]);
      return { words: ['unzip', ...paths, '-d', ...destination] };
    }
    case 'compress-archive':
      return { words: ['zip', '-r', ...pathsOf(bound.get('destinationpath')), ...paths] };
    default:
      return undefined;
  }
}

function pathCommandOf(cmdlet: string, paths: Value[], { bound }: Call): Equivalent | undefined {
  switch (cmdlet) {
    case 'set-location':
      return { words: ['cd', ...(paths.length > 0 ? [either(paths)] : [])], output: [] };
    case 'push-location':
      return { words: ['pushd', paths.length > 0 ? either(paths) : '.'], output: [] };
    case 'pop-location':
      return { words: ['popd'], output: [] };
    case 'get-location':
      return { words: ['pwd'], output: [known('.')] };
    case 'join-path': {
      const rest = ['childpath', 'additionalchildpath'].flatMap((one) => bound.get(one) ?? []);
      return { words: [cmdlet], output: paths.map((path) => joinedBy('/', [path, ...rest])) };
    }
    case 'split-path': {
      const isParent = [...bound.keys()].every((one) => /^(?:path|parent|resolve)$/.test(one));
      return { words: [cmdlet], output: isParent ? paths.map(parentOf) : [opaque()] };
    }
    case 'resolve-path':
    case 'convert-path':
      return { words: ['realpath'], output: paths };
    default:
      return undefined;
  }
}

function otherCommandOf(cmdlet: string, { bound, input }: Call): Equivalent {
  const all = (name: string): readonly Value[] => bound.get(name) ?? [];
  const option = (name: string, flag: string) => pathsOf(all(name)).flatMap((one) => [flag, one]);
  switch (cmdlet) {
    case 'write-output':
    case 'write-host':
      return {
        words: ['echo', ...all('inputobject')],
        output: bound.get('inputobject') ?? input ?? [],
      };
    case 'get-process': {
      const names = flat(bound.get('name') ?? [known('*')]).map(({ value }) => value);
      const output = names.map((process) => ({ ...unknown('$pid', ['$pid']), process }));
      return bound.has('id') ? { words: ['ps'] } : { words: ['ps'], output };
    }
    case 'stop-process':
      if (bound.has('name')) return { words: ['killall', ...flat(all('name'))] };
      return killOf([...all('id'), ...all('inputobject'), ...(input ?? [])]);
    case 'stop-service':
      return { words: ['systemctl', 'stop', ...all('name')] };
    case 'set-service': {
      const disables = /^d/i.test(all('startuptype')[0]?.value ?? '');
      return { words: [...(disables ? ['systemctl', 'disable'] : [cmdlet]), ...all('name')] };
    }
    case 'invoke-webrequest':
    case 'invoke-restmethod': {
      const method = all('method').flatMap((one) => ['-X', mapped(one, (m) => m.toUpperCase())]);
      const files = [...option('outfile', '-o'), ...option('infile', '-T')];
      return { words: ['curl', ...method, ...files, ...all('uri')] };
    }
    default:
      return { words: [cmdlet] };
  }
}

export function killOf(targets: readonly Value[]): Equivalent {
  const names = flat(targets).flatMap(({ process }) => process ?? []);
  if (names.length === 0) return { words: ['kill', ...targets] };
  const isNarrow = names.every((name) => name === '{}');
  return { words: isNarrow ? ['pkill', '-f', '{}'] : ['killall', ...names] };
}

export function parentOf(path: Value): Value {
  return mapped(path, (text) => /^(.+)\/(?!\.\.?$)[^/]+\/?$/s.exec(text)?.[1] ?? `${text}/..`);
}

function contentOf(directory: Value): Value {
  const isGlob = /\*$/.test(directory.value);
  return isGlob ? directory : concat([directory, known('/*')]);
}

function isFiltered(bound: Bound): boolean {
  const patterns = [...(bound.get('filter') ?? []), ...(bound.get('include') ?? [])];
  return patterns.length > 0 && patterns.every(({ value }) => !/^\*(?:\.\*)?$/.test(value));
}
