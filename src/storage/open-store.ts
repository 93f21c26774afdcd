/**
 * Opens one thread's storage. Only the configured backend is loaded, so a server with the file
 * backend starts without the database client.
 */

import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import type { ChainLinker } from './evidence-store.js';
import type { FileStoreConnection } from './file/protocol.js';
import type { OutboxSeal } from './postgres/audit/outbox.js';
import type { Store } from './store.js';

/** Plain data and ports, so that it can be passed to a thread. */
export type StoreSource =
  | { readonly backend: 'file'; readonly connection: FileStoreConnection }
  | {
      readonly backend: 'postgres';
      readonly url: string;
      /** Bypasses the pooler for catch-up reads. Default: `url`. */
      readonly directUrl?: string;
      readonly pooled: boolean;
      readonly insecureTls: boolean;
      /** The file that each URL was read from, from which new connections take credentials. */
      readonly urlFiles?: Readonly<Record<string, string>>;
      /** This thread's share of the process's connections. */
      readonly connectionsMax: number;
      /** The process's shared `CurrentServer` memory. Without it, the store has its own. */
      readonly currentServer?: SharedArrayBuffer;
    };

export interface StoreEnvironment {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** What PostgreSQL storage needs to write the audit log. The storage thread has its own linker. */
export interface StoreEvidence {
  readonly seal: OutboxSeal;
  readonly linker: ChainLinker;
  /** Called after each commit that enqueued audit events. */
  readonly onEnqueued: () => void;
}

/** Does not wait for storage: it connects on first use. */
export async function openStore(
  source: StoreSource,
  environment: StoreEnvironment,
  evidence?: StoreEvidence,
): Promise<Store> {
  switch (source.backend) {
    case 'file': {
      const { FileStore } = await import('./file/client/file-store.js');
      return new FileStore(source.connection, environment.clock);
    }
    case 'postgres': {
      const { PostgresStore } = await import('./postgres/postgres-store.js');
      const { backend: _, ...options } = source;
      const evidenced = evidence === undefined ? {} : { evidence };
      return new PostgresStore({ ...options, ...environment, ...evidenced });
    }
  }
}

/** A listener for other replicas' change notifications: see `Changes.hints`. */
export interface Hints {
  readonly isListening: boolean;
  readonly open: number;
  close(): Promise<void>;
}

/**
 * Starts listening. Returns undefined for the file backend, or a pooler without a direct URL.
 * `onHint` receives the stream, or undefined if any may have changed. Uses one connection in
 * addition to the store's share.
 */
export async function openHints(
  source: StoreSource,
  environment: StoreEnvironment,
  onHint: (stream: string | undefined) => void,
): Promise<Hints | undefined> {
  if (source.backend !== 'postgres') return undefined;
  if (source.pooled && source.directUrl === undefined) return undefined;
  const { clientConfig } = await import('./postgres/connection/client-config.js');
  const { NotificationListener } = await import('./postgres/connection/listener.js');
  const { url, directUrl, insecureTls, urlFiles, currentServer } = source;
  const config = clientConfig({ url: directUrl ?? url, insecureTls, urlFiles });
  const listener = new NotificationListener({ config, currentServer, ...environment, onHint });
  listener.start();
  return listener;
}
