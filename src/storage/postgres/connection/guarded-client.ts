/**
 * Wraps pg's client so that a broken connection fails its statements and never crashes its thread.
 */
import type { Socket } from 'node:net';
import pg from 'pg';
import type { RenewableConfig } from './renewed-config.js';
import { WAIT_ROUTINE } from './standby.js';

/** After Terminate, pg waits for the server to close the socket, which a stalled one never does. */
const CLOSE_MAX_MS = 1_000;

/** Internals that pg's types omit. */
interface Parsing {
  /** Adds the parser as a `data` listener of the socket, or of its TLS wrapper. */
  attachListeners(stream: Socket): void;
}

/** Ends a connection whose commit is about to be reported as a success. */
class CanceledStandbyWait extends Error {
  constructor() {
    super('Connection terminated: the synchronous standby has not confirmed the commit');
  }
}

/** Used for every database connection. */
export class GuardedClient extends pg.Client {
  constructor(config?: RenewableConfig) {
    super(config?.currentCredentials ? { ...config, ...config.currentCredentials() } : config);
    // A checked-out pool client has no error listener. Its queries still receive the error.
    this.on('error', () => undefined);
    // If an operator cancels a wait for the standby, the server warns and then reports success.
    // Throwing stops the parser before that report, so the outcome is unknown.
    this.on('notice', ({ routine }) => {
      if (routine === WAIT_ROUTINE) throw new CanceledStandbyWait();
    });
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
      if (cause instanceof CanceledStandbyWait) stream.destroy(cause);
      else stream.destroy(new Error('Connection terminated by a malformed message', { cause }));
    }
  });
}
