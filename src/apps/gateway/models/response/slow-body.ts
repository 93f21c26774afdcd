/**
 * Keeps the client's connection alive during a slow unstreamed response. Some providers send its
 * headers early, and then blank lines while the model works. A client with an idle timeout needs
 * both, although the body itself is buffered.
 */
import type { ServerResponse } from 'node:http';

/** How long headers are withheld. A body that follows sooner can still become an error status. */
export const SLOW_BODY_MS = 10_000;
const BLANK = /^[ \t\r\n]*$/;

/**
 * Sends the headers, and moves the blank chunks from the start of `chunks` to the client. Any JSON
 * can follow those, so the call can still fail over.
 */
export function keepBodyAlive(
  response: ServerResponse,
  status: number,
  headers: string[],
  chunks: Buffer[],
): void {
  if (!response.headersSent) response.writeHead(status, headers).flushHeaders();
  const content = chunks.findIndex((chunk) => !BLANK.test(chunk.toString('latin1')));
  const blank = chunks.splice(0, content < 0 ? chunks.length : content);
  if (blank.length > 0) response.write(Buffer.concat(blank));
}
