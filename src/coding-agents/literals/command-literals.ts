/**
 * Warns about the programs, commands and arguments in a policy rule that the hook never reports in
 * that spelling, and suggests a condition that works. For example, `Program::"npm publish"` matches
 * nothing, because a program is only `npm`.
 *
 * A literal is a string in a Cedar rule. Its `parts` are the texts around a pattern's wildcards. To
 * check one, it is typed as a sample call, with the word `FILLER` for each wildcard, and analyzed
 * by the hook's own code (`samples.ts`). Each `…Warning` function returns undefined if the literal
 * matches the result.
 */

import type { ContextLiteral } from '#policy/validation/request-spelling.js';
import { isDatabaseClient, isInterpreter } from '../hooks/sql.js';
import { isKnownTool } from '../hooks/subcommands.js';
import { DOWNLOADED_SCRIPT, programOf, UNKNOWN_PROGRAM } from '../shell/programs.js';
import { known } from '../shell/variables.js';
import {
  advice,
  literalText,
  patternOf,
  quoted,
  setCondition,
  stringCondition,
} from './conditions.js';
import { wildcardWarning } from './fact-literals.js';
import { cedarPatternOf, otherSyntaxOf } from './other-syntax.js';
import {
  FILLER,
  isLike,
  POSIX_DEVICE,
  type SampleRequest,
  sampleCommands,
  sampleRequests,
  valuesIn,
} from './samples.js';

/** Characters that, after a wildcard, are usually inside a quoted argument, such as code or SQL. */
const QUOTED_TEXT = /[;()'"`\\#{}<\s]|\$(?!HOME)/g;
/** The name of an application or a file, such as `Google Chrome`, which is typed in quotes. */
const QUOTED_NAME = /^\p{Lu}\p{Ll}|^\/.* \p{Lu}/u;
/** A `*` that ends a word or follows a subcommand, unlike the glob in `rm -rf *`. */
const WILDCARD = /\w\*|^(?!git add )\S+ \w+ \*/;

export function programWarning(id: string): string | undefined {
  const program = `Program::${quoted(id)}`;
  if (id.includes('*')) {
    return `* is not a wildcard in ${program}: ${patternAdvice(id)}`;
  }
  const written = programOf(known(id));
  const name = isKnownTool(written.toLowerCase()) ? written.toLowerCase() : written;
  if (!/\s/.test(id) && name === id) return undefined;
  const correction = /\s/.test(id) ? commandAdvice(id) : advice(`resource == Program::"${name}"`);
  return `${program} matches no command, whose resource is only a file name: ${correction}`;
}

/**
 * Checks a literal of `context.command`. `program` is the only one that the rule applies to, if
 * there is one.
 */
export function commandWarning(
  literal: ContextLiteral,
  program: string | undefined,
): string | undefined {
  const [start = '', ...rest] = literal.parts;
  const never = `${literal.isPattern ? 'never matches' : 'is never'} ${literalText(literal)}`;
  const other = otherSyntaxOf(literal.parts.join('*'));
  if (other !== undefined) {
    const asPattern = advice(stringCondition('command', other.pattern));
    return `context.command ${never}, which is ${other.name}: ${asPattern}`;
  }
  const correction = shellCorrection([start, ...rest.map(withoutQuotedText)]);
  if (correction !== undefined) {
    const form = 'is one program with its arguments, as the shell passes them';
    return `context.command ${form}, and ${never}: ${correction}`;
  }
  if (!literal.isPattern && WILDCARD.test(start)) return wildcardWarning(literal);
  const isOfProgram = (name: string): boolean =>
    `${start} `.startsWith(`${name} `) || (literal.isPattern && name.startsWith(start));
  if (program === undefined ? !start.startsWith('-') : isOfProgram(program)) return undefined;
  const whole = `${program ?? '*'} ${literal.parts.join('*')}*`;
  const withProgram = advice(stringCondition('command', whole));
  return `context.command starts with the program, and ${never}: ${withProgram}`;
}

function withoutQuotedText(part: string): string {
  return part.replace(QUOTED_TEXT, (character, at: number) =>
    character === ' ' && part[at - 1] !== ' ' ? character : '_',
  );
}

/**
 * Returns advice for a pattern that the shell would change, as with quotes or a pipe. Undefined if
 * the pattern matches a command that is typed like it, or cannot be read.
 */
function shellCorrection(parts: readonly string[]): string | undefined {
  const [start = ''] = parts;
  const unclosed = ['"', "'"].filter((quote) => start.split(quote).length % 2 === 0).join('');
  // A wildcard stands for a part of a word, or it ends that word. A leading one covers the program.
  const sources = [FILLER, `${FILLER} `].map(
    (filler) => (start === '' ? `${FILLER} ` : '') + parts.join(filler) + unclosed,
  );
  // A shell at the end of a pipeline adds the unknown program, for the script that it gets.
  const isPipeline = /\| *(?:ba|z)?sh\b/.test(parts.join(''));
  const [commands = [], others = []] = sources.map((source) =>
    sampleCommands(source).filter(({ resource }) => !isPipeline || resource !== UNKNOWN_PROGRAM),
  );
  const texts = valuesIn([...commands, ...others], 'command');
  const isUnreadable = commands.some(({ resource }) => resource === UNKNOWN_PROGRAM);
  // A pattern that ends with an operator looks into the script that `ssh` or a shell gets.
  const endsWithOperator = /[|&] *$/.test(parts.join(''));
  if (commands.length === 0 || isUnreadable || endsWithOperator || parts.join('') === '') {
    return undefined;
  }
  return texts.some((text) => isLike(text, parts))
    ? undefined
    : shellAdvice(sources[0] ?? '', commands);
}

export function argumentWarning(text: string, program: string | undefined): string | undefined {
  if (text === program) return `context.args omits the program: remove ${quoted(text)} from it`;
  if (/[\w-]\*|^\*\.?\w/.test(text)) {
    const inCommand = advice(stringCondition('command', `* ${text}*`));
    return `* is not a wildcard in context.args: ${inCommand}`;
  }
  if (!/\S\s+\S|\$\{?HOME\b/.test(text) || QUOTED_NAME.test(text)) return undefined;
  const commands = sampleCommands(`${FILLER} ${text}`);
  const args = valuesIn(commands, 'args');
  if (args.length === 0 || args.includes(text)) return undefined;
  const never = `context.args has each argument as the shell passes it, not ${quoted(text)}`;
  const [, ...words] = valuesIn(commands, 'command')[0]?.split(' ') ?? [];
  if (words.some((word) => word.includes(POSIX_DEVICE.home))) {
    return `${never}: ${advice(stringCondition('command', `* ${words.join(' ')}*`))}`;
  }
  const own = words.filter((word, at) => at > 0 || word !== program);
  const separate = advice(setCondition('args', own));
  const inQuotes = advice(stringCondition('command', `*${text}*`));
  return `${never}: ${separate}, or for a part of a quoted argument ${inQuotes}`;
}

/**
 * Warns about a program's name in `context.args`. Use it only for a rule that tests nothing else,
 * because `which git` does have that argument.
 */
export function programInArgumentsWarning(text: string): string | undefined {
  if (!isKnownTool(text)) return undefined;
  const correction = advice(`resource == Program::${quoted(text)}`);
  return `context.args omits the program: in place of ${quoted(text)}, ${correction}`;
}

export function subcommandWarning(text: string, program: string | undefined): string | undefined {
  if (text === DOWNLOADED_SCRIPT && program === UNKNOWN_PROGRAM) return undefined;
  const isIn = (source: string): boolean =>
    valuesIn(sampleCommands(source), 'subcommands').includes(text);
  const never = `context.subcommands has a program and its first operands, not ${quoted(text)}`;
  if (text.includes('*')) return `${never}: ${patternAdvice(text)}`;
  // A wrapper or another shell reports subcommands only if it has something to run.
  const isAlone = isIn(text) || isIn(`${text} ${FILLER}`);
  const isWhole = program === undefined || `${text} `.startsWith(`${program} `);
  if (isWhole) return isAlone ? undefined : `${never}: ${commandAdvice(text)}`;
  // A command that the program runs, as with `ssh HOST` or `docker exec NAME`, counts as its own.
  const [first = ''] = text.split(' ');
  const isProgram = isKnownTool(first) || isDatabaseClient([first]) || isInterpreter([first]);
  const carriers = ['', FILLER, ...(isProgram ? [`exec ${FILLER}`] : [])];
  if (carriers.some((words) => isIn(`${program} ${words} ${text}`))) return undefined;
  return `${never}: ${commandAdvice(`${program} ${text}`)}`;
}

function patternAdvice(text: string): string {
  return advice(stringCondition('command', cedarPatternOf(text)));
}

/** The condition that matches a command line with any further arguments. */
function commandAdvice(source: string): string {
  const commands = sampleCommands(source);
  // Only the command of a wrapper, such as `sudo`, has both its own name and that of the program.
  if (commands.length > 1)
    return advice(stringCondition('command', `${valuesIn(commands, 'command').at(-1)}*`));
  const resource = commands[0]?.resource ?? source;
  const [command = ''] = valuesIn(commands, 'command');
  const own = valuesIn(commands, 'subcommands').filter((one) =>
    `${one} `.startsWith(`${resource} `),
  );
  const named = own.toSorted((one, other) => other.length - one.length)[0] ?? resource;
  const words = named.split(' ');
  const others = command.split(' ').filter((word) => word !== '' && !words.includes(word));
  // The letters of `-rf` are also arguments of their own, in whichever order they are typed.
  const all = valuesIn(commands, 'args');
  const args = others.flatMap((word) => {
    const letters = [...word.slice(1)].map((letter) => `-${letter}`);
    const isCluster = /^-\w{2,3}$/.test(word) && letters.every((one) => all.includes(one));
    return isCluster ? letters : word;
  });
  if (args.some((word) => word.includes(POSIX_DEVICE.home))) {
    return advice(stringCondition('command', `${command}*`));
  }
  return advice(
    words.length > 1
      ? setCondition('subcommands', [named])
      : `resource == Program::${quoted(resource)}`,
    ...(args.length > 0 ? [setCondition('args', args)] : []),
  );
}

/** The condition for a command line that the shell changes before it runs a program. */
function shellAdvice(source: string, commands: readonly SampleRequest[]): string {
  const texts = valuesIn(commands, 'command').map((text) => patternOf(text).replace(/^\* \*/, '*'));
  const conditions = texts.filter((text) => /[^*\s]/.test(text));
  const [variable] = valuesIn(commands, 'variables');
  if (variable !== undefined && !variable.includes(FILLER)) {
    return advice(setCondition('variables', [variable]));
  }
  if (variable !== undefined) return 'look for NAME=value in context.variables';
  const written = sampleRequests('shell', source).find(({ action }) => action === 'file:write');
  if (written !== undefined && source.includes('>')) {
    return 'a redirection is a file:write of its own, so test context.path of that action';
  }
  const each = conditions.map((text) => advice(stringCondition('command', text))).join(' or ');
  return texts.length > 1
    ? `each command of a pipeline or list is decided alone, so ${each}`
    : each;
}
