/**
 * Recognizes a rule's pattern that is written as a regular expression or as a permission rule of
 * Claude Code, and converts it for Cedar's `like`, whose only wildcard is `*`.
 *
 * For example, `git push:*` and `^git push.*` both mean `git push*`.
 */
import { isKnownTool } from '../hooks/subcommands.js';
import { FILLER, sampleCommands, valuesIn } from './samples.js';

/**
 * Commands whose last word cannot contain a colon, so that a following `:*` must be Claude Code's
 * syntax: a program alone, an option, and the nested subcommand of a tool such as `gh`.
 */
const COLONLESS_ENDS = [
  /^[\w-]+$/,
  /^[\w-]+ (?:.* )?--?[a-z][\w-]*$/i,
  /^(?:gh|aws|az|gcloud|terraform) [a-z][a-z\d-]* [a-z-]+$/,
];

export interface OtherSyntax {
  /** Completes the sentence "The pattern is …". */
  readonly name: string;
  /** The same pattern for `like`. */
  readonly pattern: string;
}

export function otherSyntaxOf(text: string): OtherSyntax | undefined {
  if (text.endsWith(':*') && endsWithWholeWord(text.slice(0, -2))) {
    return { name: 'a permission rule of Claude Code', pattern: `${text.slice(0, -2)}*` };
  }
  const dotAt = text.indexOf('.*');
  const isExpression =
    text.startsWith('^') ||
    dotAt === 0 ||
    text.includes('.*--') ||
    (dotAt > 0 && isOfKnownTool(text.slice(0, dotAt), '.'));
  if (!isExpression) return undefined;
  const plain = `${text.replace(/^\^/, '').replaceAll('.*', '*')}*`;
  return { name: 'a regular expression', pattern: plain.replace(/\$\*$/, '') };
}

/** The pattern for `like` that a regular expression for a path stands for, if the text is one. */
export function patternOfPathExpression(text: string): string | undefined {
  if (!/^\^|\.\w+\$$|^\.\*.*\\\./.test(text)) return undefined;
  const open = `*${text}*`.replace(/^\*\^|\$\*$/g, '');
  return open.replace(/(?<!\\)\.\*/g, '*').replaceAll('\\.', '.');
}

/** The text as a pattern for `like`. */
export function cedarPatternOf(text: string): string {
  return otherSyntaxOf(text)?.pattern ?? text;
}

/** Whether the command's last word is a program, an option or a subcommand, which has no colon. */
function endsWithWholeWord(command: string): boolean {
  return COLONLESS_ENDS.some((form) => form.test(command)) || isOfKnownTool(command, ':');
}

/**
 * Whether the text is a common tool, alone or with its subcommand. The name of a task, a script or
 * a host can continue after `separator`, as in `yarn test:unit` and `ssh db.example.com`.
 */
function isOfKnownTool(command: string, separator: string): boolean {
  const [, program = '', operand] = /^([a-z-]+)(?: ([a-z][a-z-]*))?$/.exec(command) ?? [];
  if (!isKnownTool(program)) return false;
  if (operand === undefined) return true;
  const name = `${operand}${separator}${FILLER}`;
  const requests = sampleCommands(`${program} ${name}`);
  const isHost = valuesIn(requests, 'destinations').some((one) => one.startsWith('host='));
  return !isHost && !valuesIn(requests, 'subcommands').includes(name);
}
