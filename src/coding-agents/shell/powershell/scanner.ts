/**
 * The lowest layer of the PowerShell parser: a position in the source, with methods to consume
 * text. A syntax error is only noted, so that the rest is still read.
 */
import { COMMAND_BYTES_MAX, tooDeep } from '../../hooks/actions.js';
import { tooLarge } from '../programs.js';

/** The deepest nesting: far beyond real commands, and well within the stack. */
export const NESTING_MAX = 100;
const BLANK = /[^\S\r\n]+|`\r?\n|#[^\r\n]*/y;
const NEWLINES = /[\r\n]+/y;

export class Scanner {
  at = 0;
  hasErrors = false;
  private nesting = 0;
  private nodeCount = 0;

  constructor(readonly source: string) {}

  /** The next character, or an empty string at the end. */
  get next(): string {
    return this.source.charAt(this.at);
  }

  /** Whether the sticky `pattern` matches here. Consumes nothing. */
  sees(pattern: RegExp): boolean {
    pattern.lastIndex = this.at;
    return pattern.test(this.source);
  }

  /** Consumes and returns the match of a text or a sticky pattern. */
  take(pattern: RegExp | string): string | undefined {
    const start = this.at;
    if (typeof pattern !== 'string') {
      if (!this.sees(pattern)) return undefined;
      this.at = pattern.lastIndex;
    } else if (this.source.startsWith(pattern, start)) this.at += pattern.length;
    else return undefined;
    return this.source.slice(start, this.at);
  }

  /** Like `take`, after any blank lines. Consumes nothing if there is no match. */
  takeAhead(pattern: RegExp | string): string | undefined {
    const start = this.at;
    this.skipLines();
    const taken = this.take(pattern);
    if (taken === undefined) this.at = start;
    return taken;
  }

  expect(pattern: RegExp | string): boolean {
    const isFound = this.takeAhead(pattern) !== undefined;
    this.hasErrors ||= !isFound;
    return isFound;
  }

  /** Skips spaces, comments and line continuations. */
  skipBlanks(): void {
    for (;;) {
      if (this.take('<#')) this.takeThrough('#>');
      else if (!this.take(BLANK)) return;
    }
  }

  skipLines(): void {
    do this.skipBlanks();
    while (this.take(NEWLINES));
  }

  /** Consumes the text up to and including `closer`, and returns what precedes it. */
  takeThrough(closer: string): string {
    const start = this.at;
    const end = this.source.indexOf(closer, start);
    this.hasErrors ||= end < 0;
    this.at = end < 0 ? this.source.length : end + closer.length;
    return this.source.slice(start, end < 0 ? undefined : end);
  }

  /**
   * Counts a node toward the limit. Only here-strings may exceed a command's size, so the rest need
   * not be read to the end.
   */
  count(): void {
    this.nodeCount += 1;
    if (this.nodeCount > COMMAND_BYTES_MAX) throw tooLarge(COMMAND_BYTES_MAX);
  }

  nested<Result>(work: () => Result): Result {
    this.nesting += 1;
    this.count();
    this.requireShallow(0);
    const result = work();
    this.nesting -= 1;
    return result;
  }

  requireShallow(levels: number): void {
    if (this.nesting + levels <= NESTING_MAX) return;
    throw tooDeep();
  }
}
