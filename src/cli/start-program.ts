/**
 * Starts a bundled program, unless Node is too old for it. The installed programs call this instead
 * of using a top-level `await`, which would be a syntax error in the Node 12 of Ubuntu 22.04.
 */
import { useCompileCache } from '#runtime/compile-cache.js';
import { oldNodeMessage } from '#runtime/node-version.js';

/** Node's own exit code for a top-level `await` that never settles. */
const EXIT_UNSETTLED = 13;

/** `load` imports the bundle, which runs the program to its end. */
export async function startProgram(name: string, load: () => Promise<unknown>): Promise<void> {
  const message = oldNodeMessage(process.versions.node);
  if (message !== undefined) {
    process.stderr.write(`${name}: ${message}\n`);
    process.exitCode = 1;
    return;
  }
  useCompileCache();
  const failUnsettled = (): void => {
    process.exitCode ??= EXIT_UNSETTLED;
  };
  // Without this, a program that waits for nothing that can happen would exit with code 0.
  process.once('beforeExit', failUnsettled);
  await load();
  process.off('beforeExit', failUnsettled);
}
