/** Starts the baseline servers that Halos is compared with. */
import { fileURLToPath } from 'node:url';
import type { RunContext } from '../harness/run-context.js';
import { ServerProcess } from './server-process.js';

/** A baseline starts in a tenth of a second; the bound is for a busy machine. */
const BASELINE_READY_MS = 15_000;

/** Starts `baselines/<name>`, and stops it when the run ends. */
export async function startBaseline(
  name: string,
  args: readonly string[],
  context: RunContext,
): Promise<ServerProcess> {
  const server = await ServerProcess.start({
    name,
    script: fileURLToPath(new URL(`../baselines/${name}.js`, import.meta.url)),
    args,
    directory: context.directory,
    readyWithinMs: BASELINE_READY_MS,
  });
  context.onEnd(() => server.stop());
  return server;
}
