import { outputsEnvironment } from '../shell/output.js';
import type { Facts } from './facts.js';
import type { Text } from './files.js';
import { isDatabaseClient, isInterpreter, statementsIn, statementsInCode } from './sql.js';
import { isDryRun, subcommandsOf } from './subcommands.js';

/**
 * Returns the facts (`facts.ts`) that follow from a command's words alone, without a look at the
 * device. `input` returns the command's standard input, if that is known.
 */
export function commandFacts(program: string, args: readonly Text[], input: () => string): Facts {
  const words = args.map(({ value }) => value);
  const subcommands = subcommandsOf(program, words);
  const text = (): string => [...words, ';', input()].join(' ');
  const inCode = isInterpreter(subcommands) ? statementsInCode(text()) : [];
  return {
    subcommands,
    dryRun: isDryRun(program, words, subcommands),
    environment: outputsEnvironment(program, args),
    sql: isDatabaseClient(subcommands) ? statementsIn(text()) : inCode,
  };
}
