/**
 * The `path` of a PATCH (RFC 7644 §3.5.2): `attribute`, `attribute.part`, or
 * `attribute[filter].part`.
 */
import { problemError } from '#runtime/problem.js';
import { scimProblems } from '../problems.js';
import { type Condition, conditionsOf } from './filters.js';

/** A parsed path. Names keep their original case. */
export interface Path {
  /** The lowercase schema URN, or '' if the path has none. */
  readonly urn: string;
  readonly name: string;
  readonly where?: readonly Condition[];
  readonly part?: string;
}

/** The URN ends at the last colon: it may contain dots, but attribute names have no colon. */
const PATH = /^(?:(urn:[\w:.-]+):)?([a-z][\w$-]*)(?:\[(.*)\])?(?:\.([a-z][\w$-]*))?$/is;

/** Far longer than any name with its URN and a filter. */
const LENGTH_MAX = 4_096;

export function isPath(text: string): boolean {
  return text.length <= LENGTH_MAX && PATH.test(text.trim());
}

export function pathOf(text: string): Path {
  const found = isPath(text) ? PATH.exec(text.trim()) : null;
  if (found === null) throw pathInvalid();
  const [, urn = '', name = '', filter, part] = found;
  return {
    urn: urn.toLowerCase(),
    name,
    ...(filter === undefined ? {} : { where: conditionsOf(filter) }),
    ...(part === undefined ? {} : { part }),
  };
}

/** The lowercase attribute name, or '' if the path belongs to another schema. */
export function nameIn(schema: string, { urn, name }: Path): string {
  return urn === '' || urn === schema.toLowerCase() ? name.toLowerCase() : '';
}

/** Whether the path is the name of the schema itself, which stands for all its attributes. */
export function isSchema(schema: string, { urn, name }: Path): boolean {
  return `${urn}:${name}`.toLowerCase() === schema.toLowerCase();
}

export function pathInvalid(why = 'This is not a SCIM path, such as name.givenName.'): Error {
  return problemError(scimProblems.directory_path_invalid, why);
}
