/**
 * The entry of the `halod` bundle, which `cli/halod.ts` loads. Coding agents wait for `hook` and
 * `policy-helper`, so those run without loading the command line parser. Every other command goes
 * to `program.ts`.
 *
 * A resident process is a background `halod` that keeps the hook's code loaded. `cli/halod.ts`
 * first offers a hook's call to one, and calls `run` only if none has decided it. `run` then
 * decides the call, and starts a resident process for later calls.
 */
import { resolve } from 'node:path';
import { isCodingAgent } from '#coding-agents/names.js';
import { printable, processConsole } from '#command-line/program/console.js';
import { EXIT_DONE, EXIT_USAGE } from '#command-line/program/exit-codes.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { withAsciiOutput } from './ascii-output.js';
import { startDetached } from './detach.js';
import { stateOf } from './device-options.js';
import { block } from './hook/block.js';
import { hookCommand, plainHookOptions } from './hook/command.js';
import { type Host, systemHost } from './host.js';
import { renewLauncher } from './launcher.js';
import type { Start } from './node/finder.js';
import type { Unfinished } from './resident/hand-over.js';
import { TRIAL_OPTIONS, trialOutput } from './setup/trial-output.js';

/** Set by the bundler, because the bundle runs without its package. */
declare const HALOD_VERSION: string;

/** A command that uses most of the shell parser, for `compileHook`. */
const SAMPLE = `b=c; cd a && sudo git diff "$b" ~/*.c 2>&1 | head >d; echo "$(cat <<'E'\nf\nE\n)"`;

/** Whether the hook has ended without any output, as it does when it allows a call. */
let isSilent = false;

/**
 * Runs a command, and returns its exit code. `unfinished` is set if the call was first offered to a
 * resident process.
 */
export async function run(
  args: readonly string[],
  start: Start,
  unfinished?: Unfinished,
): Promise<number> {
  const version = HALOD_VERSION;
  if (args.join(' ') === 'policy-helper')
    return runManagedOutput({ ...systemHost, version, startDetached });
  if (args.slice(-2).join(' ') === TRIAL_OPTIONS) {
    process.stdout.write(`${trialOutput(resolve(args[args.indexOf('--state-dir') + 1] ?? ''))}\n`);
    return EXIT_DONE;
  }
  renewLauncher(start, systemHost);
  const given = plainHookOptions(args, process.env);
  if (given === undefined) {
    const { runHalod } = await import('./program.js');
    return runHalod(args, processConsole(), { version, startDetached, ...takenBack(unfinished) });
  }
  // Most hooks print nothing and never wait on a timer, so the output streams and the keep-alive
  // handle are created only when needed.
  let hasPrinted = false;
  const printer = (name: 'stdout' | 'stderr') => (text: string) => {
    hasPrinted = true;
    process[name].write(text);
  };
  const console = { environment: process.env, out: printer('stdout'), err: printer('stderr') };
  let release = (): void => undefined;
  const keepAlive = (): void => {
    release = keepProcessAlive();
  };
  process.once('beforeExit', keepAlive);
  // Exit code 2 blocks the call. Any other would let the tool run.
  process.once('uncaughtException', ({ message }) => {
    const [, client = ''] = args;
    const reason = `halod: ${printable(message)}`;
    if (isCodingAgent(client) && !hasPrinted) {
      const { platform } = process;
      const denial = { text: reason, forUser: reason };
      process.exit(block(client, denial, withAsciiOutput(console, platform), platform));
    }
    console.err(`${reason}\n`);
    process.exit(EXIT_USAGE);
  });
  try {
    // A resident process inherits this one's restrictions. If this one cannot reach the server, as
    // in a sandbox, it must not start a process that other hooks would rely on.
    let startsResident = unfinished !== undefined;
    const onUnreachable = (): void => {
      startsResident = false;
    };
    const host = { ...systemHost, version, startDetached, onUnreachable, ...takenBack(unfinished) };
    const exitCode = await hookCommand(given, console, host, args.slice(1));
    if (startsResident && exitCode === EXIT_DONE) {
      const { startResident } = await import('./resident/resident.js');
      startResident(stateOf(given, host).path, host);
    }
    return exitCode;
  } finally {
    process.off('beforeExit', keepAlive);
    release();
    isSilent = !hasPrinted;
  }
}

/**
 * Returns the host overrides with which a hook continues a call that a resident process gave up.
 */
function takenBack({ input, wasBegun, isCanceled }: Unfinished = {}): Partial<Host> {
  return {
    ...(input && { input: () => input }),
    ...(wasBegun && { begunAgoMs: process.uptime() * 1000 }),
    ...(isCanceled && { isCallerGone: () => true }),
  };
}

/** Runs `halod hook-resident`, which keeps the hook's code loaded and serves other hooks' calls. */
export async function runResident(statePath: string, digest: string): Promise<void> {
  const { Resident } = await import('./resident/resident.js');
  await Promise.all([import('./hook/hook.js'), compileHook()]);
  const host = { ...systemHost, version: HALOD_VERSION, startDetached };
  // A call goes on after its hook is killed, to withdraw its request.
  await new Resident(statePath, digest, host).run().finally(keepProcessAlive());
}

/**
 * Exits immediately, because the client would wait for Node's orderly shutdown. It does so only if
 * nothing was printed, since output could be cut off.
 */
export function exitIfSilent(): void {
  if (isSilent) process.exit();
}

/**
 * Runs `halod policy-helper` without the parser, because Claude Code waits for it when it starts.
 */
async function runManagedOutput(host: Host): Promise<number> {
  const { printManagedOutput } = await import('./profile/managed-output.js');
  const given = {
    text: () => process.env['HALO_STATE_DIR'] || undefined,
    origin: () => 'HALO_STATE_DIR',
    on: () => false,
  };
  return printManagedOutput(() => stateOf(given, host), processConsole(), host);
}

/**
 * Parses a sample command, so that the code cache includes the shell parser even if this hook call
 * did not use it.
 */
export async function compileHook(): Promise<void> {
  const { shellCall } = await import('#coding-agents/shell/shell.js');
  const workspace = { home: '/', directory: '/', realPath: String, exists: () => false };
  shellCall(SAMPLE, workspace, 'either');
}
