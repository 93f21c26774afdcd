/**
 * Makes a request that offers an upgrade an ordinary one, until a route accepts the offer. Java's
 * default client and `curl --http2` offer `h2c` with every request.
 *
 * Node either takes such a connection from its parser before the body, or, if the offer is declined
 * (`shouldUpgradeCallback`), drops whatever follows the request in the same read.
 * Here the offer shows only once the request is complete. Node has then parsed the body and queued
 * a response, and still hands over the socket with the bytes that follow.
 */

import type { Socket } from 'node:net';
import { IncomingMessage } from '#runtime/node-http.js';

export class OfferingMessage extends IncomingMessage {
  declare private isOffered: boolean;

  get upgrade(): boolean {
    return this.isOffered && (this.complete || this.method === 'CONNECT');
  }

  set upgrade(isOffered: boolean) {
    this.isOffered = isOffered;
  }
}

/**
 * Keeps the input of a socket that Node has handed over, beginning with `rest`. The result ends
 * that: call it just before giving the socket to a parser or to `ws`.
 */
export function holdInput(socket: Socket, rest: Buffer): () => void {
  // With a listener for `readable`, the socket buffers its input even if Node resumes it.
  const ignore = (): void => undefined;
  socket.on('readable', ignore);
  if (rest.length > 0) socket.unshift(rest);
  return () => socket.off('readable', ignore);
}
