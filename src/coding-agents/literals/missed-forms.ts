/**
 * Warns about a rule's literals that match some calls, but not the usual form of the call that they
 * describe. For example, `context.command == "docker push"` misses `docker push IMAGE`. A rule gets
 * no warning if it covers that form with another test.
 *
 * A literal is a string in a Cedar rule. Its `parts` are the texts around a pattern's wildcards. To
 * check one, it is typed as a sample call, with the word `FILLER` for each wildcard, and analyzed
 * by the hook's own code (`samples.ts`).
 */
import { comparisonsOf, type Observation } from '#policy/analysis/observations.js';
import type { ContextLiteral, LiteralUse } from '#policy/validation/request-spelling.js';
import { needsApproval, needsConfirmation } from '#policy/validation/security-checks.js';
import { isKnownTool } from '../hooks/subcommands.js';
import { advice, literalText, quoted, setCondition, stringCondition } from './conditions.js';
import { requiredPrograms } from './rule-programs.js';
import { FILLER, isLike, sampleCommands, valuesIn } from './samples.js';

type Rule = LiteralUse['rule'];
type Check = (literal: ContextLiteral, rule: Rule) => string | undefined;

/** Arguments such as `of=/dev/sda` have the same form, but a name in lower case. */
const ASSIGNMENT = /^[A-Z][A-Z\d_]*=[^\s*]+$/;
/**
 * Matches a host. A file name also has dots, so only an address or a common top-level domain counts
 * as a host.
 */
const HOST =
  /^(?:(?:[a-z\d-]+\.)+(?:com|net|org|io|cloud|corp|internal|lan)|\d{1,3}(?:\.\d{1,3}){3})$/;
/** Subcommands that are rarely the name of a program or a task, each with a program that has it. */
const PROGRAMS_OF_VERBS: ReadonlyMap<string, string> = new Map([
  ...['publish', 'unpublish'].map((verb) => [verb, 'npm'] as const),
  ...['push', 'commit', 'merge', 'rebase'].map((verb) => [verb, 'git'] as const),
  ...['apply', 'destroy'].map((verb) => [verb, 'terraform'] as const),
  ['delete', 'kubectl'],
]);

const CHECKS: ReadonlyMap<string, readonly Check[]> = new Map([
  ['command', [assignmentWarning, wholeCommandWarning]],
  ['args', [assignmentWarning, hostWarning]],
  ['subcommands', [verbWarning]],
  ['projectPath', [topLevelWarning]],
]);

export function missedFormWarning(literal: ContextLiteral, rule: Rule): string | undefined {
  const warning = CHECKS.get(literal.field)
    ?.map((check) => check(literal, rule))
    .find(Boolean);
  return warning !== undefined && restricts(rule, literal) ? warning : undefined;
}

/** What a rule about fetching a host needs in addition, to stop commands that reach the host. */
export function commandHostAdvice(host: string): string | undefined {
  const entry = hostEntry(`curl https://${host}/`);
  if (entry === undefined || host.includes('*')) return undefined;
  const condition = advice(setCondition('destinations', [entry]));
  return `A hook decides a command such as curl as shell:run, so for that action also ${condition}`;
}

/**
 * Whether the literal is a condition of a rule that stops calls. A narrow literal is safe in a rule
 * that allows or in an exception, and may be intended.
 */
function restricts(rule: Rule, { field, parts }: ContextLiteral): boolean {
  if (rule.effect === 'permit' && !needsApproval(rule) && !needsConfirmation(rule)) return false;
  const conditions = rule.conditions.filter(({ kind }) => kind === 'when');
  return testsOf({ ...rule, conditions }, field).some((one) => one.join('*') === parts.join('*'));
}

/** The parts of each literal with which the rule compares a field. */
function testsOf(rule: Rule, field: string): (readonly string[])[] {
  const isOfField = ({ path }: Observation): boolean => path === JSON.stringify(['context', field]);
  return comparisonsOf(rule)
    .filter(isOfField)
    .map(({ literal = '', pattern }) => pattern ?? [String(literal)]);
}

/** Warns about `NAME=value` in a command or its arguments, which belongs in `context.variables`. */
function assignmentWarning(literal: ContextLiteral, rule: Rule): string | undefined {
  const text = literal.parts.join('*').replace(/^\*+|[ *]+$/g, '');
  if (!ASSIGNMENT.test(text) || testsOf(rule, 'variables').length > 0) return undefined;
  const isSetBy = (source: string): boolean =>
    valuesIn(sampleCommands(source), 'variables').includes(text);
  // A program such as `env` or `export` gets the assignment as an argument.
  const [program] = requiredPrograms(rule);
  const isArgument = program !== undefined && isSetBy(`${program} ${text} ${FILLER}; ${FILLER}`);
  if (isArgument || !isSetBy(`${text} ${FILLER}`)) return undefined;
  const missed = `so ${literalText(literal)} misses \`${text} PROGRAM\``;
  const correction = advice(setCondition('variables', [text]));
  return `context.${literal.field} omits the variables before a program, ${missed}: ${correction}`;
}

/** Warns about a command that is a common tool with only its subcommand, such as `docker push`. */
function wholeCommandWarning({ parts }: ContextLiteral, rule: Rule): string | undefined {
  const text = parts.join('*');
  const [, program = ''] = /^([a-z-]+) [a-z-]+$/.exec(text) ?? [];
  if (!isKnownTool(program)) return undefined;
  const isCovered = testsOf(rule, 'command').some((one) => isLike(`${text} ${FILLER}`, one));
  if (isCovered || !valuesIn(sampleCommands(text), 'subcommands').includes(text)) return undefined;
  const correction = advice(setCondition('subcommands', [text]));
  return `${quoted(text)} matches context.command only without further arguments: ${correction}`;
}

function hostWarning({ parts: [host = ''] }: ContextLiteral, rule: Rule): string | undefined {
  if (!HOST.test(host) || testsOf(rule, 'destinations').length > 0) return undefined;
  const [program = 'curl'] = requiredPrograms(rule);
  const entry = `host=${host}`;
  const operands = /curl|wget/.test(program)
    ? [`https://${host}/`]
    : [`USER@${host}`, `${host}:FILE`];
  const missed = operands
    .map((operand) => `${program} ${operand}`)
    .find((source) => hostEntry(source) === entry);
  if (missed === undefined) return undefined;
  const correction = advice(setCondition('destinations', [entry]));
  return `context.args has whole arguments, so ${quoted(host)} misses \`${missed}\`: ${correction}`;
}

function hostEntry(source: string): string | undefined {
  return valuesIn(sampleCommands(source), 'destinations').find((one) => one.startsWith('host='));
}

function verbWarning({ parts: [verb = ''] }: ContextLiteral, rule: Rule): string | undefined {
  const program = PROGRAMS_OF_VERBS.get(verb);
  if (program === undefined || requiredPrograms(rule).length > 0) return undefined;
  const command = `${program} ${verb}`;
  const isCovered =
    testsOf(rule, 'subcommands').some(([text]) => text?.endsWith(` ${verb}`)) ||
    testsOf(rule, 'args').some(([text]) => text === verb);
  if (isCovered) return undefined;
  const missed = `${quoted(verb)} matches only a program or task of that name, not \`${command}\``;
  const ofOne = advice(setCondition('subcommands', [command]));
  const ofAny = advice(setCondition('args', [verb]));
  return `in context.subcommands, ${missed}: ${ofOne}, or for any program ${ofAny}`;
}

function topLevelWarning(literal: ContextLiteral, rule: Rule): string | undefined {
  const pattern = literal.parts.join('*');
  // A wildcard after the slash can be a deliberate test of the depth.
  if (!literal.isPattern || !/^\*\/[^*]/.test(pattern)) return undefined;
  const atTop = pattern.slice(2);
  const sample = atTop.replaceAll('*', FILLER);
  if (testsOf(rule, 'projectPath').some((parts) => isLike(sample, parts))) return undefined;
  const missed = `${literalText(literal)} misses ${quoted(atTop)} at the top of the project`;
  const correction = advice(stringCondition('path', pattern));
  return `context.projectPath has no leading /, so ${missed}: ${correction}`;
}
