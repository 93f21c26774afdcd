/**
 * Applies each mutation in `mutations.ts` to a copy of the compiled code, and runs seeds until one
 * fails: `node dist/test/simulation/prove.js [--seeds 400] [words of a name]`. Exits with code 1 if
 * a mutation goes undetected.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { runSync } from '../fixtures/programs/child.js';
import { MUTATIONS, type Mutation } from './mutations.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: 'string', default: '400' },
    'answers-only': { type: 'boolean', default: false },
  },
});

/** Describes the first seed that fails with the mutation, or returns undefined. */
function firstFailure(mutation: Mutation): string | undefined {
  const folder = mkdtempSync(join(tmpdir(), 'halo-mutation-'));
  try {
    for (const part of ['dist/src', 'dist/test/simulation', 'package.json']) {
      cpSync(join(ROOT, part), join(folder, part), { recursive: true });
    }
    symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
    takeOut(mutation, join(folder, 'dist/src', mutation.file));
    const program = join(folder, 'dist/test/simulation/run.js');
    const answersOnly = values['answers-only'] ? ['--answers-only'] : [];
    const options = ['--seeds', values.seeds, '--first', ...answersOnly];
    const { out, code } = runSync(process.execPath, [program, ...options]);
    if (code === 0) return undefined;
    return out.split('\n').find((line) => line.startsWith('seed ')) ?? `it ended with ${code}`;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function takeOut({ name, find, put }: Mutation, file: string): void {
  const text = readFileSync(file, 'utf8');
  const found = text.match(new RegExp(find, `${find.flags}g`)) ?? [];
  if (found.length !== 1) throw new Error(`“${name}” is there ${found.length} times, not once`);
  writeFileSync(file, text.replace(find, put));
}

for (const mutation of MUTATIONS) {
  if (!positionals.every((word) => mutation.name.includes(word))) continue;
  const failure = firstFailure(mutation);
  console.log(`${mutation.name}\n  ${failure ?? `not noticed in ${values.seeds} seeds`}`);
  if (failure === undefined) process.exitCode = 1;
}
