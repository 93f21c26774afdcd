/** `halo chaos`: injects faults into replicas that it starts. Needs a checkout, not a server. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import type { GivenOptions } from '#command-line/options/option-table.js';
import { type CommandOutput, type CommandSpec, Offline } from '#command-line/program/command.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { CodedError } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import { programFile } from '#runtime/program-file.js';

/** The chaos runner. It is among the tests, because it uses their database and network fixtures. */
const PROGRAM = fileURLToPath(programFile('../test/chaos/run.js'));
const EXIT_USAGE = 2;

const OPTIONS = [
  { name: 'rounds', value: 'N', help: 'Number of runs per scenario (default 1)' },
  { name: 'seed', value: 'S', help: 'Random seed (default: chosen at random and printed)' },
  { name: 'scenario', value: 'NAME', help: 'Run only this scenario; see --list' },
  {
    name: 'replicas',
    value: 'N',
    help: 'Number of replicas on one PostgreSQL database (default 2)',
  },
  { name: 'list', help: 'List the scenarios and guarantees without running them' },
] as const;

/** Exits with code 0 only if every guarantee held. An inconclusive result counts as a failure. */
export const CHAOS_COMMAND: CommandSpec = {
  usage: 'chaos',
  description: 'Kill, pause and partition test replicas, and check every guarantee',
  options: OPTIONS,
  prepare: ({ given }) => {
    const args = argumentsOf(given);
    return new Offline(() => runChaos(args));
  },
};

function argumentsOf(given: GivenOptions<string>): string[] {
  return OPTIONS.flatMap((option) => {
    if (!('value' in option)) return given.on(option.name) ? [`--${option.name}`] : [];
    const text = given.text(option.name);
    return text === undefined ? [] : [`--${option.name}=${text}`];
  });
}

async function runChaos(args: readonly string[]): Promise<CommandOutput> {
  if (!existsSync(PROGRAM)) {
    throw new CodedError(
      'chaos_unavailable',
      'This installation does not include the chaos tests. Run them in a checkout, after npm ci.',
    );
  }
  const child = spawn(process.execPath, [PROGRAM, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  let stdout = '';
  child.stdout.on('data', (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  const [exitCode, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  if (exitCode === EXIT_USAGE) throw new UsageError('see above');
  if (stdout === '') {
    const how = signal === null ? exitCode : `${signal} (${constants.signals[signal]})`;
    throw new CodedError(
      'chaos_failed',
      `The chaos run exited with ${how} before reaching a verdict.`,
    );
  }
  const { text, ...value } = fromJson(stdout) as { readonly text: string };
  return { value, text, hasFailed: exitCode !== 0 };
}
