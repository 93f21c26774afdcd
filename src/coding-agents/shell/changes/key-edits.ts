/**
 * Estimates what a `jq` or `yq` expression leaves of a file. An expression that only assigns, adds
 * or deletes keys keeps every value that is not at the path of such a key.
 */
import { ANY, type KeyPath, withoutPaths } from './key-paths.js';

const STRING = String.raw`"(?:\\.|[^"\\])*"`;
const STEP = String.raw`\.[\w-]+|\.?"[^"]*"|\.?\[(?:\d*|"[^"]*")\]`;
const PATH = `(?:${STEP})+`;
const ASSIGNMENT = new RegExp(String.raw`^(${PATH})\s*[+|]?=(?!=)`);
const DELETION = new RegExp(String.raw`^del\((${PATH})\)$`);
/** Such as `.env += [1]` and `. + {a: 1}`. */
const ADDITION = new RegExp(String.raw`^(?:(${PATH})\s*[+*]=|\.\s*[+*]=?)\s*([[{].*)$`, 's');
/** The parts of an expression between its pipes. */
const STAGE = new RegExp(String.raw`(?:${STRING}|\|=|[^|"])+`, 'gs');
const TOKEN = new RegExp(String.raw`${STRING}|[\w$-]+|\S`, 'gs');

/** Throws if the expression does anything else. */
export function withoutChangedKeys(expression: string, text: string): string {
  const stages = (expression.match(STAGE) ?? []).map((stage) => stage.trim());
  const paths = stages.filter((stage) => stage !== '.').flatMap(changedPathsOf);
  // After an item is deleted, an index no longer means the item that it does in the file.
  const shifts = stages.slice(0, -1).some((stage) => /^del\(.*\d\]\)$/.test(stage));
  const anyItem = (path: KeyPath): KeyPath =>
    path.map((step) => (typeof step === 'number' ? ANY : step));
  return withoutPaths(text, shifts ? paths.map(anyItem) : paths);
}

function changedPathsOf(stage: string): KeyPath[] {
  const [, base = '', literal] = ADDITION.exec(stage) ?? [];
  if (literal !== undefined) {
    const keys = keysOf(literal);
    // Multiplying by a list replaces the list, whereas adding one keeps its items.
    if (literal.startsWith('[') && /^[^[{]*\*/.test(stage.slice(base.length)))
      return [pathOf(base)];
    return keys.map((key) => [...pathOf(base), key]);
  }
  const path = (ASSIGNMENT.exec(stage) ?? DELETION.exec(stage))?.[1];
  if (path === undefined) throw new Error('the expression is unknown');
  return [pathOf(path)];
}

function pathOf(path: string): KeyPath {
  return (path.match(new RegExp(STEP, 'g')) ?? []).map((step) => {
    const index = /^\.?\[(\d*)\]$/.exec(step)?.[1];
    if (index !== undefined) return index === '' ? ANY : Number(index);
    const key = /"(.*)"/s.exec(step)?.[1] ?? step.slice(1);
    // `yq` has wildcards in keys, and `jq` has escapes and interpolation.
    return /[*\\]/.test(key) ? ANY : key;
  });
}

/** Returns the top keys of an object, and none for a list. Throws unless all of them are known. */
function keysOf(literal: string): string[] {
  const tokens = literal.match(TOKEN) ?? [];
  const keys: string[] = [];
  let depth = 0;
  for (const [at, token] of tokens.entries()) {
    const isKey = depth === 1 && tokens[0] === '{' && /^[{,]$/.test(tokens[at - 1] ?? '');
    if ((at > 0 && depth === 0) || (isKey && /^[($]|\\/.test(token))) {
      throw new Error('the added keys are unknown');
    }
    if (isKey && token !== '}') keys.push(token.replace(/^"|"$/g, ''));
    if (/^[[{(]$/.test(token)) depth += 1;
    else if (/^[\]})]$/.test(token)) depth -= 1;
  }
  return keys;
}
