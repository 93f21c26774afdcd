/**
 * The resident side of a hand-over: runs one hook's call in this process, which adopts the hook's
 * environment and directory meanwhile. Input, output and cancellation pass over the socket.
 *
 * A resident process is a background `halod` that keeps the hook's code loaded, and decides calls
 * for hooks so that they need not compile it. The hook's side is in `hand-over.ts`.
 */
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { repeat } from '#runtime/time/clock.js';
import { hookCommand, plainHookOptions } from '../hook/command.js';
import type { Host } from '../host.js';
import {
  type Call,
  exchangeLines,
  type FromHook,
  type FromResident,
  HEARTBEAT_MS,
} from './protocol.js';

/** How long to wait for the call, which a hook sends right after the greeting. */
const CALL_ARRIVES_MS_MAX = 10_000;

/**
 * Serves one call: greets the hook, receives its call, runs the hook command while sending
 * heartbeats, and returns the exit code. The greeting has `surroundings`, a fingerprint that the
 * hook compares with its own. If this rejects, the process must end, and the hook decides the call
 * itself.
 */
export async function serveCall(socket: Socket, surroundings: string, host: Host): Promise<void> {
  const hook = new HookProcess(socket, host);
  hook.send({ greeting: { pid: process.pid, surroundings } });
  const call = await hook.call;
  if (call === undefined) return;
  const heartbeat = repeat(host.clock, HEARTBEAT_MS, () => hook.send({}));
  const idleContext = { directory: '/', environment: { ...process.env } };
  const given = plainHookOptions(call.args.slice(1), call.environment);
  if (given !== undefined && switchTo(call)) {
    const exitCode = await hookCommand(given, hook.console, hook.hostOf(call), call.args.slice(2));
    hook.send({ exitCode });
  } else hook.send({ isDeclined: true });
  heartbeat.cancel();
  socket.end();
  switchTo(idleContext);
}

/**
 * Takes on a directory and environment. Returns false if this process may not enter the directory.
 */
function switchTo({ directory, environment }: Omit<Call, 'args'>): boolean {
  try {
    process.chdir(directory);
  } catch {
    return false;
  }
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, environment);
  return true;
}

/** The input, output and signals of the process at the other end of a socket. */
class HookProcess {
  /** Resolves with the hook's call, or with undefined if the hook has given up. */
  readonly call: Promise<Call | undefined>;
  readonly console = {
    environment: process.env,
    out: (text: string) => this.print('out', text),
    err: (text: string) => this.print('err', text),
  };
  private readonly input = new PassThrough();
  private readonly canceled = new AbortController();
  private unsent: Pick<FromResident, 'out' | 'err'> | undefined;
  private write: (message: FromResident) => void = () => undefined;

  constructor(
    socket: Socket,
    private readonly host: Host,
  ) {
    const late = host.clock.schedule(() => socket.destroy(), CALL_ARRIVES_MS_MAX);
    this.call = new Promise<Call | undefined>((resolve) => {
      this.write = exchangeLines(socket, ({ call, input, hasInputEnded, isCanceled }: FromHook) => {
        if (call !== undefined) resolve(call);
        if (input !== undefined) this.input.write(input, 'base64');
        if (hasInputEnded) this.input.end();
        if (isCanceled) this.canceled.abort();
      });
      socket.on('close', () => {
        this.canceled.abort();
        this.input.destroy();
        resolve(undefined);
      });
    }).finally(() => late.cancel());
  }

  /** Returns a host whose input, cancellation and exit are those of the hook. */
  hostOf({ args }: Call): Host {
    const { signal } = this.canceled;
    return {
      ...this.host,
      args,
      input: () => this.input,
      stopSignal: () => signal,
      isCallerGone: () => signal.aborted,
      handBack: () => {
        this.send({ isDeclined: true });
        this.host.exit(0);
      },
      exit: (exitCode) => {
        this.send({ exitCode });
        this.host.exit(exitCode);
      },
    };
  }

  send(message: FromResident): void {
    this.write({ ...this.unsent, ...message });
    this.unsent = undefined;
  }

  /** Buffers output until the event-loop iteration ends, so a result is sent with its exit code. */
  private print(stream: 'out' | 'err', text: string): void {
    this.unsent = { ...this.unsent, [stream]: (this.unsent?.[stream] ?? '') + text };
    this.host.clock.afterTurn(() => this.unsent && this.send({}));
  }
}
