/**
 * The sentences with which the preview of a policy edit describes its consequences, and how much
 * attention each needs.
 */

import type { nameList } from '#actors/edits/schemas.js';
import type { Info } from '#http/schema/info.js';
import { NAMED_MAX, naming } from './known-users.js';

/** The most names that a preview lists for one row or sentence. */
export const LISTED_MAX = 1_000;

/** A `denial` stops calls that work today. A `warning` is probably a mistake in the change. */
export type Severity = 'denial' | 'warning';

interface Sentence {
  readonly text: string;
  readonly severity?: Severity;
  /** Set if the text has only the first few names. */
  readonly list?: Info<typeof nameList>;
}

export type Consequence = string | Sentence;

export function marked(severity: Severity, all: readonly Consequence[]): Consequence[] {
  return all.map((one) => ({ ...(typeof one === 'string' ? { text: one } : one), severity }));
}

/** Like `naming`, but keeps the names that the sentence omits, for the console to show. */
export function listing(lead: string, names: readonly string[], max = NAMED_MAX): Consequence[] {
  const sentences = naming(lead, names, max);
  if (names.length <= max) return sentences;
  const list = { lead, total: names.length, names: names.slice(0, LISTED_MAX) };
  return sentences.map((text) => ({ text, list: { remark: text, ...list } }));
}

export function nameLists(all: readonly Consequence[]): Info<typeof nameList>[] {
  return all.flatMap((one) => (typeof one === 'string' ? [] : (one.list ?? [])));
}

export function textOf(consequence: Consequence): string {
  return typeof consequence === 'string' ? consequence : consequence.text;
}

/** A preview's fields. `consequences` has every sentence. */
export function previewFields(
  all: readonly Consequence[],
): Record<'consequences' | 'denials' | 'warnings', string[]> {
  const of = (severity: Severity): string[] =>
    all.filter((one) => typeof one !== 'string' && one.severity === severity).map(textOf);
  return { consequences: all.map(textOf), denials: of('denial'), warnings: of('warning') };
}

/** Capitalizes a message, unless it begins with the name of a file or a field, and ends it. */
export function sentenceOf(message: string): string {
  const text = message.replace(/^[a-z](?=[a-z]* )/, (first) => first.toUpperCase());
  return /[.?]$/.test(text) ? text : `${text}.`;
}
