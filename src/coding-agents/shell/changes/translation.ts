/** Evaluates `tr`, if it deletes or translates plain characters and ranges. */
import { type TextEdit, UNKNOWN_EDIT } from '../../hooks/file-changes.js';
import type { Text } from '../../hooks/text.js';
import { Arguments } from './arguments.js';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', f: '\f', v: '\v' };
/** A character, or a range of two. */
const ITEM = /(\\[0-7]{1,3}|\\.|.)(?:-(\\[0-7]{1,3}|\\.|.))?/gs;

export function translationOf(args: readonly Text[]): TextEdit {
  const given = new Arguments(args);
  const isUnknown = ({ value, computed }: Text): boolean =>
    computed || /\[[:=]|\*\d*\]/.test(value);
  if (given.has('-c -C -t --complement') || given.operands.some(isUnknown)) return UNKNOWN_EDIT;
  return (text) => {
    const [from = [], to = []] = given.operands.map(({ value }) => charactersOf(value));
    const deletes = given.has('-d --delete');
    const results = new Map(from.map((one, at) => [one, deletes ? '' : (to[at] ?? to.at(-1))]));
    const result = text.replace(/./gs, (one) => results.get(one) ?? one);
    if (!given.has('-s --squeeze-repeats')) return result;
    const squeezed = new Set(to.length > 0 ? to : from);
    return result.replace(/(.)\1+/gs, (run, one: string) => (squeezed.has(one) ? one : run));
  };
}

function charactersOf(set: string): string[] {
  return [...set.matchAll(ITEM)].flatMap(([, first = '', last = first]) => {
    const start = codeOf(first);
    return Array.from({ length: codeOf(last) - start + 1 }, (_, at) =>
      String.fromCharCode(start + at),
    );
  });
}

function codeOf(token: string): number {
  if (/^\\[0-7]/.test(token)) return Number.parseInt(token.slice(1), 8);
  const escaped = token.slice(1);
  return (escaped === '' ? token : (ESCAPES[escaped] ?? escaped)).charCodeAt(0);
}
