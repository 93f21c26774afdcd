/**
 * The hook's side of a hand-over: passes its tool call to an idle resident process, which has the
 * code of `halod` already loaded (`resident.ts`).
 *
 * The hook connects to a socket, waits for the greeting, forwards its arguments and standard input,
 * and prints the result. If no process is idle, or the process declines or stops responding, the
 * hook decides the call itself. This runs before the rest of `halod` is compiled, so every import
 * here adds to each tool call.
 *
 * The surroundings are a fingerprint of the program and of what a process inherits at startup. A
 * hook uses only a resident process whose surroundings equal its own, so that the decision is the
 * same.
 */
import { connect, type Socket } from 'node:net';
import { PassThrough, type Readable } from 'node:stream';
import { withSocketPath } from '#runtime/files/socket-path.js';
import { attempt } from '../attempt.js';
import { isCallerGone } from '../caller.js';
import { STOP_SIGNALS } from '../stop-signals.js';
import {
  type Call,
  exchangeLines,
  type FromHook,
  type FromResident,
  HEARTBEAT_MS,
} from './protocol.js';
import { ResidentSockets, surroundingsOf } from './sockets.js';

/**
 * How long to wait for the greeting. It takes a millisecond, unless the process was swapped out or
 * the machine is overloaded.
 */
const GREETING_MS_MAX = 1_000;
/**
 * After this many missed heartbeats, the process counts as stuck. It sends none while it inspects
 * files, which takes at most five seconds. They are counted, because one long timeout would also
 * expire while this hook is suspended.
 */
const MISSED_HEARTBEATS_MAX = 8;

/** A resident process has decided the call. */
export interface Finished {
  readonly exitCode: number;
  readonly hasPrinted: boolean;
}

/** The hook must decide the call itself. */
export interface Unfinished {
  /** Replaces standard input, of which some was read. */
  readonly input?: Readable;
  /** The server may have decided the call already. */
  readonly wasBegun?: boolean;
  readonly isCanceled?: boolean;
}

/** Tries each matching socket, until a process takes the call. `digest` identifies this program. */
export async function handOver(statePath: string, digest: string): Promise<Finished | Unfinished> {
  const sockets = new ResidentSockets(statePath);
  const directory = attempt(() => process.cwd());
  const surroundings = attempt(() => surroundingsOf(digest));
  if (directory === undefined || surroundings === undefined || !sockets.isPrivate) return {};
  const call = { args: process.argv.slice(1), directory, environment: process.env };
  for (const name of sockets.names(surroundings)) {
    const socket = attempt(() => withSocketPath(sockets.folder, name, connect));
    if (socket === undefined) break;
    const outcome = await new Handover(socket, surroundings, call).outcome;
    if (typeof outcome === 'object') return outcome;
    if (outcome === 'dead') sockets.remove([name]);
  }
  return {};
}

/**
 * The result of trying one socket. `taken`: another hook was quicker. `dead`: no process responds.
 */
type Outcome = Finished | Unfinished | 'taken' | 'dead';

/**
 * One attempt on one socket. Until the greeting arrives, `pid` is undefined and a failure only
 * moves on to the next socket. After that, a failure returns the call to the hook (`takeBack`).
 */
class Handover {
  private readonly ending = Promise.withResolvers<Outcome>();
  readonly outcome = this.ending.promise;
  private readonly send: (message: FromHook) => void;
  /** The resident process's ID, once it has the call. */
  private pid: number | undefined;
  private readonly forwardedInput: Buffer[] = [];
  private missedHeartbeats = 0;
  private hasPrinted = false;
  private isCanceled = false;

  constructor(
    private readonly socket: Socket,
    private readonly surroundings: string,
    private readonly call: Call,
  ) {
    this.send = exchangeLines(socket, (message: FromResident) => this.receive(message));
    socket.setTimeout(GREETING_MS_MAX).on('timeout', () => this.onSilence());
    socket.on('close', () => {
      const error: NodeJS.ErrnoException | null = socket.errored;
      this.giveUp(error?.code === 'ECONNREFUSED' ? 'dead' : 'taken');
    });
  }

  private readonly cancel = (): void => {
    this.isCanceled = true;
    this.send({ isCanceled: true });
  };

  private readonly forward = (chunk: Buffer): void => {
    this.forwardedInput.push(chunk);
    this.send({ input: chunk.toString('base64') });
  };

  private onSilence(): void {
    const { pid } = this;
    this.missedHeartbeats += 1;
    if (pid === undefined) this.end('dead');
    else if (this.missedHeartbeats < MISSED_HEARTBEATS_MAX) this.socket.setTimeout(HEARTBEAT_MS);
    else {
      // The process is killed, or it could wake up and use the approval that this hook waits for.
      attempt(() => process.kill(pid, 'SIGKILL'));
      this.takeBack(true);
    }
  }

  private receive({ greeting, isDeclined, out, err, exitCode }: FromResident): void {
    if (this.pid === undefined) {
      if (greeting?.surroundings === this.surroundings) this.begin(greeting.pid);
      else this.end('taken');
      return;
    }
    this.missedHeartbeats = 0;
    if (out) this.print(process.stdout, out);
    if (err) this.print(process.stderr, err);
    if (isDeclined) this.takeBack(false);
    else if (exitCode !== undefined) this.end({ exitCode, hasPrinted: this.hasPrinted });
    else if (!this.isCanceled && isCallerGone()) this.cancel();
  }

  private begin(pid: number): void {
    this.pid = pid;
    this.send({ call: this.call });
    this.socket.setTimeout(HEARTBEAT_MS);
    for (const name of STOP_SIGNALS) process.once(name, this.cancel);
    const onEnd = (): void => this.send({ hasInputEnded: true });
    process.stdin.on('data', this.forward).on('end', onEnd).on('error', onEnd);
  }

  /**
   * Prints output, and handles write errors, which would end the hook with a code that runs the
   * tool.
   */
  private print(stream: NodeJS.WriteStream, text: string): void {
    this.hasPrinted = true;
    stream.on('error', this.cancel).write(text);
  }

  private giveUp(beforeGreeting: 'taken' | 'dead'): void {
    if (this.pid === undefined) this.end(beforeGreeting);
    else this.takeBack(true);
  }

  /** Returns the call to the hook, with a stream that replays the input that was already read. */
  private takeBack(wasBegun: boolean): void {
    for (const name of STOP_SIGNALS) process.off(name, this.cancel);
    const input = new PassThrough().on('close', () => process.stdin.destroy());
    for (const chunk of this.forwardedInput) input.write(chunk);
    process.stdin.off('data', this.forward).pipe(input);
    this.end({ input, wasBegun, isCanceled: this.isCanceled });
  }

  private end(outcome: Outcome): void {
    this.socket.removeAllListeners('close').destroy();
    this.ending.resolve(outcome);
  }
}
