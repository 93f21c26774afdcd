/** The test files, their suites, and the runner's arguments. */
import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { SLOW } from './slow-files.js';

export const SOURCES = fileURLToPath(new URL('../../../test/', import.meta.url));
const SUITES = ['quick', 'slow', 'system', 'long', 'machine'] as const;
/** The suites that need only Node. Their files are named `*.test.ts`, without a suite. */
const BASIC_SUITES: readonly Suite[] = ['quick', 'slow'];
const USAGE = `Usage: npm test -- [OPTION…] [WORD…]

  WORD…          Only files whose paths contain a word, such as a folder of src or test
  --basic        The files that need only Node, which are either quick or slow
  --quick        The basic files that are not slow; the default without words
  --slow         The basic files that test/runner/slow-files.ts lists
  --system       The files named *.system.test.ts
  --long         The files named *.long.test.ts, and the randomized tests with more rounds
  --machine      The files named *.machine.test.ts, which boot an emulated machine
  --shard=2/3    The second of three parts
  --resume=DIR   Record passes in DIR, and skip what has passed on this tree and Node
  --tap          Print TAP, with every assertion`;

/** `npm test` runs the quick suite. */
export type Suite = (typeof SUITES)[number];

export interface Selection {
  /** Empty if only the words select. */
  readonly suites: readonly Suite[];
  readonly words: readonly string[];
  /** Parts count from 1. */
  readonly shard: { readonly part: number; readonly parts: number };
  /** Undefined if the run neither records nor resumes. */
  readonly resumeFolder: string | undefined;
  readonly isTap: boolean;
}

function parse(args: string[]) {
  const flag = { type: 'boolean' } as const;
  return parseArgs({
    args,
    allowPositionals: true,
    options: {
      basic: flag,
      quick: flag,
      slow: flag,
      system: flag,
      long: flag,
      machine: flag,
      shard: { type: 'string', default: '1/1' },
      resume: { type: 'string' },
      tap: flag,
      help: flag,
    },
  });
}

function exitWithUsage(message: string): never {
  console.error(`${message}\n\n${USAGE}`);
  process.exit(2);
}

export function readSelection(args: string[]): Selection {
  let parsed: ReturnType<typeof parse>;
  try {
    parsed = parse(args);
  } catch (error) {
    exitWithUsage((error as Error).message);
  }
  const { values, positionals } = parsed;
  if (values.resume === '') exitWithUsage('--resume needs a folder.');
  const [, part = 0, parts = 0] = (/^(\d+)\/(\d+)$/.exec(values.shard) ?? []).map(Number);
  if (values.help || part < 1 || part > parts) {
    console.error(USAGE);
    process.exit(values.help ? 0 : 2);
  }
  const words = positionals.map(wordOf);
  const suites = SUITES.filter(
    (suite) => values[suite] || (values.basic && BASIC_SUITES.includes(suite)),
  );
  if (suites.length === 0 && words.length === 0) suites.push('quick');
  return {
    suites,
    words,
    shard: { part, parts },
    resumeFolder: values.resume,
    isTap: values.tap === true,
  };
}

/** Accepts a path as the shell completes it. `test` mirrors `src`. */
function wordOf(argument: string): string {
  return argument.replace(/^(\.\/)?(dist\/)?(test|src)\//, '').replace(/\.ts$/, '.js');
}

export function suiteOf(name: string): Suite {
  if (SLOW.includes(name)) return 'slow';
  const named = SUITES.filter((suite) => !BASIC_SUITES.includes(suite));
  return named.find((suite) => name.endsWith(`.${suite}.test.js`)) ?? 'quick';
}

export function isBasic(name: string): boolean {
  return BASIC_SUITES.includes(suiteOf(name));
}

/**
 * The paths of all test files below `dist/test`. It lists the sources, because `dist` can still
 * contain the output of a file that has moved.
 */
export function listTestFiles(folder = ''): string[] {
  return readdirSync(SOURCES + folder, { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules')
    .flatMap((entry) => {
      const path = folder + entry.name;
      if (entry.isDirectory()) return listTestFiles(`${path}/`);
      return path.endsWith('.test.ts') ? [path.replace(/ts$/, 'js')] : [];
    })
    .sort();
}
