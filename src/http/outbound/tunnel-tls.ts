/** Starts TLS inside a proxy's tunnel, for a request of `node:https`. */
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';

/**
 * Node fails a request with `ECONNRESET` if its open socket already has unread bytes, and takes the
 * server's part of the handshake for such bytes. So TLS gets a stream in memory instead of the
 * tunnel's socket.
 */
export function secureTunnel(tunnel: Socket, options: ConnectionOptions): TLSSocket {
  const [forTls, forTunnel] = duplexPair();
  tunnel.pipe(forTunnel).pipe(tunnel);
  // After the server's last byte, an error must not discard what TLS has yet to read.
  tunnel.on('error', (error) => tunnel.readableEnded || forTls.destroy(error));
  // The last writes of TLS must complete, although nothing receives them.
  tunnel.on('close', () => forTunnel.unpipe().end().resume());
  forTls.on('close', () => tunnel.destroy());
  return connect({ ...options, socket: forTls });
}
