/**
 * Warns about values that a policy rule expects of a fact (a context field such as `place`, `sql`
 * or `branch`), but that the hook never reports, such as the branch `origin/main`. Each function
 * returns undefined for a sound value.
 *
 * A literal is a string in a Cedar rule. Its `parts` are the texts around a pattern's wildcards. To
 * check one, it is typed as a sample call, with the word `FILLER` for each wildcard, and analyzed
 * by the hook's own code (`samples.ts`).
 */
import { hostPatternIn } from '#policy/request/resource-groups.js';
import type { ContextLiteral } from '#policy/validation/request-spelling.js';
import { ANY_BRANCH, DESTINATION_KIND, PLACES, STATEMENTS, UNKNOWN } from '../hooks/facts.js';
import { namesAndWords } from '../targets/names.js';
import { advice, literalText, quoted, setCondition, stringCondition } from './conditions.js';
import { FILLER, isLike, sampleCommands, valuesIn } from './samples.js';

export function placeWarning(literal: ContextLiteral): string | undefined {
  if (PLACES.some((place) => isLike(place, literal.parts))) return undefined;
  return `context.place is never ${literalText(literal)}: it is one of ${PLACES.join(', ')}`;
}

export function statementWarning(text: string): string | undefined {
  if (STATEMENTS.some((one) => one === text)) return undefined;
  const meant = STATEMENTS.find((one) => text.toLowerCase().startsWith(one));
  const correction =
    meant === undefined
      ? `it has only ${STATEMENTS.join(', ')}`
      : advice(setCondition('sql', [meant]));
  return `context.sql never has ${quoted(text)}: ${correction}`;
}

export function branchWarning(literal: ContextLiteral): string | undefined {
  const written = literal.parts.join(FILLER);
  if (!/^(?:refs|origin)\//.test(written)) return undefined;
  const source = `git push origin ${written.replace(/^origin\//, '')}`;
  const [branch = ''] = valuesIn(sampleCommands(source), 'branch');
  if (branch === '' || branch === ANY_BRANCH || isLike(branch, literal.parts)) return undefined;
  const correction = advice(stringCondition('branch', branch));
  return `context.branch is a branch’s own name, not ${literalText(literal)}: ${correction}`;
}

export function variableWarning(text: string): string | undefined {
  const [name = ''] = text.replace(/^\$/, '').split('=');
  const value = text.includes('=') ? text.slice(text.indexOf('=') + 1) : 'VALUE';
  const [entry] = valuesIn(sampleCommands(`${name}=${FILLER} ${FILLER}`), 'variables');
  const isSound = text === entry?.replace(FILLER, () => value) && !value.includes('*');
  if (isSound || text === UNKNOWN) return undefined;
  const correction = advice(
    setCondition('variables', [`${name}=${value.replace(/.*\*.*/s, 'VALUE')}`]),
  );
  return `context.variables has exact entries, never ${quoted(text)}: ${correction}`;
}

export function targetWarning(field: string, text: string): string | undefined {
  if (field === 'destinations' && DESTINATION_KIND.test(text) && !text.includes('*')) {
    return undefined;
  }
  const name = (text.includes('://') && hostPatternIn(text)) || text.replace(/^\w+=/, '');
  const [whole = '', ...words] = namesAndWords([name], Number.POSITIVE_INFINITY);
  if (whole === text && !text.includes('*')) return undefined;
  const correction = advice(setCondition(field, whole.includes('*') ? words : [whole]));
  const form = 'has exact names and their words, in lower case';
  return `context.${field} ${form}, never ${quoted(text)}: ${correction}`;
}

/** Warns about a `*` outside `like`, in a string field whose values are names. */
export function wildcardWarning(literal: ContextLiteral): string | undefined {
  const { field, parts, isPattern } = literal;
  const [text = ''] = parts;
  if (isPattern || !text.includes('*') || text === ANY_BRANCH) return undefined;
  return `* is a wildcard only with like: ${advice(stringCondition(field, text))}`;
}
