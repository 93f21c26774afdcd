/**
 * Some providers send the headers of an unstreamed response early, and then blank lines while the
 * model works. A client with an idle timeout needs both, although the body itself is buffered.
 */
import type { ServerResponse } from 'node:http';

/** A body that follows its headers sooner can still be replaced with an error status. */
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
