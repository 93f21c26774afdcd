/**
 * A single-purpose connection outside the pools. It opens on first use and is kept until it fails
 * or no longer points to the current server.
 */
import type { Socket } from 'node:net';
import type pg from 'pg';
import { type Row, rawText } from '../../sql.js';
import { isReadOnlyError } from '../database-error.js';
import { directConfig } from './client-config.js';
import { type CurrentServer, type ServerRun, serverMovedError } from './current-server.js';
import { GuardedClient } from './guarded-client.js';
import { handshake, identify, rowQueryOf, type ServerIdentity } from './handshake.js';
import { beginPooled, END_READ_ONLY_SESSION, settleAll } from './transaction.js';

export interface DedicatedConnectionOptions {
  readonly config: pg.ClientConfig;
  /** Behind a pooler, each statement runs in a transaction that applies its settings. */
  readonly pooled: boolean;
  readonly current: CurrentServer;
  /** Settings that extend or override those of all connections. */
  readonly settings?: readonly string[];
  /** Receives the server's identity, and throws to reject it. Default: `current.accept`. */
  readonly onServer?: (run: ServerRun) => void;
}

/** Methods reject with pg's errors or a `StoreError`. */
export class DedicatedConnection {
  readonly client: pg.Client;
  /** The address and port that the host name led to; undefined until the socket connects. */
  address: string | undefined;
  private opening: Promise<pg.Client> | undefined;
  /** Undefined behind a pooler, where each transaction may reach a different server. */
  private server: ServerIdentity | undefined;
  private isBroken = false;

  constructor(private readonly options: DedicatedConnectionOptions) {
    const { config, pooled, settings } = options;
    const held = pooled ? config : directConfig(config, settings);
    this.client = new GuardedClient({ ...held, pipeline: true });
    const broken = (): void => {
      this.isBroken = true;
    };
    this.client.on('error', broken);
    this.client.on('end', broken);
    const { socket } = this;
    socket.once('connect', () => {
      this.address = `${socket.remoteAddress ?? config.host} ${config.port}`;
    });
  }

  /** Whether the connection is usable, and its results are still valid. */
  get isGood(): boolean {
    const { server } = this;
    const { current } = this.options;
    if (this.isBroken) return false;
    return server === undefined || (current.is(server) && !current.rules.disconnects);
  }

  /** Closes the connection if its server was replaced, or is waiting for its clients to leave. */
  closeIfObsolete(): void {
    if (!this.isGood) this.destroy();
  }

  /** Idempotent. */
  open(): Promise<pg.Client> {
    this.opening ??= this.connect().catch((error: unknown) => {
      this.destroy();
      throw error;
    });
    return this.opening;
  }

  /** Opens the connection. Behind a pooler, identifies the server that it reaches now. */
  async identify(): Promise<ServerIdentity> {
    const client = await this.open();
    return this.server ?? identify(rowQueryOf(client));
  }

  /** With a `name`, the statement is prepared once, except behind a pooler. */
  async query(text: string, values: readonly unknown[] = [], name?: string): Promise<Row[]> {
    await this.open();
    const { current, pooled } = this.options;
    const server = this.server ?? current.run;
    this.socket.ref();
    const prepared = pooled || name === undefined ? {} : { name };
    const rows = await this.send({ text, values: values as unknown[], ...prepared });
    if (current.is(server)) return rows;
    throw serverMovedError();
  }

  /** Lets the process exit, until the next query. */
  unref(): void {
    // A closed socket would keep a listener for each call, and an outage has two pings a second.
    if (!this.socket.destroyed) this.socket.unref();
  }

  /** Closes the socket immediately. Idempotent. */
  destroy(): void {
    this.isBroken = true;
    this.socket.destroy();
  }

  async end(): Promise<void> {
    this.isBroken = true;
    await this.client.end().catch(() => undefined);
  }

  /** Disconnects inside a transaction, so that a pooler also closes its server session. */
  async endSession(): Promise<void> {
    await this.client.query('BEGIN').catch(() => undefined);
    this.destroy();
  }

  private get socket(): Socket {
    return this.client.connection.stream as Socket;
  }

  private async connect(): Promise<pg.Client> {
    const { client } = this;
    const { pooled, current, onServer = (run) => current.accept(run) } = this.options;
    await client.connect();
    if (pooled) return client;
    const server = await handshake(rowQueryOf(client));
    onServer(server);
    this.server = server;
    return client;
  }

  private async send(config: pg.QueryConfig): Promise<Row[]> {
    const { client } = this;
    const { pooled, current, settings } = this.options;
    const query = { ...config, rowMode: 'array' as const, types: rawText };
    if (!pooled) return (await client.query<(string | null)[]>(query)).rows;
    const { stream } = client.connection;
    stream.cork();
    const sent = [
      client.query(beginPooled(current, settings)),
      client.query<(string | null)[]>(query),
      client.query('COMMIT'),
    ] as const;
    stream.uncork();
    try {
      return (await settleAll(sent))[1].rows;
    } catch (error) {
      if (isReadOnlyError(error)) await client.query(END_READ_ONLY_SESSION).catch(() => undefined);
      throw error;
    }
  }
}
