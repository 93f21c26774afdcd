/** Works out which files `grep -l` lists. */
import type { Text } from '../../hooks/text.js';
import { known } from '../variables.js';
import { Arguments } from './arguments.js';
import type { Selection } from './found-files.js';
import { regExpOf } from './patterns.js';

const VALUED = '-e -f -m --regexp --file --include --exclude --exclude-dir';

/** Returns none if the patterns are known only at run time, because the files then are too. */
export function matchingFilesOf(args: readonly Text[]): Selection[] {
  const given = new Arguments(args, VALUED);
  if (!given.has('-l --files-with-matches') || given.has('-f --file -v --invert-match')) return [];
  const paths = [...given.operands];
  const patterns = given.valuesOf('-e --regexp');
  if (patterns.length === 0) patterns.push(...paths.splice(0, 1));
  if (patterns.some(({ computed }) => computed)) return [];
  const matches = (text: string): boolean =>
    patterns.some(({ value }) => mayMatch(value, given, text));
  if (!given.has('-r -R --recursive')) return paths.map((path) => ({ path, matches }));
  const namesOf = (options: string): string[] =>
    given.valuesOf(options).map(({ value }) => value.replace(/^\.\/|\/$/g, ''));
  const only = namesOf('--include');
  const tree = { except: namesOf('--exclude --exclude-dir'), ...(only.length > 0 && { only }) };
  return (paths.length > 0 ? paths : [known('.')]).map((path) => ({ path, tree, matches }));
}

/** A pattern that cannot be translated can match any file, so the edit that follows decides. */
function mayMatch(pattern: string, given: Arguments, text: string): boolean {
  try {
    return searchOf(pattern, given).test(text);
  } catch {
    return true;
  }
}

function searchOf(pattern: string, given: Arguments): RegExp {
  const flags = given.has('-i --ignore-case') ? 'im' : 'm';
  if (given.has('-F --fixed-strings')) return new RegExp(RegExp.escape(pattern), flags);
  return regExpOf(pattern, given.has('-E -P --extended-regexp') ? 'extended' : 'basic', flags);
}
