/** Writes commands for the shells of Windows: `cmd`, Git Bash and PowerShell. */

const PLAIN = /^[A-Za-z0-9_.:/-]+$/;
const ABSOLUTE_PATH = /^([A-Za-z]:|\\)\\/;
/** The characters that Git Bash or PowerShell interprets inside double quotes. */
const EXPANDED = /[$`\u201c-\u201e]/;

/**
 * Writes a path with slashes. Git Bash reads a backslash as an escape, and Windows accepts either.
 */
function withSlashes(text: string): string {
  return ABSOLUTE_PATH.test(text) ? text.replaceAll('\\', '/') : text;
}

/** Quotes a word for PowerShell, which also ends a string at typographic single quotes. */
export function powerShellWord(text: string): string {
  return `'${text.replace(/['\u2018-\u201b]/g, '$&$&')}'`;
}

export function cmdWord(text: string): string {
  const word = withSlashes(text);
  return PLAIN.test(word) ? word : `"${word}"`;
}

/**
 * Quotes a word for all three shells, except that one with `$` or the like does not work in `cmd`.
 */
export function windowsWord(text: string): string {
  return EXPANDED.test(text) ? `'${withSlashes(text)}'` : cmdWord(text);
}

/**
 * Writes a command line for all three shells. PowerShell runs a quoted program only after `&`,
 * which the others reject. So the quotes begin inside the path, as in `C:/"Program
 * Files"/nodejs/node.exe`.
 */
export function windowsLine([program = '', ...args]: readonly string[]): string {
  const parts = withSlashes(program).split('/');
  const path = parts.map((part) => part && windowsWord(part)).join('/');
  return [path, ...args.map(windowsWord)].join(' ');
}
