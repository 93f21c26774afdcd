/**
 * Copies bytes between a proxy client and its destination, until both finish or the tunnel's `Pass`
 * ends, as it does after a kill. Setting `pass.hasMoved` postpones the idle timeout.
 */
import type { OnReadOpts, Socket } from 'node:net';
import type { Pass } from '../admission/pass.js';
import type { Rejection } from '../errors.js';

const DOWNLOAD_BUFFER_BYTES = 128 * 1024;

/** Reads from the destination into one buffer, instead of allocating one for each read. */
export function downloadTo(client: Socket, pass: Pass, resume: () => void): OnReadOpts {
  let isPaused = false;
  const onWritten = (): void => {
    if (!isPaused || client.writableLength > 0) return;
    isPaused = false;
    resume();
  };
  return {
    buffer: Buffer.allocUnsafeSlow(DOWNLOAD_BUFFER_BYTES),
    callback: (length, buffer) => {
      pass.hasMoved = true;
      client.write(buffer.subarray(0, length), onWritten);
      // The buffer is in use until the kernel has all of it.
      isPaused = client.writableLength > 0;
      return !isPaused;
    },
  };
}

/**
 * Connects the two sockets. `upstream` must be paused, and read with `downloadTo`. Resolves when
 * both sockets are closed, with the reason if the pass ended the tunnel.
 */
export function runTunnel(
  client: Socket,
  upstream: Socket,
  pass: Pass,
): Promise<Rejection | undefined> {
  return new Promise((resolve) => {
    pass.onEnd = (reason) => {
      cut(client);
      cut(upstream);
      resolve(reason);
    };
    const join = (from: Socket, to: Socket): void => {
      from.pipe(to);
      from.once('close', (hadError) => {
        // After an orderly close, the other side still gets what is buffered for it.
        if (hadError || !from.readableEnded) cut(to);
        if (to.destroyed) resolve(undefined);
      });
    };
    client.on('data', () => {
      pass.hasMoved = true;
    });
    join(client, upstream);
    join(upstream, client);
  });
}

/**
 * Closes a socket immediately. A TCP reset also discards unsent data, but fails once the write side
 * is shutting down.
 */
function cut(socket: Socket): void {
  if (socket.destroyed) return;
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
