/**
 * Keeps call records compatible with earlier releases, which lack some of their fields.
 *
 * An earlier server skips a record with a field that it does not know, so `CallQueue` removes the
 * newer fields for such a server. An earlier gateway can adopt this one's spool files, so there the
 * newer fields are written on lines of their own, which that gateway ignores.
 */

import { parseObject } from '../../runtime/json.js';
import type { BodyOf } from '../api/operations.js';
import type { CallRecord } from './call-record.js';

export interface AddedFields {
  /** The field of a batch that makes an earlier server reject it, instead of skipping records. */
  readonly flag: keyof BodyOf<'POST /api/v1/calls'>;
  readonly names: readonly string[];
  /**
   * Finds the fields in a serialized record. Inside a JSON string the quotes are escaped, so only
   * the fields themselves match.
   */
  readonly pattern: RegExp;
  /** The first character of the fields' spooled line, which makes the line invalid JSON. */
  readonly lineStart: string;
}

function added(
  flag: AddedFields['flag'],
  lineStart: string,
  names: readonly (keyof CallRecord)[],
): AddedFields {
  return { flag, names, lineStart, pattern: new RegExp(`"(?:${names.join('|')})":`) };
}

/** Unknown to release 1.6. */
const RUN_FIELDS = added('hasRuns', '@', ['run']);
/** Unknown to release 1.3. */
const TOOL_ERROR_FIELDS = added('hasToolErrors', '!', ['toolError']);
/** Unknown to release 1.1. */
export const BILLING_FIELDS = added('hasBilling', '*', [
  'key',
  'tier',
  'cacheWriteTokens',
  'cacheWrite1hTokens',
  'toolMicrousd',
]);
/** Unknown to release 1.1. */
const RULE_FIELDS = added('hasRules', '&', ['rules']);
/** Unknown to release 1.0. */
export const ORIGIN_FIELDS = added('hasOrigins', '+', ['repository', 'client', 'promptId']);
/** All groups of added fields, newest first. */
export const ADDED_FIELDS = [
  RUN_FIELDS,
  TOOL_ERROR_FIELDS,
  RULE_FIELDS,
  BILLING_FIELDS,
  ORIGIN_FIELDS,
];

/** Splits a record into the rest and these fields. Both parts are only for serializing. */
export function splitRecord(record: object, { names }: AddedFields): [rest: object, added: object] {
  const rest: Record<string, unknown> = { ...record };
  const fields: Record<string, unknown> = {};
  for (const name of names) {
    if (rest[name] === undefined) continue;
    fields[name] = rest[name];
    // Deleting a field would make the object several times as slow to serialize.
    rest[name] = undefined;
  }
  return [rest, fields];
}

/** Removes the fields from a record. Here and below, records are serialized as JSON. */
export function withoutFields(record: string, fields: AddedFields): string {
  if (!fields.pattern.test(record)) return record;
  return JSON.stringify(splitRecord(parseObject(record) ?? {}, fields)[0]);
}

/** Splits records into their form in release 1.0, and lines with their other fields. */
export function splitForSpool(records: readonly string[]): { plain: string[]; added: string[] } {
  const added: string[] = [];
  const plain = records.map((record) => {
    const present = ADDED_FIELDS.filter(({ pattern }) => pattern.test(record));
    if (present.length === 0) return record;
    const call = parseObject(record) ?? {};
    let rest: object = call;
    for (const fields of present) {
      const [others, own] = splitRecord(rest, fields);
      added.push(fields.lineStart + JSON.stringify({ requestId: call['requestId'], ...own }));
      rest = others;
    }
    return JSON.stringify(rest);
  });
  return { plain, added };
}

/** Reverses `splitForSpool`, with the fields that are among these lines of a file. */
export function joinFromSpool(plain: readonly string[], lines: readonly string[]): string[] {
  const added = new Map<unknown, object>();
  for (const line of lines) {
    const isAdded = ADDED_FIELDS.some(({ lineStart }) => line.startsWith(lineStart));
    const fields = isAdded && parseObject(line.slice(1));
    if (fields) added.set(fields['requestId'], { ...added.get(fields['requestId']), ...fields });
  }
  return plain.map((record) => {
    const call = added.size > 0 && parseObject(record);
    const fields = call && added.get(call['requestId']);
    return fields ? JSON.stringify({ ...call, ...fields }) : record;
  });
}
