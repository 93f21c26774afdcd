/** Closes a `node:http` connection so that an unfinished response cannot look complete. */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/** Destroys a response, and closes its connection as `cutConnection` does. */
export function cutResponse(response: ServerResponse): void {
  if (response.socket !== null) cutConnection(response.socket, response);
  response.destroy();
}

/**
 * Closes a connection. HTTP/1.0 has no chunks, and an orderly close would mark the end of the body,
 * so an unfinished response gets a TCP reset. nginx speaks HTTP/1.0 to its upstreams unless it is
 * told otherwise.
 */
export function cutConnection(socket: Socket, response: ServerResponse | undefined): void {
  if (socket.destroyed) return;
  const endsWithClose = response?.req.httpVersion === '1.0' && response.headersSent;
  if (endsWithClose && !response.writableFinished) socket.resetAndDestroy();
  else socket.destroy();
}
