/**
 * The messages between a hook and the resident process that decides its call (`resident.ts`): one
 * JSON object per line, on a Unix socket.
 */
import type { Socket } from 'node:net';
import { parseObject } from '#runtime/json.js';

/** How often a resident process that has a call shows that it is not stuck. */
export const HEARTBEAT_MS = 1_000;

/** The hook's process, which the resident one imitates for the length of the call. */
export interface Call {
  /** The program, and then its arguments. */
  readonly args: readonly string[];
  readonly directory: string;
  readonly environment: NodeJS.ProcessEnv;
}

export interface FromHook {
  readonly call?: Call;
  /** The next part of standard input, in Base64. */
  readonly input?: string;
  readonly hasInputEnded?: boolean;
  /** The client no longer waits for the result. */
  readonly isCanceled?: boolean;
}

/** A message from the resident process. An empty one is a heartbeat. */
export interface FromResident {
  /** The first message. The hook sends nothing before it. */
  readonly greeting?: { readonly pid: number; readonly surroundings: string };
  /** The call was not sent to the server, and the hook must decide it. */
  readonly isDeclined?: boolean;
  readonly out?: string;
  readonly err?: string;
  /** Comes together with the result's output, so that a hook never prints two results. */
  readonly exitCode?: number;
}

/**
 * Passes each received message to `onMessage`, and returns the function that sends. Any failure
 * closes the socket.
 */
export function exchangeLines<In, Out>(
  socket: Socket,
  onMessage: (message: In) => void,
): (message: Out) => void {
  let rest = '';
  socket.on('error', () => undefined);
  socket.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop() ?? '';
    for (const message of lines.map(parseObject)) {
      if (message === undefined) socket.destroy();
      if (!socket.destroyed) onMessage(message as In);
    }
  });
  return (message) => void socket.write(`${JSON.stringify(message)}\n`);
}
