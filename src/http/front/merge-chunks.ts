/**
 * Merges the tiny chunks of a `node:http` request's body. While a body waits for its caller's
 * verification, Node keeps a buffer for each chunk but counts only their bytes. Chunks of one byte
 * would then take a hundred times the memory that Node allows for a waiting body.
 */
import type { IncomingMessage } from 'node:http';
import { systemClock } from '#runtime/time/clock.js';

/** From this size on, a chunk's buffer costs little compared with its bytes. */
const TINY_BYTES_MAX = 256;
/** The most chunks that wait to be merged. */
const WAITING_MAX = 256;

/** Call it when the request arrives. No chunk is delayed beyond the current iteration. */
export function mergeTinyChunks(request: IncomingMessage): void {
  if (request.headers['transfer-encoding'] === undefined) return;
  const push = request.push.bind(request);
  const waiting: Buffer[] = [];
  let isScheduled = false;
  const flush = (): void => {
    if (waiting.length > 0) push(Buffer.concat(waiting.splice(0)));
  };
  const flushAfterTurn = (): void => {
    isScheduled = false;
    flush();
  };
  request.push = (chunk: Buffer | null): boolean => {
    if (chunk === null || chunk.length > TINY_BYTES_MAX) {
      flush();
      return push(chunk);
    }
    if (waiting.length === WAITING_MAX) flush();
    waiting.push(chunk);
    if (!isScheduled) systemClock.afterTurn(flushAfterTurn);
    isScheduled = true;
    return request.readableLength < request.readableHighWaterMark;
  };
}
