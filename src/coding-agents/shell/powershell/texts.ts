/**
 * Parses PowerShell's strings, here-strings, bare words and variables, as one layer of the parser
 * (`parser.ts`). PowerShell also accepts typographic quotes.
 *
 * A here-string (`@"…"@`) is called a document below. `sees` tests the source at the current
 * position, and `take` also consumes the match.
 */
import { Scanner } from './scanner.js';
import { type Group, literal, type Node, type TextNode } from './syntax.js';

type Parts = (string | Node)[];

const SINGLE = /['‘-‛]/y;
const DOUBLE = /["“-„]/y;
const IN_SINGLE = /[^'‘-‛]*/y;
const IN_DOUBLE = /[^"“-„`$]+/y;
const IN_DOCUMENT = /[^`$\r\n]+|[\r\n]/y;
const IN_WORD = /[^\s{}();,|&'‘-‛"“-„`$]+/y;
const DOCUMENT_START = /@['‘-‛"“-„][^\S\r\n]*\r?\n/y;
const SINGLE_DOCUMENT_END = /\r?\n['‘-‛]@/g;
const DOUBLE_DOCUMENT_END = /(?<=\n)["“-„]@|\r?\n["“-„]@/y;
/**
 * Matches a variable. The range has most alphabets, and Unicode's class of letters would slow every
 * hook's start.
 */
const VARIABLE =
  /\$(?:\{[^{}\n]+\}|[$^?]|[\w\xc0-\u1fff][\w\xc0-\u1fff?]*(?::[\w\xc0-\u1fff?]+)?)/y;
const CODE_POINT = /u\{(?:10|0?[\da-f])?[\da-f]{1,4}\}/iy;
const ESCAPES = { from: '0abefnrtv', to: '\0\x07\b\x1b\f\n\r\t\v' };

export const WORD_END = /[\s{}();,|&]|$/y;

export abstract class TextParser extends Scanner {
  /** Parses statements up to and including `closer`. */
  protected abstract group(closer: string): Group;

  protected variable(): Node | undefined {
    const written = this.take(VARIABLE);
    if (written === undefined) return undefined;
    const name = written.replace(/^\$\{(.*)\}$|^\$/, '$1').toLowerCase();
    return { type: 'variable', name: name.replace(/^(?:global|script|local|private|using):/, '') };
  }

  protected quoted(): TextNode | undefined {
    const start = this.take(DOCUMENT_START);
    if (start !== undefined) return /["“-„]/.test(start) ? this.document() : this.plainDocument();
    const parts: Parts = [];
    const pos = this.at + 1;
    if (!this.addQuoted(parts)) return undefined;
    // A patch holds the contents of files, as a here-string does.
    const isPatch = this.source.startsWith('*** Begin Patch', pos);
    return { type: 'text', parts, ...(isPatch && { document: { pos, end: this.at - 1 } }) };
  }

  /** A bare word, which can contain quotes and variables. */
  protected word(): TextNode {
    const parts: Parts = [];
    while (!this.sees(WORD_END) && !this.sees(/`\r?\n/y)) {
      if (!this.addQuoted(parts)) parts.push(this.take(IN_WORD) ?? this.expansion());
    }
    return { type: 'text', parts };
  }

  private addQuoted(parts: Parts): boolean {
    const quote = [SINGLE, DOUBLE].find((one) => this.take(one));
    if (quote === undefined) return false;
    while (this.next !== '') {
      if (this.take(quote)) {
        const doubled = this.take(quote);
        if (doubled === undefined) return true;
        parts.push(doubled);
      } else parts.push(this.take(quote === SINGLE ? IN_SINGLE : IN_DOUBLE) ?? this.expansion());
    }
    this.hasErrors = true;
    return true;
  }

  /** Parses an escape, a variable or a subexpression, at a backtick or a dollar sign. */
  private expansion(): string | Node {
    const start = this.at;
    if (this.take('$(')) return { ...this.group(')'), source: this.source.slice(start, this.at) };
    if (!this.take('`')) return this.variable() ?? this.take('$') ?? '';
    const code = this.take(CODE_POINT);
    if (code) return String.fromCodePoint(Number.parseInt(code.slice(2), 16));
    const escaped = this.take(/./suy) ?? '`';
    return ESCAPES.to[ESCAPES.from.indexOf(escaped)] ?? escaped;
  }

  private plainDocument(): TextNode {
    const pos = this.at;
    // An empty body shares its line break with the opening line.
    SINGLE_DOCUMENT_END.lastIndex = pos - 1;
    const closer = SINGLE_DOCUMENT_END.exec(this.source);
    this.hasErrors ||= closer === null;
    this.at = closer ? SINGLE_DOCUMENT_END.lastIndex : this.source.length;
    const end = Math.max(pos, closer?.index ?? this.at);
    return { ...literal(this.source.slice(pos, end)), document: { pos, end } };
  }

  private document(): TextNode {
    const pos = this.at;
    const parts: Parts = [];
    while (this.next !== '' && !this.sees(DOUBLE_DOCUMENT_END)) {
      parts.push(this.take(IN_DOCUMENT) ?? this.expansion());
    }
    const end = this.at;
    if (!this.take(DOUBLE_DOCUMENT_END)) this.hasErrors = true;
    return { type: 'text', parts, document: { pos, end } };
  }
}
