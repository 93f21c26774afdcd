/** Declares `halo-server demo` and checks that it can only create a throwaway local server. */
import type { Command } from 'commander';
import {
  declareOptions,
  environmentName,
  gatherOptions,
} from '#command-line/options/option-table.js';
import { parseListenAddress } from '#command-line/options/option-values.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';

const DEFAULT_LISTEN = '127.0.0.1:8080';
const LOOPBACK = ['127.0.0.1', '::1', 'localhost'];
const STORAGE_OPTIONS = ['data-dir', 'database-url-file'];

const DEMO_OPTIONS = [
  {
    name: 'listen',
    value: 'HOST:PORT',
    help: `Loopback address (default ${DEFAULT_LISTEN}; port 0 picks a free port)`,
  },
  {
    name: 'ready-file',
    value: 'FILE',
    help: 'JSON file with the address, admin token and sign-in links, written when ready',
  },
] as const;

export function declareDemo(
  program: Command,
  console: Console,
  setExitCode: (exitCode: number) => void,
): void {
  const demo = program
    .command('demo')
    .description('Run a temporary server with sample data and simulated traffic')
    .copyInheritedSettings(program);
  declareOptions(demo, DEMO_OPTIONS);
  demo.action(async () => {
    const given = gatherOptions(demo, DEMO_OPTIONS, console.environment);
    const storage = STORAGE_OPTIONS.map(environmentName).find((name) => console.environment[name]);
    if (storage !== undefined) {
      throw new UsageError(`the demo never uses existing storage; unset ${storage}`);
    }
    const listen = given.text('listen') ?? DEFAULT_LISTEN;
    if (!LOOPBACK.includes(parseListenAddress(given.origin('listen'), listen).host)) {
      throw new UsageError(
        `${given.origin('listen')} must be a loopback address, such as ${DEFAULT_LISTEN}`,
      );
    }
    const { runDemo } = await import('./run-demo.js');
    setExitCode(await runDemo({ listen, readyFile: given.text('ready-file') }));
  });
}
