/**
 * Locates the secrets in a shell command. Only literal text inside one word can be a secret, so
 * operators, variables and substitutions always stay visible.
 */
import { allMatches } from '#runtime/text/all-matches.js';
import type { Masking } from '../masking.js';
import type { Range } from '../patterns.js';
import { programOf, secretArguments } from './program-arguments.js';
import { assignmentsIn, isOpaque, isPath, statementsIn, withoutCode } from './secret-values.js';
import { commandsOf, type SimpleCommand, type Text, textOf } from './shell-lexer.js';

export interface Secret {
  /** Without quotes and escapes. */
  readonly value: string;
  /** Its characters in the source. Quotes between them are not part of it. */
  readonly ranges: readonly Range[];
}

export type Matcher = Masking['matchesIn'];

/** Each level of quoted scripts reads their text once more. */
const NESTING_MAX = 6;
const SHELL = /^(?:(?:ba|da|k|z|a|fi)?sh|su)$/;
/** These join their arguments and have a shell parse them again. */
const REPARSES = new Set(['eval', 'ssh', 'watch']);
const SHELL_SYNTAX = /[\s;|&`<>]|\$\(|\\n/;
/** A variable in the position of a program or script. */
const RUN_VARIABLE = new RegExp(
  '(?:^|[;&|(`]|(?<!\\\\)\\n|\\b(?:eval|exec|sudo|then|do)|' +
    'sh -[a-z]{0,4}c|sh <<<|ssh [\\w@.]{1,64})[ \\t]{0,8}["\']?\\$\\{?(\\w+)',
  'g',
);
const PIPED_VARIABLE = /\$\{?(\w{1,128})[}"']{0,2} ?\| ?(?:sudo )?(?:ba|z)?sh\b/g;
/** The start of a text that holds a command, as in `--rsh='sshpass …'`. */
const NAME = /^[\w-]+=/;
/** After these, a whole quoted `NAME=VALUE` is one assignment and not a script. */
const BEFORE_ASSIGNMENT = /^(?:export|env|-e|--env|--build-arg|--set|-var|-F|--data-urlencode)$/;

export function secretsInScript(source: string, matcher: Matcher): Secret[] {
  const finder = new Finder(source, matcher);
  finder.script(textOf(source), 0, true);
  return finder.secrets;
}

/** For text that may or may not be a command, such as a URL or the argument of a tool. */
export function secretsInText(source: string, matcher: Matcher): Secret[] {
  const finder = new Finder(source, matcher);
  finder.text(textOf(source), 0, true);
  return finder.secrets;
}

class Finder {
  readonly secrets: Secret[] = [];
  /** The value of such a variable is code, whatever its name is. */
  private readonly runVariables: ReadonlySet<string | undefined>;

  constructor(
    source: string,
    private readonly matcher: Matcher,
  ) {
    const uses = [RUN_VARIABLE, PIPED_VARIABLE].flatMap((pattern) => allMatches(source, pattern));
    this.runVariables = new Set(uses.map(([, name]) => name));
  }

  /**
   * Returns whether it reads a secret from standard input. `isCertain` is false inside a text that
   * only might be a script.
   */
  script(source: Text, depth: number, isCertain: boolean): boolean {
    const results = commandsOf(source).map((command) => this.command(command, depth, isCertain));
    return results.includes(true);
  }

  /** Without `usesPatterns`, they were already applied to the text around it. */
  text(text: Text, depth: number, usesPatterns: boolean): void {
    const { value } = text;
    if (usesPatterns) {
      const ranges = [...this.matcher(value), ...statementsIn(value)];
      for (const range of ranges) this.add(text, withoutCode(value, range));
    }
    if (depth < NESTING_MAX && /\s/.test(value)) this.script(text, depth + 1, false);
  }

  private command(command: SimpleCommand, depth: number, isCertain: boolean): boolean {
    const { words, inputs, others, piped } = command;
    const values = words.map(({ value }) => value);
    const programs = values.map((value) => programOf(isCertain ? value : value.replace(NAME, '')));
    const shellAt = indexOrInfinity(programs, (program) => SHELL.test(program));
    const reparsedAt = indexOrInfinity(programs, (program) => REPARSES.has(program));
    const scriptAt = values.findIndex((one, at) => at > shellAt && /^-[a-z]*c$/.test(one)) + 1;
    const { found, ...usage } = secretArguments(values, programs);
    let { readsSecret } = usage;
    const offsets = new Map(found.map(({ index, offset }) => [index, offset]));
    for (const [index, word] of words.entries()) {
      const isScript = (index === scriptAt && index > 0) || index > reparsedAt;
      const offset = index === scriptAt ? undefined : offsets.get(index);
      if (offset !== undefined) this.addValue(word, [offset, word.value.length], isScript);
      if (isScript && SHELL_SYNTAX.test(word.value) && depth < NESTING_MAX) {
        readsSecret = this.script(word, depth + 1, isCertain) || readsSecret;
      } else if (offset === undefined) this.word(word, values[index - 1], depth, isCertain);
    }
    if (isCertain) this.acrossWords(words);
    const runsInput = Math.min(shellAt, reparsedAt) < Infinity && scriptAt === 0;
    const isScriptInput = runsInput && shellAt < Infinity && !programs.includes('sudo');
    const secretInputs = readsSecret && !isScriptInput ? [...inputs, ...printedBy(piped)] : [];
    for (const input of secretInputs) {
      this.addValue(input, withoutCode(input.value, [0, input.value.trimEnd().length]), runsInput);
    }
    for (const input of inputs) {
      if (runsInput && depth < NESTING_MAX) this.script(input, depth + 1, isCertain);
      else this.text(input, depth, isCertain);
    }
    for (const other of others) this.text(other, depth, isCertain);
    return readsSecret && piped === undefined && inputs.length === 0;
  }

  private word(word: Text, previous: string | undefined, depth: number, isCertain: boolean): void {
    const { value, starts, ends } = word;
    const blankAt = value.search(/\s/);
    for (const { name, range } of assignmentsIn(value)) {
      const [start, end] = range;
      if (this.runVariables.has(name) && !isOpaque(value.slice(start, end))) {
        if (depth < NESTING_MAX) this.script(word, depth + 1, false);
        return;
      }
      // In prose and program code, `sort_key=name` is common.
      if (!isCertain && !/^-|^[A-Z\d_]+$/.test(name)) continue;
      const isQuotedValue = start <= blankAt && starts[start] !== ends[start - 1];
      const isEscaped = (ends[blankAt] ?? 0) - (starts[blankAt] ?? 0) > 1;
      const isWhole = isQuotedValue || isEscaped || BEFORE_ASSIGNMENT.test(previous ?? '');
      const isCode =
        /^-[ce]$/.test(previous ?? '') && /\(.*\)/.test(value.slice(start, start + 256));
      if ((blankAt < 0 || isWhole) && (!isCode || /^[A-Z\d_]+$/.test(name))) {
        this.add(word, [start, end]);
      }
    }
    this.text(word, depth, isCertain);
  }

  /** A name and its value can be separate words, as in `echo password: …`. */
  private acrossWords(words: readonly Text[]): void {
    if (words.length < 2) return;
    const joined = words.map(({ value }) => value).join(' ');
    const starts = new Set<number>();
    for (const range of this.matcher(joined)) starts.add(withoutCode(joined, range)[0]);
    const certain = this.matcher(joined, true).toReversed();
    let at = 0;
    for (const [index, word] of words.entries()) {
      const { value } = word;
      while ((certain.at(-1)?.[0] ?? Infinity) < at + value.length) {
        const [start = at, end = at] = certain.pop() ?? [];
        if (start < at || end > at + value.length) continue;
        this.add(word, withoutCode(value, [start - at, end - at]));
      }
      const isName = /^-|^\w+=$/.test(words[index - 1]?.value ?? '-');
      const isValue = /^[^\s-]\S*$/.test(value) && /[\dA-Z]/.test(value) && !isPath(value);
      if (starts.has(at) && isValue && !isName) this.addValue(word, [0, value.length], true);
      at += value.length + 1;
    }
  }

  /** If a shell parses the value again, only the text up to its first operator is data. */
  private addValue(text: Text, [start, end]: Range, isReparsed: boolean): void {
    const value = text.value.slice(start, end);
    const quoted = isReparsed ? /^(?:'[^']*'|"[^"$`]*")$/.exec(value) : null;
    if (quoted !== null) this.add(text, [start + 1, end - 1]);
    else {
      const length = isReparsed ? value.search(SHELL_SYNTAX) : -1;
      this.add(text, [start, length < 0 ? end : start + length]);
    }
  }

  /** Adds each run of literal characters. */
  private add({ value, starts, ends }: Text, [from, to]: Range): void {
    let ranges: [number, number][] = [];
    let runStart = from;
    for (let at = from; at <= to; at += 1) {
      const start = at < to ? (starts[at] ?? -1) : -1;
      const last = ranges.at(-1);
      if (start < 0) {
        const run = value.slice(runStart, at);
        const isSeparator = run.length < to - from && /^[:/@ ]$/.test(run);
        if (last !== undefined && !isSeparator) this.secrets.push({ value: run, ranges });
        ranges = [];
        runStart = at + 1;
      } else if (last?.[1] === start) last[1] = ends[at] ?? start;
      else ranges.push([start, ends[at] ?? start]);
    }
  }
}

function indexOrInfinity(items: readonly string[], test: (item: string) => boolean): number {
  const index = items.findIndex(test);
  return index < 0 ? Infinity : index;
}

/** The words that `echo` or `printf` writes into a pipe, also through `base64` or `tr`. */
function printedBy(command: SimpleCommand | undefined): Text[] {
  const isFilter = /^(?:base64|tr)$/.test(command?.words[0]?.value ?? '');
  const { words = [], inputs = [] } = (isFilter ? command?.piped : command) ?? {};
  const at = words.findIndex(({ value }) => /^(?:echo|printf|yes)$/.test(programOf(value)));
  if (at < 0) return inputs;
  return words.slice(at + 1).filter(({ value }) => !/^(?:-[neE]+|(?:%s|\\n|:)+)$/.test(value));
}
