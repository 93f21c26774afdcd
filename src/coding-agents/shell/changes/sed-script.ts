/**
 * Evaluates the common commands of a `sed` script, and Perl's substitutions, on a text. It shows
 * whether an edit keeps a file's secrets. Any other command throws, so its result is unknown.
 */
import { type Dialect, regExpOf } from './patterns.js';

export interface ScriptOptions {
  readonly dialect: Dialect;
  /** Only what the script prints is output. */
  readonly isQuiet: boolean;
  /** The whole text is one record, as with `sed -z` and `perl -0`. */
  readonly isWhole: boolean;
  /** The script has no variable of the shell, so a `$` is the script's own. */
  readonly isLiteral?: boolean;
}

interface Line {
  text: string;
  readonly number: number;
  readonly isLast: boolean;
  isDeleted: boolean;
  /** What commands have printed for this line. */
  readonly output: string[];
}

type Selector = (line: Line) => boolean;
type Command = (line: Line) => void;

const BRACKETS: Readonly<Record<string, string>> = { '{': '}', '(': ')', '[': ']', '<': '>' };

export function runScript(script: string, options: ScriptOptions, text: string): string {
  const commands = new Parser(script, options.dialect, options.isLiteral === true).commands();
  const records = options.isWhole ? [text] : text.replace(/\n$/, '').split('\n');
  const output: string[] = [];
  for (const [at, record] of records.entries()) {
    const isLast = at === records.length - 1;
    const line = { text: record, number: at + 1, isLast, isDeleted: false, output };
    runAll(commands, line);
    if (!line.isDeleted && !options.isQuiet) output.push(line.text);
  }
  return output.join('\n');
}

function runAll(commands: readonly Command[], line: Line): void {
  for (const command of commands) if (!line.isDeleted) command(line);
}

class Parser {
  private at = 0;

  constructor(
    private readonly script: string,
    private readonly dialect: Dialect,
    private readonly isLiteral: boolean,
  ) {}

  /** Reads commands up to the end of the script or of the current block. */
  commands(): Command[] {
    const commands: Command[] = [];
    while (this.take(/[\s;]*(?:\}|$)/y) === undefined) {
      this.take(/[\s;]*/y);
      const selects = this.selector();
      const isNegated = this.take(/\s*!/y) !== undefined;
      const command = this.command(this.take(/\s*./y)?.trim());
      commands.push((line) => {
        if (selects(line) !== isNegated) command(line);
      });
    }
    return commands;
  }

  private selector(): Selector {
    const starts = this.address();
    if (starts === undefined) return () => true;
    if (this.take(/,/y) === undefined) return starts;
    const ends = this.address();
    if (ends === undefined) throw new Error('the range has an unknown end');
    let isInside = false;
    return (line) => {
      if (!isInside) {
        isInside = starts(line);
        return isInside;
      }
      isInside = !ends(line);
      return true;
    };
  }

  private address(): Selector | undefined {
    const number = this.take(/[1-9]\d*/y);
    if (number !== undefined) return (line) => line.number === Number(number);
    const lastLine = this.isLiteral ? /\$/y : /\$(?:(?=a[A-Z])|(?![\w({]{2}|[({A-Z]))/y;
    if (this.take(lastLine) !== undefined) return (line) => line.isLast;
    const delimiter = this.take(/\/|\\./y)?.at(-1);
    if (delimiter === undefined) return undefined;
    const pattern = regExpOf(this.until(delimiter), this.dialect, this.take(/I/y) ? 'i' : '');
    return (line) => pattern.test(line.text);
  }

  private command(name: string | undefined): Command {
    if (name === 's') return this.substitution();
    if (this.dialect === 'perl') throw new Error('the statement is unknown');
    switch (name) {
      case '{': {
        const commands = this.commands();
        return (line) => runAll(commands, line);
      }
      case 'd':
        return (line) => {
          line.isDeleted = true;
        };
      case 'p':
        return (line) => line.output.push(line.text);
      case 'a':
      case 'i':
      case 'c': {
        const text = this.take(/(?:\\.|[^\n])*/sy) ?? '';
        return (line) => {
          line.output.push(text);
          line.isDeleted = name === 'c';
        };
      }
      default:
        throw new Error('the command is unknown');
    }
  }

  private substitution(): Command {
    const opening = this.delimiter();
    const source = this.until(opening);
    // In Perl, a pattern in brackets is followed by a replacement with delimiters of its own.
    const isBracket = this.closingOf(opening) !== opening;
    if (isBracket) this.take(/\s*/y);
    const next = isBracket ? this.delimiter() : opening;
    const replacement = replacementOf(this.until(next), this.dialect);
    const flags = this.take(/[gipmsI]*(?=\s*(?:[;}\n]|$))/y);
    if (flags === undefined) throw new Error('the substitution has an unknown flag');
    const pattern = regExpOf(source, this.dialect, flags.replace('p', '').toLowerCase());
    return (line) => {
      const isPrinted = flags.includes('p') && line.text.search(pattern) >= 0;
      line.text = line.text.replace(pattern, replacement);
      if (isPrinted) line.output.push(line.text);
    };
  }

  private delimiter(): string {
    const delimiter = this.take(/[^\w\s\\]/y);
    if (delimiter === undefined) throw new Error('the substitution has an unknown delimiter');
    return delimiter;
  }

  private closingOf(opening: string): string {
    return (this.dialect === 'perl' && BRACKETS[opening]) || opening;
  }

  /** Reads a pattern or a replacement, and the delimiter that ends it. Brackets can nest. */
  private until(opening: string): string {
    const delimiter = this.closingOf(opening);
    let text = '';
    let depth = 0;
    while (depth > 0 || this.script[this.at] !== delimiter) {
      const token = this.take(/\\.|./sy);
      if (token === undefined) throw new Error('the command does not end');
      if (token === opening) depth += 1;
      else if (token === delimiter) depth -= 1;
      // In a basic expression, the backslash would turn a delimiter such as `|` into an operator.
      text += token === `\\${delimiter}` && this.dialect === 'basic' ? delimiter : token;
    }
    this.at += 1;
    return text;
  }

  private take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.at;
    const [match] = pattern.exec(this.script) ?? [];
    this.at += match?.length ?? 0;
    return match;
  }
}

/** Converts a replacement into the form that `String.replace` takes. */
function replacementOf(text: string, dialect: Dialect): string {
  return text.replace(/\\.|\$\{\d\}|\$[\d&]?|&/gs, (token) => {
    const digit = /\d/.exec(token)?.[0];
    if (token.startsWith('$')) {
      if (dialect !== 'perl' || token === '$') return `$${token}`;
      return digit === undefined ? '$&' : `$0${digit}`;
    }
    if (token === '&') return dialect === 'perl' ? token : '$&';
    if (digit !== undefined) return digit === '0' ? '$&' : `$0${digit}`;
    if (/[LUlu]/.test(token)) throw new Error('the replacement changes letter case');
    return token === '\\n' ? '\n' : token.slice(1).replace('$', '$$$$');
  });
}
