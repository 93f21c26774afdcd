/**
 * Parses `server.env`. It reads `NAME=value` lines as a POSIX shell does: comments, `export`,
 * quotes, backslashes, `~` and variables. A line that a shell would run as a command is rejected,
 * never read in another way.
 */

type Variables = Readonly<Record<string, string | undefined>>;

export interface Assignment {
  readonly line: number;
  readonly name: string;
  readonly value: string;
}

export class EnvironmentFileError extends Error {
  constructor(
    readonly line: number,
    message: string,
  ) {
    super(message);
  }
}

const ASSIGNMENT = /^\s*(?:export\s+)?([A-Za-z_]\w*)=(.*)$/s;
/** One part of a value: a string in single or double quotes, or unquoted text. */
const PART = /'([^']*)'|"((?:[^"\\]|\\.)*)"|((?:[^\s'"\\;&|<>()]|\\.)+)/sy;
const REST_OF_LINE = /^(?:\s*;)?(?:\s+#.*|\s*)$/s;
/** Matches an escape, `$NAME`, `${NAME}`, or an expansion that is not supported. */
const SPECIAL = /\\(.)|\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\}|(`|\$[({\d@*#?$!-])/gs;
/** Within double quotes, a backslash before any other character is kept. */
const ESCAPED_IN_QUOTES = '$`"\\';

/**
 * Parses the text. Values can use `environment` and earlier lines. Throws `EnvironmentFileError`.
 */
export function readAssignments(text: string, environment: Variables): Assignment[] {
  const variables = new Map(Object.entries(environment));
  const assignments: Assignment[] = [];
  for (const [index, content] of text.split(/\r?\n/).entries()) {
    if (/^\s*(#|$)/.test(content)) continue;
    const line = index + 1;
    const [, name, written = ''] = ASSIGNMENT.exec(content) ?? [];
    if (name === undefined) throw new EnvironmentFileError(line, 'expected NAME=value');
    const value = readValue(written, variables, line);
    variables.set(name, value);
    assignments.push({ line, name, value });
  }
  return assignments;
}

/** A line that `readAssignments` and a shell read as this value. */
export function assignmentLine(name: string, value: string): string {
  const isPlain = /^[\w./:@+-]+$/.test(value);
  return `${name}=${isPlain ? value : `'${value.replaceAll("'", "'\\''")}'`}`;
}

/** Reads the text after `=`: joins its quoted and unquoted parts, and expands their variables. */
function readValue(
  written: string,
  variables: ReadonlyMap<string, string | undefined>,
  line: number,
): string {
  const expand = (text: string, isQuoted: boolean): string =>
    text.replace(SPECIAL, (all, escaped?: string, bare?: string, braced?: string) => {
      if (escaped !== undefined) {
        return isQuoted && !ESCAPED_IN_QUOTES.includes(escaped) ? all : escaped;
      }
      const name = bare ?? braced;
      if (name === undefined) {
        throw new EnvironmentFileError(line, `${all} is not supported: write the value itself`);
      }
      const value = variables.get(name);
      // A shell would use an empty string, and so turn a path into another one.
      if (value === undefined) throw new EnvironmentFileError(line, `$${name} is not set`);
      return value;
    });
  if (/^~[^/\s]/.test(written)) {
    throw new EnvironmentFileError(line, '~NAME is not supported: write the full path');
  }
  const text = written.replace(/^~/, '$$HOME');
  let value = '';
  let end = 0;
  PART.lastIndex = 0;
  for (let part = PART.exec(text); part !== null; part = PART.exec(text)) {
    const [, single, double, plain = ''] = part;
    // Shells disagree about `$'…'` and `$"…"`.
    if (plain.replaceAll(/\\./gs, '_').endsWith('$') && /['"]/.test(text.charAt(PART.lastIndex))) {
      throw new EnvironmentFileError(
        line,
        '$ before a quote is not supported: remove or escape it',
      );
    }
    value += single ?? expand(double ?? plain, double !== undefined);
    end = PART.lastIndex;
  }
  const rest = text.slice(end);
  if (REST_OF_LINE.test(rest)) return value;
  const why = /^['"\\]/.test(rest)
    ? 'the value must end on its line: check its quotes and backslashes'
    : 'a value with spaces or any of ;&|<>() needs quotes';
  throw new EnvironmentFileError(line, why);
}
