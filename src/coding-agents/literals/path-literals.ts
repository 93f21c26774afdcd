/**
 * Warns about the paths in a rule that the hook never reports in that spelling, such as `~/.ssh` in
 * `context.path`, and suggests a condition that works.
 *
 * A literal is a string in a Cedar rule. Its `parts` are the texts around a pattern's wildcards. To
 * check one, it is typed as a sample call, with the word `FILLER` for each wildcard, and analyzed
 * by the hook's own code (`samples.ts`).
 */
import type { ContextLiteral } from '#policy/validation/request-spelling.js';
import { isRooted, isWindowsPath } from '../hooks/paths.js';
import { advice, literalText, quoted, stringCondition } from './conditions.js';
import { patternOfPathExpression } from './other-syntax.js';
import {
  FILLER,
  isLike,
  POSIX_DEVICE,
  sampleRequests,
  valuesIn,
  WINDOWS_DEVICE,
} from './samples.js';

/** The form of each field that holds a path, worded to follow the field's name. */
export const PATH_FORMS: ReadonlyMap<string, string> = new Map([
  ['path', 'is an absolute path with /'],
  ['directory', 'is an absolute path with /'],
  ['project', 'is an absolute path with /'],
  ['homePath', 'is a path with / that starts with ~'],
  ['projectPath', 'is a path with / that is relative to the project'],
]);

/** The ways to write the home directory, also after a leading wildcard. */
const HOME = new RegExp(
  String.raw`^(?:${FILLER})?(?:~|\$HOME|\$\{HOME\}|%USERPROFILE%)(?=[/\\]|${FILLER}|$)`,
);
/** The alternatives of a glob, which Cedar takes literally. */
const ALTERNATIVES = /\{([^{},]*),[^{}]*\}/;
/** Files behind `ssh` have paths of this form. */
const REMOTE = 'ssh:';

export function pathWarning(literal: ContextLiteral): string | undefined {
  const { field } = literal;
  const plain = patternOfPathExpression(literal.parts.join('*'));
  if (plain !== undefined) {
    const asPattern = { field, parts: plain.split('*'), isPattern: true };
    const meant = pathCorrection(asPattern) ?? advice(stringCondition(field, plain));
    const never = `never matches ${literalText(literal)}, which is a regular expression`;
    return `context.${field} ${never}: ${meant}`;
  }
  const correction = pathCorrection(literal);
  if (correction === undefined) return globWarning(literal);
  const never = `${literal.isPattern ? 'never matches' : 'is never'} ${literalText(literal)}`;
  return `context.${field} ${PATH_FORMS.get(field)}, and ${never}: ${correction}`;
}

/** Warns about two stars and a slash. In a glob, they also stand for no directory at all. */
function globWarning(literal: ContextLiteral): string | undefined {
  const { field, parts, isPattern } = literal;
  const pattern = parts.join('*');
  const isAtStart = field === 'projectPath' && pattern.startsWith('**/');
  if (!isPattern || (!isAtStart && !pattern.includes('/**/'))) return undefined;
  const correction = stringCondition(isAtStart ? 'path' : field, pattern.replaceAll('/**/', '/*'));
  return `** in ${literalText(literal)} stands for at least one directory: ${advice(correction)}`;
}

export function fileWarning(id: string, isGroup: boolean): string | undefined {
  const file = `File::${quoted(id)}`;
  // An author who writes `in` means what is below a directory.
  const parts = (isGroup && !id.includes('*') ? `${id.replace(/[/\\]$/, '')}/*` : id).split('*');
  const isPattern = parts.length > 1;
  const correction = pathCorrection({ field: 'path', parts, isPattern });
  if (!isPattern) {
    if (correction === undefined) return undefined;
    const never = `${file} matches no file, whose ID is an absolute path: ${correction}`;
    const mayBeDirectory = /(?:^|\/)\.?[^./\\]+$/.test(id);
    const below = pathCorrection({ field: 'path', parts: [`${id}/`, ''], isPattern: true });
    return mayBeDirectory && below ? `${never}, or for a directory ${below}` : never;
  }
  const reason = id.includes('*')
    ? `* is not a wildcard in ${file}`
    : `no other file is in ${file}`;
  return `${reason}: ${correction ?? advice(stringCondition('path', parts.join('*')))}`;
}

/** Returns advice, or undefined if the literal matches what the hook reports for its path. */
function pathCorrection({ field, parts }: ContextLiteral): string | undefined {
  const written = parts.join(FILLER);
  // The hook leaves the relative fields empty for a path elsewhere.
  if (parts.join('') === '' || written.startsWith(REMOTE)) return undefined;
  const [, first] = ALTERNATIVES.exec(written) ?? [];
  if (first !== undefined) {
    const one = stringCondition(field, written.replace(ALTERNATIVES, first));
    return `${advice(one)}, and join the other alternatives with ||`;
  }
  const path = intendedPath(field, written);
  const isWindows = isWindowsPath(path) || path.includes('\\');
  const requests = sampleRequests('read', path, isWindows ? WINDOWS_DEVICE : POSIX_DEVICE);
  const reported = field === 'homePath' || field === 'projectPath' ? field : 'path';
  const values = valuesIn(requests, reported);
  if (requests.length === 0 || values.some((value) => isLike(value, parts))) return undefined;
  // A slash at the end means what is below a directory.
  const below = /[^/\\][/\\]$/.test(written) && !['directory', 'project'].includes(field);
  const conditionOn = (name: string, value: string): string =>
    advice(stringCondition(name, below ? `${value}/*` : value));
  const [absolute = ''] = valuesIn(requests, 'path');
  const [inProject = ''] = valuesIn(requests, 'projectPath');
  const [inHome = ''] = valuesIn(requests, 'homePath');
  const anywhere = field === 'directory' || field === 'project' ? field : 'path';
  if (inProject !== '') {
    if (field === 'projectPath') return conditionOn(field, inProject);
    return conditionOn(anywhere, inProject.startsWith(FILLER) ? inProject : `*/${inProject}`);
  }
  if (inHome === '' || (reported === 'path' && isRooted(path))) {
    return conditionOn(anywhere, absolute);
  }
  return anywhere === 'path'
    ? conditionOn('homePath', inHome)
    : conditionOn(anywhere, inHome.replace('~', '*'));
}

/** The path as a tool would get it. A relative one is in the project. */
function intendedPath(field: string, written: string): string {
  if (HOME.test(written)) return written.replace(HOME, '~').replace(`~${FILLER}`, `~/${FILLER}`);
  if (field === 'projectPath') return written.replace(/^\/(?!Users\/|home\/)/, '');
  return field === 'homePath' && !isRooted(written) ? `~/${written}` : written;
}
