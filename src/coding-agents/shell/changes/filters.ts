/** Describes the programs that turn files or their input into a new text, such as `sed`. */
import { type TextEdit, UNKNOWN_EDIT } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/text.js';
import { known } from '../variables.js';
import { Arguments } from './arguments.js';
import { withoutChangedKeys } from './key-edits.js';
import { regExpOf } from './patterns.js';
import { runScript } from './sed-script.js';
import { translationOf } from './translation.js';

export interface Filter {
  /** Without any, the program reads its input. */
  readonly files: readonly Text[];
  /** Absent if the result has every line. */
  readonly edit?: TextEdit;
  /** Set if the result replaces the files: the suffix of their backups, which can be empty. */
  readonly backup?: string | undefined;
}

/** `-i` takes the rest of its argument as the suffix, also after other letters as in `-pi.bak`. */
const IN_PLACE = /^(?:(-[0-9alnprsuzE]*)i|--in-place=?)(.*)$/s;
/** The options of `grep` with which it outputs something other than the selected lines. */
const GREP_OTHER = '-o -c -l -L -q -m -f -w -x --only-matching --count --quiet --max-count --file';

export function filterOf(program: string, args: readonly Text[]): Filter | undefined {
  switch (program) {
    case 'cat':
    case 'tac':
    case 'uniq':
      return { files: new Arguments(args).operands };
    case 'sort':
      return { files: new Arguments(args, '-k -t -o --output').operands };
    case 'tr':
      return { files: [], edit: translationOf(args) };
    case 'grep':
    case 'egrep':
    case 'fgrep':
      return grepOf(program, args);
    case 'sed':
    case 'gsed':
      return sedOf(args);
    case 'perl':
    case 'ruby':
      return interpreterOf(program, args);
    case 'awk':
    case 'gawk':
      return awkOf(args);
    case 'jq':
    case 'yq':
      return queryOf(args);
    case 'dotenvx':
      return dotenvOf(args);
    default:
      return undefined;
  }
}

function grepOf(program: string, args: readonly Text[]): Filter {
  const given = new Arguments(args, '-e -f -m -A -B -C --regexp');
  const [patterns, files] = scriptsAndFiles(given, '-e --regexp');
  if (given.has(GREP_OTHER)) return { files, edit: UNKNOWN_EDIT };
  const isFixed = program === 'fgrep' || given.has('-F --fixed-strings');
  const isExtended = isFixed || program === 'egrep' || given.has('-E -P --extended-regexp');
  const flags = given.has('-i --ignore-case') ? 'i' : '';
  const isInverted = given.has('-v --invert-match');
  const edit: TextEdit = (text) => {
    const tests = patterns.map((pattern) =>
      isFixed
        ? new RegExp(RegExp.escape(pattern), flags)
        : regExpOf(pattern, isExtended ? 'extended' : 'basic', flags),
    );
    const isSelected = (line: string): boolean =>
      tests.some((test) => test.test(line)) !== isInverted;
    return text.split('\n').filter(isSelected).join('\n');
  };
  return { files, edit };
}

function sedOf(args: readonly Text[]): Filter {
  const { rest, backup } = inPlaceOf(args, true);
  const given = new Arguments(rest, '-e -f --expression --file');
  if (given.has('-f --file')) return { files: given.operands, edit: UNKNOWN_EDIT, backup };
  const [scripts, files] = scriptsAndFiles(given, '-e --expression');
  const options = {
    dialect: given.has('-E -r --regexp-extended') ? 'extended' : 'basic',
    isQuiet: given.has('-n --quiet --silent'),
    isWhole: given.has('-z --null-data'),
    isLiteral: args.every((arg) => !arg.computed || files.includes(arg)),
  } as const;
  return { files, backup, edit: (text) => runScript(scripts.join('\n'), options, text) };
}

function interpreterOf(program: string, args: readonly Text[]): Filter {
  const { rest, backup } = inPlaceOf(args, false);
  const given = new Arguments(rest, '-e -E -I -M');
  const [scripts, files] = scriptsAndFiles(given, '-e -E');
  if (program !== 'perl' || !given.has('-p')) return { files, edit: UNKNOWN_EDIT, backup };
  const options = { dialect: 'perl', isQuiet: false, isWhole: given.has('-0') } as const;
  return { files, backup, edit: (text) => runScript(scripts.join('\n'), options, text) };
}

function awkOf(args: readonly Text[]): Filter {
  const given = new Arguments(args, '-i -f -v -F --include');
  const isInPlace = given.valuesOf('-i --include').some(({ value }) => value === 'inplace');
  const [, files] = scriptsAndFiles(given, '-f');
  return { files, edit: UNKNOWN_EDIT, backup: isInPlace ? '' : undefined };
}

function queryOf(args: readonly Text[]): Filter {
  const isVariable = (at: number): boolean => /^--arg(?:json)?$/.test(args[at]?.value ?? '');
  const rest = args.filter((_, at) => !isVariable(at - 1) && !isVariable(at - 2));
  const given = new Arguments(rest, '--indent -I -o -p');
  const operands = given.operands.filter(({ value }, at) => at > 0 || !/^e(?:val)?$/.test(value));
  const [expression, ...files] = operands;
  return {
    files,
    edit: (text) => withoutChangedKeys(expression?.value ?? '.', text),
    backup: given.has('-i --inplace --in-place') ? '' : undefined,
  };
}

/** `dotenvx set` replaces one variable, whose value can have several lines if it is quoted. */
function dotenvOf(args: readonly Text[]): Filter | undefined {
  const given = new Arguments(args, '-f --env-file');
  const [verb, key] = given.operands;
  if (verb?.value !== 'set' || key === undefined) return undefined;
  const files = given.valuesOf('-f --env-file');
  const start = String.raw`^[ \t]*(?:export +)?${RegExp.escape(key.value)} *= *`;
  const variable = new RegExp(`${start}(?:"[^"]*"|'[^']*'|.*)`, 'gm');
  return {
    files: files.length > 0 ? files : [known('.env')],
    edit: key.computed ? UNKNOWN_EDIT : (text) => text.replace(variable, ''),
    backup: '',
  };
}

/** The first operand is the script, unless one of `options` supplies it. */
function scriptsAndFiles(given: Arguments, options: string): [string[], Text[]] {
  const scripts = given.valuesOf(options);
  const files = [...given.operands];
  if (scripts.length === 0) scripts.push(...files.splice(0, 1));
  return [scripts.map(({ value }) => value), files];
}

/** Takes `-i` out of the arguments. With `mayBeApart`, its suffix can follow it, as on macOS. */
function inPlaceOf(args: readonly Text[], mayBeApart: boolean): { rest: Text[]; backup?: string } {
  const at = args.findIndex(({ value }) => IN_PLACE.test(value));
  const [match, letters = '-', suffix = ''] = IN_PLACE.exec(args[at]?.value ?? '') ?? [];
  if (match === undefined) return { rest: [...args] };
  const next = args[at + 1]?.value ?? '-';
  const isApart = mayBeApart && suffix === '' && /^(?:\.\w+)?$/.test(next) && at + 3 < args.length;
  const others = letters === '-' ? [] : [{ value: letters, computed: false }];
  return { rest: args.toSpliced(at, isApart ? 2 : 1, ...others), backup: isApart ? next : suffix };
}
