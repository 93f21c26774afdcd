/** SCIM filters (RFC 7644 §3.4.2.2), limited to `eq`, `pr` and `and`. */
import { type Filter, parse } from 'scim2-parse-filter';
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { CORE_GROUP, CORE_USER } from '../attributes.js';
import { scimProblems } from '../problems.js';

/** A condition that every result has to meet. */
export interface Condition {
  /** In lower case, without the URN of the core schema; `emails.value` for a sub-attribute. */
  readonly attribute: string;
  /** The required value. If absent, the attribute only has to be present (`pr`). */
  readonly equals?: string | boolean;
  /** For `emails[…]`: conditions on sub-attributes, which one single value has to meet. */
  readonly where?: readonly Condition[];
}

/**
 * The longest filter. It fits a fully escaped user name of 256 characters, and other conditions.
 */
const LENGTH_MAX = 4_096;
/** The prefixes of fully qualified core attributes. */
const CORE_SCHEMAS = [CORE_USER, CORE_GROUP].map((urn) => `${urn.toLowerCase()}:`);
/** Bounds the parser's recursion. */
const DEPTH_MAX = 10;

const STRING = /"(?:[^"\\]|\\.)*"/gs;
/** Entra writes `emails[type eq "work"].value eq "…"` for two conditions on one address. */
const TRAILING_CONDITION = /\]\.([\w-]+\s+(?:pr\b|\w+\s+[^\s()[\]]+))/gi;

export function conditionsOf(filter: string): readonly Condition[] {
  if (filter.length > LENGTH_MAX)
    throw filterInvalid(`The filter is longer than ${LENGTH_MAX} characters.`);
  // The parser does not decode JSON escapes, so it gets an index in place of each string.
  const strings: string[] = [];
  const masked = filter.replace(STRING, (literal) => `"${strings.push(decoded(literal)) - 1}"`);
  if ([...masked].filter((one) => one === '(' || one === '[').length > DEPTH_MAX) {
    throw filterInvalid(`The filter has more than ${DEPTH_MAX} brackets.`);
  }
  let parsed: Filter;
  try {
    parsed = parse(masked.replace(TRAILING_CONDITION, ' and $1]'));
  } catch {
    // The parser's message quotes the filter, which may name a user.
    throw filterInvalid('This is not a SCIM filter, such as userName eq "ann@example.com".');
  }
  return conditionsIn(parsed, strings);
}

function decoded(literal: string): string {
  try {
    return fromJson(literal) as string;
  } catch {
    throw filterInvalid('Strings in a filter are JSON strings: write a backslash as two.');
  }
}

function conditionsIn(filter: Filter, strings: readonly string[]): readonly Condition[] {
  switch (filter.op) {
    case 'and':
      return filter.filters.flatMap((one) => conditionsIn(one, strings));
    case '[]': {
      const where = conditionsIn(filter.valFilter, strings);
      return [{ attribute: attributeName(filter.attrPath), where }];
    }
    case 'eq': {
      const { attrPath, compValue } = filter;
      const equals = typeof compValue === 'string' ? strings[Number(compValue)] : compValue;
      if (typeof equals !== 'string' && typeof equals !== 'boolean') {
        throw filterInvalid('An attribute can be compared only with a string, true or false.');
      }
      return [{ attribute: attributeName(attrPath), equals }];
    }
    case 'pr':
      return [{ attribute: attributeName(filter.attrPath) }];
    default:
      throw filterInvalid('Only the operators eq, pr and and are supported.');
  }
}

/** Returns the lowercase name without a core URN. Other URNs stay, as their names may collide. */
function attributeName(path: string): string {
  const name = path.toLowerCase();
  const schema = CORE_SCHEMAS.find((urn) => name.startsWith(urn)) ?? '';
  return name.slice(schema.length);
}

export function filterInvalid(why: string): Error {
  return problemError(scimProblems.directory_filter_invalid, why);
}
