/** Writes commands that users can paste into a POSIX shell. */

export function shellWord(text: string): string {
  return /^[A-Za-z0-9_.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/**
 * The command that runs a Halos program. It uses `npx` only if npm started this process; otherwise
 * `npx halo` could download an unrelated package.
 */
export function programName(
  name: string,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  return environment['npm_command'] === undefined ? name : `npx ${name}`;
}
