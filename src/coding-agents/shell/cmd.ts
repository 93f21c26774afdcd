/**
 * Finds the commands and files in a line of Windows `cmd`. Each command is translated into its
 * POSIX equivalent, such as `rm -r` for `rd /s`, and passed to a `Runner`, so that one policy
 * covers both. Nothing is executed.
 */
import type { Text } from '../hooks/files.js';
import { concat, either, flat, mapped, opaque, type Value } from './powershell/values.js';
import { type Runner, requireDepth } from './runner.js';
import { guessesOf, known, requireSmallValue, unknown } from './variables.js';
import { environmentVariable, nativeArgument, windowsProgram, withSlashes } from './windows.js';
import { requireFewArguments } from './words.js';

const TOKEN = /&&?|\|\|?|[()\n]|\d?>&\d|\d?>>?|<|(?:"[^"\n]*"?|\^.|[^\s&|()<>"])+/gs;
const SEPARATOR = /^(?:&&?|\|\|?|\n)$/;
const VARIABLE = /(%\w+%|![a-z_]\w*!|%%?(?:~[a-z]*)?[a-z](?!\w)|\$\(…\)|\$\w+)/i;
const SWITCHES = /^(?:\/{1,2}-?[a-z?](?::?-?[a-z])?)+$/i;
/** The commands that only need another name. */
const RENAMED: Readonly<Record<string, string>> = {
  type: 'cat',
  more: 'cat',
  dir: 'ls',
  md: 'mkdir',
  mkdir: 'mkdir',
  copy: 'cp',
  xcopy: 'cp',
  move: 'mv',
  ren: 'mv',
  rename: 'mv',
  cd: 'cd',
  chdir: 'cd',
  pushd: 'pushd',
};

/** One command of the line, with its redirections. */
interface Step {
  readonly words: string[];
  readonly redirects: [operator: string, target: string][];
  /** The separator that follows. */
  operator: string;
}

/**
 * Passes each command to `runner`. If `isComputed`, the source has placeholders such as `$NAME`
 * from the calling shell.
 */
export function readCmd(source: string, runner: Runner, isComputed: boolean): void {
  const steps = stepsIn(source);
  const reader = new Reader(runner, isComputed);
  const { flow, pipe } = runner;
  const { isPrinted } = pipe;
  const operators = steps.map(({ operator }) => operator);
  flow.chain(steps, operators, (step) => {
    const next = step.operator === '|' ? steps[steps.indexOf(step) + 1]?.words[0] : 'more';
    const isRedirected = step.redirects.some(([operator]) => /^1?>/.test(operator));
    pipe.isPrinted = isPrinted && !isRedirected && /^(?:more|find|findstr|sort)$/i.test(next ?? '');
    reader.step(step);
  });
  pipe.isPrinted = isPrinted;
}

/**
 * Splits the source into commands. Parentheses only separate commands, except around the items of
 * `for`.
 */
function stepsIn(source: string): Step[] {
  let step: Step = { words: [], redirects: [], operator: '&' };
  const steps = [step];
  let redirect: string | undefined;
  let isInSet = false;
  for (const [token] of source.matchAll(TOKEN)) {
    isInSet ||= token === '(' && /^in$/i.test(step.words.at(-1) ?? '');
    if (isInSet) {
      step.words.push(token);
      isInSet = token !== ')';
    } else if (redirect !== undefined) {
      step.redirects.push([redirect, token]);
      redirect = undefined;
    } else if (SEPARATOR.test(token) || token === ')') {
      step.operator = token;
      step = { words: [], redirects: [], operator: '&' };
      requireFewArguments(steps.push(step));
    } else if (/^(?:\d?>>?|<)$/.test(token)) redirect = token;
    else if (token !== '(' && !/^\d?>&/.test(token)) requireFewArguments(step.words.push(token));
  }
  return steps;
}

/** Reads the commands in order, and tracks the variables that `set` and `for` assign. */
class Reader {
  private readonly variables = new Map<string, Value>();
  /** The arguments of the previous command, if it is piped into this one. */
  private input: Text[] = [];

  constructor(
    private readonly runner: Runner,
    private readonly isComputed: boolean,
  ) {}

  step(step: Step): void {
    const { files, pipe } = this.runner;
    this.command(step.words, step, 0);
    const isEcho = step.operator === '|' && /^@?echo$/i.test(step.words[0] ?? '');
    this.input = isEcho ? [this.value(step.words.slice(1).join(' '))] : [];
    for (const [operator, target] of step.redirects) {
      for (const path of flat([mapped(this.value(target), withSlashes)])) {
        if (/^nul$/i.test(path.value)) continue;
        if (operator === '<') files.add('file:read', path, { printed: pipe.isPrinted });
        else if (operator.endsWith('>>')) files.add('file:write', path);
        else files.addOverwrite(path);
        if (operator !== '<') files.changes.redirect(path, [], operator.endsWith('>>'));
      }
    }
  }

  private command([first, ...rest]: readonly string[], key: object, depth: number): void {
    if (first === undefined) return;
    requireDepth(depth);
    // As in `rd/s/q` and `cd..`.
    const [, builtIn, attached] =
      /^@?(rd|rmdir|del|erase|dir|cd)([/\\].*|\.\.)$/i.exec(first) ?? [];
    const program = mapped(this.value(builtIn ?? first.replace(/^@/, '')), windowsProgram);
    const words = attached === undefined ? rest : [attached, ...rest];
    const inner = this.innerOf(program.value, words);
    // The inner command may not run, so it has no part in a chain.
    if (inner !== undefined) this.command(inner, {}, depth + 1);
    else if (!/^(?:rem|::.*)$/.test(program.value)) {
      this.runner.run(this.equivalentOf(program, words), key, this.input);
    }
  }

  /** The command inside `if`, `for`, `call` or `start`. */
  private innerOf(keyword: string, words: readonly string[]): readonly string[] | undefined {
    if (keyword === 'call' || keyword === 'else') return words;
    if (keyword === 'for') return this.loop(words);
    if (keyword === 'start') {
      const isOption = (word: string, at: number): boolean =>
        word.startsWith('/') ||
        (at === 0 && word.startsWith('"')) ||
        /^\/d$/i.test(words[at - 1] ?? '');
      return words.slice(words.findIndex((word, at) => !isOption(word, at)));
    }
    if (keyword !== 'if') return undefined;
    const test = words.slice(words.findIndex((word) => !/^(?:\/i|not)$/i.test(word)));
    if (/^(?:exist|defined|errorlevel)$/i.test(test[0] ?? '')) return test.slice(2);
    // The comparison is one word in `a==b`, and up to three with spaces or `EQU`.
    const length = [1, 2].find((count) => /.==./.test(test.slice(0, count).join(''))) ?? 3;
    return test.slice(length);
  }

  /** Assigns the variable of a `for` loop, and returns the loop's command. */
  private loop(words: readonly string[]): readonly string[] {
    const open = words.indexOf('(');
    const close = words.indexOf(')');
    if (open < 2 || close < open) {
      this.runner.unknown();
      return [];
    }
    const options = words.slice(0, open - 2).map((word) => word.toLowerCase());
    const set = words.slice(open + 1, close);
    const command = /^['`](.*)['`]$/s.exec(set.join(' '))?.[1];
    if (command !== undefined) this.runner.run([known('cmd'), known('/c'), known(command)]);
    const items = set.flatMap((word) => word.split(',')).map((word) => this.value(word));
    if (options.includes('/f') && command === undefined) this.runner.run([known('cat'), ...items]);
    const root = options.includes('/r') ? (words[options.indexOf('/r') + 1] ?? '') : undefined;
    const found = (item: Value): Value =>
      concat([
        /^[%/]\w?$/.test(root ?? '') ? known('.') : this.value(root ?? '.'),
        known(item.value === '*' ? '/*' : '/{}'),
      ]);
    const values = root === undefined ? items : items.map(found);
    const name = `%${words[open - 2]?.at(-1)}`;
    this.variables.set(name, options.includes('/f') ? opaque() : either(values));
    return words.slice(close + 2);
  }

  private equivalentOf(program: Value, words: readonly string[]): Text[] {
    const name = program.value.slice(program.value.lastIndexOf('/') + 1);
    const switches = words
      .filter((word) => SWITCHES.test(word))
      .join('')
      .toLowerCase();
    const operands = words.filter((word) => !SWITCHES.test(word));
    const paths = (): Value[] =>
      flat(operands.map((word) => mapped(this.value(word), withSlashes)));
    const isTree = switches.includes('/s');
    if (switches.includes('/?')) return [program, known('--help')];
    switch (name) {
      case 'rd':
      case 'rmdir':
        return [...(isTree ? ['rm', '-r'] : ['rmdir']).map(known), ...paths()];
      case 'del':
      case 'erase':
        if (!isTree) return [known('rm'), ...paths().map((path) => mapped(path, allFiles))];
        return [known('rm'), known('-r'), ...paths().map((path) => mapped(path, searched))];
      case 'set':
        return this.set(words);
      default: {
        if (!Object.hasOwn(RENAMED, name)) {
          const native = (text: string): string => nativeArgument(name, text);
          return [program, ...words.map((word) => mapped(this.value(word), native))];
        }
        // Without a directory, `cd` only prints the current one.
        const isPwd = RENAMED[name] === 'cd' && operands.length === 0;
        return [known(isPwd ? 'pwd' : (RENAMED[name] ?? name)), ...paths()];
      }
    }
  }

  /**
   * Applies `set`. `cmd` expands a whole line before it runs, so the variable may have its earlier
   * value.
   */
  private set(words: readonly string[]): Text[] {
    const [, name, value] = /^"?(\w+)=(.*)$/s.exec(words.join(' ')) ?? [];
    if (name === undefined)
      return ['printenv', ...words.map((one) => one.toUpperCase())].map(known);
    const key = name.toUpperCase();
    const assigned = this.value(value ?? '');
    requireSmallValue(assigned);
    this.variables.set(key, either([this.value(`%${key}%`), assigned], `$${key}`));
    this.runner.flow.export(key, [assigned]);
    return [known('export'), known(key)];
  }

  /** Removes a word's quotes and escapes, and expands its variables. */
  private value(word: string): Value {
    const plain = word.replace(/"([^"]*)"?|\^(.)/gs, '$1$2');
    const parts = plain.split(VARIABLE).map((part, at): Value => {
      if (at % 2 === 0) return known(part);
      if (part.startsWith('$')) return this.isComputed ? unknown(part) : known(part);
      if (!/[%!]$/.test(part)) return this.variables.get(`%${part.at(-1)}`) ?? known(part);
      const name = part.slice(1, -1).toUpperCase();
      return this.variables.get(name) ?? environmentVariable(name, this.runner.flow.workspace);
    });
    this.runner.flow.work.spendOnWords(flat(parts).flatMap(guessesOf));
    return concat(parts);
  }
}

function allFiles(path: string): string {
  return path.replace(/(?<=^|\/)\*\.\*$/, '*');
}

/**
 * Marks a pattern as a selection of files. `del /s` looks for a pattern in every directory below,
 * as `find` does.
 */
function searched(path: string): string {
  return allFiles(path).replace(/(?<=^|\/)(?!\*$)[^/*]*\*[^/]*$/, '{}');
}
