/** Startup code shared by all baselines: parses options and reports the listening address. */
import { renameSync, writeFileSync } from 'node:fs';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { parseArgs } from 'node:util';

/** Reads `--ready-file` and the named options from the command line. All are required. */
export function baselineOptions<Name extends string>(
  names: readonly Name[],
): Record<Name | 'ready-file', string> {
  const wanted: (Name | 'ready-file')[] = ['ready-file', ...names];
  const { values } = parseArgs({
    options: Object.fromEntries(wanted.map((name) => [name, { type: 'string' as const }])),
  });
  for (const name of wanted) {
    if (values[name] === undefined) throw new Error(`The option --${name} is missing.`);
  }
  return values as Record<Name | 'ready-file', string>;
}

/**
 * Writes the ready file atomically, like `halo-server --ready-file`, and prints the address. `pid`
 * is the process whose CPU time is measured.
 */
export function announceReady(readyFile: string, url: string, pid = process.pid): void {
  writeFileSync(`${readyFile}.new`, `${JSON.stringify({ pid, url })}\n`);
  renameSync(`${readyFile}.new`, readyFile);
  process.stdout.write(`${url}\n`);
}

/** Listens on a free loopback port until SIGTERM, and announces the address. */
export function serveUntilSigterm(server: Server, readyFile: string): void {
  // Connections stay open between rounds, so that no request races with an idle close.
  server.keepAliveTimeout = 0;
  process.once('SIGTERM', () => process.exit(0));
  server.listen(0, '127.0.0.1', () => {
    announceReady(readyFile, `http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  });
}
