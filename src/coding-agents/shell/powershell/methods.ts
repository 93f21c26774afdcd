/**
 * The POSIX equivalents and the results of well-known .NET methods and properties, so that rules
 * see `[IO.File]::Delete(path)` as `rm path`.
 */

import type { Files, Workspace } from '../../hooks/files.js';
import { known, unknown } from '../variables.js';
import { environmentVariable } from '../windows.js';
import { replaced } from './contents.js';
import { type Equivalent, killOf, overwriteOf, parentOf, pathsOf, readOf } from './equivalents.js';
import { either, flat, generated, joinedBy, narrowed, type Value } from './values.js';

/** The members whose result names the same file or process as their object. */
const SAME = /^(?:fullname|(?:provider|ps)?path|source|id|tostring|trim(?:end)?)$/;
const FOLDERS: Readonly<Record<string, string>> = {
  userprofile: '',
  desktop: '/Desktop',
  mydocuments: '/Documents',
  applicationdata: '/AppData/Roaming',
  localapplicationdata: '/AppData/Local',
};

/** Without `words`, the member only has a result. */
export type Effect = Partial<Equivalent>;

/** Returns the effect of a static method, whose `name` is such as `io.file::delete`. */
export function staticEffect(
  name: string,
  args: readonly Value[],
  files: Files,
  workspace: Workspace,
): Effect {
  const paths = pathsOf(args.slice(0, 1));
  const [first, second] = args;
  const isSet = second !== undefined && second.value !== 'false';
  if (/^io\.file::(?:read|openread|opentext)/.test(name)) return readOf(paths, files);
  if (/^io\.file::(?:write|create)/.test(name))
    return { ...overwriteOf(paths, files), input: args.slice(1, 2) };
  if (/^io\.file::append/.test(name)) return { words: ['tee', '-a', ...paths] };
  switch (name.replace(/^microsoft\.visualbasic\.fileio\./, '')) {
    case 'io.file::delete':
    case 'filesystem::deletefile':
      return { words: ['rm', ...paths] };
    case 'io.directory::delete':
      return { words: [...(isSet ? ['rm', '-r'] : ['rmdir']), ...paths] };
    case 'filesystem::deletedirectory':
      return { words: ['rm', '-r', ...paths] };
    case 'io.directory::createdirectory':
      return { words: ['mkdir', '-p', ...paths], output: paths };
    case 'io.file::copy':
      return { words: ['cp', ...(args[2] ? [] : ['-n']), ...pathsOf(args.slice(0, 2))] };
    case 'io.file::move':
    case 'io.directory::move':
      return { words: ['mv', args[2] ? '-f' : '-n', ...pathsOf(args.slice(0, 2))] };
    case 'io.path::combine':
    case 'io.path::join':
      return { output: [joinedBy('/', args)] };
    case 'io.path::getfullpath':
      return { output: paths };
    case 'io.path::gettemppath':
      return { output: [known(`${workspace.temporary ?? '/tmp'}/`)] };
    case 'io.path::gettempfilename':
      return { output: [temporaryFile()] };
    case 'io.path::getrandomfilename':
    case 'guid::newguid':
      return { output: [generated()] };
    case 'environment::getenvironmentvariables':
      return { words: ['printenv'] };
    case 'environment::getenvironmentvariable': {
      const variable = first?.value.toUpperCase() ?? '';
      return { words: ['printenv', variable], output: [environmentVariable(variable, workspace)] };
    }
    case 'environment::getfolderpath': {
      const folder = first?.value.toLowerCase() ?? '';
      return Object.hasOwn(FOLDERS, folder)
        ? { output: [known(workspace.home + FOLDERS[folder])] }
        : {};
    }
    default:
      return {};
  }
}

export function temporaryFile(): Value {
  return unknown('$(mktemp)', ['/tmp/$(mktemp)']);
}

/**
 * Returns the effect of an object's method, property or index. `args` is undefined for a property.
 */
export function memberEffect(
  name: string,
  targets: readonly Value[],
  args: readonly Value[] | undefined,
): Effect {
  const key = name === '[]' ? (args?.[0]?.value.toLowerCase() ?? '') : name;
  const field = targets[0]?.fields?.get(key);
  if (field !== undefined) return { output: field };
  if (SAME.test(name)) return { output: targets };
  if (name === '[]') {
    const item = /^\d+$/.test(key) && targets.length > 1 ? targets[Number(key)] : undefined;
    return { output: [either(item ? [item] : flat(targets).map(narrowed))] };
  }
  if (/^(?:parent|directory(?:name)?)$/.test(name))
    return { output: pathsOf(targets).map(parentOf) };
  if (args === undefined) return {};
  if (name === 'replace') return { output: [replaced(targets, args, true)] };
  if (name === 'kill') return killOf(targets);
  if (name === 'deletefolder') return { words: ['rm', '-r', ...pathsOf(args.slice(0, 1))] };
  if (name === 'deletefile') return { words: ['rm', ...pathsOf(args.slice(0, 1))] };
  if (name !== 'delete') return {};
  return { words: ['rm', ...(args[0]?.value === 'true' ? ['-r'] : []), ...pathsOf(targets)] };
}
