/**
 * Tells users how to put a checkout's programs on their `PATH`. Those are in its `bin` folder,
 * which a new terminal does not search.
 */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { programFile } from '#runtime/program-file.js';
import { shellWord } from './shell-word.js';

/** The commands that put the programs on the `PATH`. An installed package needs none. */
export function pathCommands(): string[] {
  const bin = fileURLToPath(programFile('../../bin'));
  return existsSync(bin) ? [`export PATH=${shellWord(bin)}:"$PATH"`] : [];
}
