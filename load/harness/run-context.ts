/** The context passed to a profile, and the cleanup and time limit of a run. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Generator } from '../generators/generator.js';
import { AutocannonGenerator } from '../generators/generator-autocannon.js';
import { WrkGenerator } from '../generators/generator-wrk.js';
import { killChildren } from './child-processes.js';
import type { LoadOptions } from './options.js';

export interface RunContext {
  /** Temporary directory, removed when the run ends. */
  readonly directory: string;
  readonly generator: Generator;
  readonly startedAt: string;
  /** Prints a progress message on stderr. */
  readonly progress: (line: string) => void;
  /** Adds a line to the report, such as why a baseline is missing. */
  readonly note: (line: string) => void;
  /** The lines passed to `note` so far. */
  readonly notes: readonly string[];
  /** Registers a cleanup step. Steps run in reverse order, even if the profile throws. */
  readonly onEnd: (stop: () => Promise<void>) => void;
}

/**
 * Time allowed in addition to the measurement, on a shared machine: startup, enrollment, seeding a
 * million devices, validation and shutdown.
 */
const RUN_OVERHEAD_MAX_MS = 600_000;
/** The time limit allows for this many targets, each measured for the full `--duration`. */
const TARGETS_MAX = 16;

/**
 * Runs `profile` and cleans up after it. If the run exceeds its time limit, the process exits and
 * kills its children.
 */
export async function withRunContext<Result>(
  options: LoadOptions,
  profile: (context: RunContext) => Promise<Result>,
): Promise<Result> {
  if (options.generator === 'wrk' && !WrkGenerator.isInstalled()) {
    throw new Error('wrk is not installed; omit --generator wrk to use autocannon.');
  }
  const boundMs = TARGETS_MAX * options.durationSeconds * 1000 + RUN_OVERHEAD_MAX_MS;
  const bound = setTimeout(() => {
    process.stderr.write(`The run did not finish within ${boundMs / 1000} s.\n`);
    process.exit(1);
  }, boundMs);
  const directory = mkdtempSync(join(tmpdir(), 'halos-load-'));
  const removeDirectory = (): void => rmSync(directory, { recursive: true, force: true });
  process.once('exit', removeDirectory);
  const generator = newGenerator(options, directory);
  const ends: (() => Promise<void>)[] = [() => generator.stop()];
  const errors: unknown[] = [];
  const notes: string[] = [];
  let result: Result | undefined;
  try {
    result = await profile({
      directory,
      generator,
      startedAt: new Date().toISOString(),
      progress: (line) => process.stderr.write(`load: ${line}\n`),
      note: (line) => notes.push(line),
      notes,
      onEnd: (stop) => ends.push(stop),
    });
  } catch (error) {
    errors.push(error);
  }
  for (const end of ends.reverse()) await end().catch((error: unknown) => errors.push(error));
  // If one replica failed to start, the others have no cleanup step and would prevent the exit.
  killChildren();
  clearTimeout(bound);
  removeDirectory();
  process.off('exit', removeDirectory);
  if (errors.length > 0 || result === undefined) throw new AggregateError(errors, messages(errors));
  return result;
}

/** A generator runs one job at a time. */
export function newGenerator({ generator }: LoadOptions, directory: string): Generator {
  if (generator !== 'wrk') return new AutocannonGenerator();
  return new WrkGenerator(mkdtempSync(join(directory, 'wrk-')));
}

function messages(errors: readonly unknown[]): string {
  return errors.map(messageOf).join('\n');
}

/** Includes the causes: the message of a failed `fetch` does not specify why it failed. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message}: ${messageOf(error.cause)}`;
}
