/** Builds the `shell:run` action of one simple command, and enforces the limits on its size. */
import { COMMAND_BYTES_MAX, type LocalCall, UnusableCall } from '../hooks/actions.js';
import type { Text } from '../hooks/files.js';
import { windowsProgram } from './windows.js';
import { argumentSet } from './words.js';

/** The program of a command that is unparsable, or whose name is computed. */
export const UNKNOWN_PROGRAM = '?';
/** In a job, the subcommand of an unknown program that a shell reads from a download. */
export const DOWNLOADED_SCRIPT = 'downloaded script';
/** The start of a pipeline that only downloads. */
export const DOWNLOAD = /^(?:curl|wget)\s[^|]*\|[\s\\]*$/;

/** Returns a command's program: its file name, without `.exe` or the version that `npx` accepts. */
export function programOf({ value, computed }: Text): string {
  const path = /\.(?:exe|cmd)$/i.test(value) ? windowsProgram(value) : value;
  const name = path.slice(path.lastIndexOf('/') + 1);
  if (name === '' || (computed && /[$`{}(]/.test(name))) return UNKNOWN_PROGRAM;
  return name.replace(/(?<=.)@[\w.^~-]+$/, '');
}

export function runOf(
  program: string,
  all: readonly Text[],
  computed: boolean,
): LocalCall['actions'][number] {
  const args = program === 'apply_patch' ? [] : all;
  const command = [program, ...args.map(({ value }) => value)].join(' ');
  requireSize(command, COMMAND_BYTES_MAX);
  return { action: 'shell:run', resource: program, command, args: argumentSet(args), computed };
}

export function requireSize(text: string, bytesMax: number): void {
  if (Buffer.byteLength(text) > bytesMax) throw tooLarge(bytesMax);
}

export function tooLarge(bytesMax: number): UnusableCall {
  return new UnusableCall(`the command is larger than ${bytesMax / 1024} KiB: use a script file`);
}
