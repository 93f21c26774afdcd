/** Writes the Cedar conditions that the warnings about a rule's literals suggest as corrections. */
import type { ContextLiteral } from '#policy/validation/request-spelling.js';
import { FILLER, POSIX_DEVICE } from './samples.js';

/** The starter schema requires these fields. A rule must test for any other before it reads it. */
const REQUIRED_FIELDS = ['command', 'args', 'path', 'directory'];

export const quoted = (text: string): string => JSON.stringify(text);

/** The literal as the rule has it. */
export function literalText({ parts }: Pick<ContextLiteral, 'parts'>): string {
  return quoted(parts.join('*'));
}

function condition(field: string, test: string): string {
  const guard = REQUIRED_FIELDS.includes(field) ? '' : `context has ${field} && `;
  return `${guard}context.${field}${test}`;
}

/** Turns a sample's value into a pattern: the filler and the sample's home become wildcards. */
export function patternOf(value: string): string {
  return value.replaceAll(POSIX_DEVICE.home, '*').replaceAll(FILLER, '*').replace(/\*+/g, '*');
}

/** A test that a string field is this value of a sample. */
export function stringCondition(field: string, value: string): string {
  const pattern = patternOf(value);
  return condition(field, ` ${pattern.includes('*') ? 'like' : '=='} ${quoted(pattern)}`);
}

/** A test that a set field has all of these members. */
export function setCondition(field: string, members: readonly string[]): string {
  const list = members.map(quoted).join(', ');
  return condition(field, members.length === 1 ? `.contains(${list})` : `.containsAll([${list}])`);
}

export function advice(...conditions: readonly string[]): string {
  return `write \`${conditions.join(' && ')}\``;
}
