/** `halo chart values` and `halo chart objects`. Neither changes the setup or calls a cluster. */
import { isatty } from 'node:tty';
import { type Console, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { setupPath } from '../up/options.js';
import { convertSetup } from './convert.js';

export async function printChartPart(
  part: 'values' | 'objects',
  directory: string | undefined,
  console: Console,
): Promise<void> {
  if (part === 'objects' && isatty(1)) {
    throw new UsageError(
      'the output contains every secret, so pipe it to: kubectl apply --server-side -f -',
    );
  }
  const release = await convertSetup(setupPath(directory), console.environment);
  if (part === 'objects') return console.out(release.objectsText());
  console.out(release.valuesText());
  for (const warning of release.warnings) console.err(`halo: warning: ${printable(warning)}\n`);
}
