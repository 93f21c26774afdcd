/** Node's command-line flags for the processes of a run, by major version. */

const MAJOR = Number(process.versions.node.split('.')[0]);
/** The oldest supported version, on which the recorded figures are measured. */
const NODE_20 = 20;

/**
 * A generator may have only one core for all its threads. Garbage collections must be rare and need
 * few helper threads, or received responses wait for them and appear slow.
 */
export function generatorFlags(major = MAJOR): string[] {
  const documented = ['--max-semi-space-size=64', '--v8-pool-size=1'];
  // Node does not document this V8 flag, and would refuse to start if a later V8 removed it.
  return major === NODE_20 ? ['--min-semi-space-size=32', ...documented] : documented;
}
