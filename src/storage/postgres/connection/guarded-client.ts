/**
 * Wraps pg's client so that a broken connection fails its statements and never crashes its thread.
 */
import type { Socket } from 'node:net';
import pg from 'pg';
import type { RenewableConfig } from './renewed-config.js';

/** After Terminate, pg waits for the server to close the socket, which a stalled one never does. */
const CLOSE_MAX_MS = 1_000;

/** Internals that pg's types omit. */
interface Parsing {
  /** Adds the parser as a `data` listener of the socket, or of its TLS wrapper. */
  attachListeners(stream: Socket): void;
}

/** Used for every database connection. */
export class GuardedClient extends pg.Client {
  constructor(config?: RenewableConfig) {
    super(config?.currentCredentials ? { ...config, ...config.currentCredentials() } : config);
    // A checked-out pool client has no error listener. Its queries still receive the error.
    this.on('error', () => undefined);
    const connection = this.connection as pg.Connection & Parsing;
    const attach = connection.attachListeners.bind(connection);
    connection.attachListeners = (stream) => {
      attach(stream);
      guardParser(stream);
      stream.once('finish', () => stream.setTimeout(CLOSE_MAX_MS, () => stream.destroy()));
    };
  }
}

/**
 * pg's parser throws from the socket's event handler on a malformed message. PgBouncer produces one
 * when it loses its server mid-message: it appends its own error to the part already sent.
 */
function guardParser(stream: Socket): void {
  const parse = stream.listeners('data').at(-1) as (chunk: Buffer) => void;
  stream.off('data', parse).on('data', (chunk: Buffer) => {
    try {
      parse(chunk);
    } catch (cause) {
      stream.destroy(new Error('Connection terminated by a malformed message', { cause }));
    }
  });
}
