/**
 * Masks secrets in a tool’s arguments for the audit log, whether a hook or a gateway reports the
 * call. Every string is checked for secret patterns. Some secrets are recognizable only by their
 * place in a command, such as the word after `--password`, so fields that hold a command are masked
 * as one. `premasked` marks a result so that it is not masked a second time.
 */

import type { Json, JsonObject } from '#audit/format/canonical-json.js';
import {
  MaskedCommand,
  maskedText,
  maskedWords,
  type TextMasking,
} from '#audit/masking/commands/masked-command.js';
import { premasked } from '#audit/masking/walk.js';
import { isRecord } from '#runtime/json.js';

/** The names under which tools take a command as a list of words. */
const WORD_LISTS = new Set(['args', 'arguments', 'argv', 'cmd', 'command']);

export class ArgumentMasking {
  /** The last command that was masked. A record can have it twice: in its arguments and context. */
  private last: MaskedCommand | undefined;

  /** `known` is a command of the call that is already masked. */
  constructor(
    private readonly masking: TextMasking,
    known?: MaskedCommand,
  ) {
    this.last = known;
  }

  /** Returns a masked copy of any JSON value. */
  value(value: Json): Json {
    if (Array.isArray(value)) return value.map((item: Json) => this.value(item));
    if (isRecord(value)) {
      const object = value as JsonObject;
      return Object.fromEntries(
        Object.keys(object).map((name) => [name, this.member(object, name)]),
      );
    }
    if (typeof value !== 'string') return value;
    const { masked } = maskedText(value, this.masking);
    return masked === value ? value : premasked(value, masked);
  }

  /** Masks one field of an object: as a command line, as a command’s words, or as a plain value. */
  private member(object: JsonObject, name: string): Json {
    const value = object[name] as Json;
    if (name === 'command' && typeof value === 'string') return this.command(value);
    if (typeof value === 'string') return this.field(name, value);
    const isWords = Array.isArray(value) && value.every((item) => typeof item === 'string');
    if (!isWords || !WORD_LISTS.has(name)) return this.value(value);
    const program = object['command'] ?? object['cmd'] ?? object['program'];
    return this.words(typeof program === 'string' ? [program] : [], value);
  }

  /** A gateway reads a field together with its name, which can reveal its value as a secret. */
  private field(name: string, value: string): Json {
    const masked = this.value(value);
    if (masked !== value || /\s/.test(value)) return masked;
    const before = `${name}: "`;
    const isSecret = this.masking
      .matchesIn(`${before}${value}"`, true)
      .some(([start]) => start >= before.length);
    return isSecret ? premasked(value, this.masking.maskOf(value)) : value;
  }

  private command(text: string): string {
    if (this.last?.source.original !== text) this.last = new MaskedCommand(text, this.masking);
    return premasked(text, this.last.source.masked);
  }

  /** Masks a command’s words. `before` has the program, which is only context for masking. */
  private words(before: readonly string[], words: readonly string[]): string[] {
    const masked = maskedWords([...before, ...words], this.masking).slice(before.length);
    return words.map((word, at) => {
      const shown = masked[at] ?? word;
      return shown === word ? word : premasked(word, shown);
    });
  }
}
