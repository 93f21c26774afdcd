/** `halo policy starter`: writes this release's starter policy, to compare an existing one with. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandOutput } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { starterFiles } from './init/policy-files.js';

export function writeStarter(directory: string): CommandOutput {
  const files = starterFiles();
  const names = files.map(([name]) => name);
  const existing = names.find((name) => existsSync(join(directory, name)));
  if (existing !== undefined) {
    throw new UsageError(`${join(directory, existing)} already exists; specify a new directory`);
  }
  try {
    mkdirSync(directory, { recursive: true });
    for (const [name, text] of files) writeFileSync(join(directory, name), text, { flag: 'wx' });
  } catch (error) {
    throw new UsageError(`cannot write to ${directory}: ${(error as Error).message}`);
  }
  const lines = [
    `Wrote ${names.length} files to ${printable(directory)}. Compare them with your policy.`,
    'The rules need the declarations of shell:run, file:read and file:write in schema.cedarschema.',
  ];
  return { value: { directory, files: names }, text: `${lines.join('\n')}\n` };
}
