/** Translates the regular expressions of `sed`, `grep` and Perl into those of JavaScript. */

export type Dialect = 'basic' | 'extended' | 'perl';

const CLASSES: Readonly<Record<string, string>> = {
  alnum: 'A-Za-z0-9',
  alpha: 'A-Za-z',
  blank: ' \\t',
  digit: '0-9',
  lower: 'a-z',
  space: '\\s',
  upper: 'A-Z',
  xdigit: '0-9A-Fa-f',
};
/** An escape, a bracket expression, or any other character. */
const TOKEN = /\\.|\[\^?\]?(?:\[:\w+:\]|[^\]])*\]|./gs;
/** In a basic expression, these are operators only after a backslash. */
const BASIC_OPERATOR = /^\\?[(){}|+?]$/;
/** The escapes of a letter that mean the same in JavaScript. */
const SHARED_ESCAPE = /^\\[bBdDnrsStwWx]$/;
/** A variable or a command substitution of the shell. */
const SUBSTITUTION = /\$[\w({]|`/;

/** Throws if the pattern has no equivalent, or has a part that is known only at run time. */
export function regExpOf(pattern: string, dialect: Dialect, flags = ''): RegExp {
  if (pattern === '' || SUBSTITUTION.test(pattern.replace(/\\./gs, ''))) {
    throw new Error('the pattern is unknown');
  }
  return new RegExp(
    pattern.replace(TOKEN, (token) => translated(token, dialect)),
    flags,
  );
}

function translated(token: string, dialect: Dialect): string {
  if (token.startsWith('['))
    return token.replace(/\[:(\w+):\]/g, classOf).replace(/^\[\^?(?=\].)/, '$&\\');
  if (dialect !== 'perl' && /^\\[<>]$/.test(token)) return '\\b';
  if (/^\\[A-Za-z]$/.test(token) && !SHARED_ESCAPE.test(token)) {
    throw new Error('the pattern has an unknown escape');
  }
  if (dialect !== 'basic' || !BASIC_OPERATOR.test(token)) return token;
  return token.length === 1 ? `\\${token}` : token.slice(1);
}

function classOf(_match: string, name: string): string {
  const characters = Object.hasOwn(CLASSES, name) ? CLASSES[name] : undefined;
  if (characters === undefined) throw new Error('the pattern has an unknown class');
  return characters;
}
