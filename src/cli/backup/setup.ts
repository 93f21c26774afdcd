/** Where a setup keeps what a backup copies. */
import { join, resolve } from 'node:path';
import { ARCHIVE_FOLDER } from '../../audit-format/format.js';
import type { Console } from '../../command-line/console.js';
import { UsageError } from '../../command-line/exit-codes.js';
import type { ServeOptions } from '../../server/options.js';
import { readUpOptions } from '../up/options.js';

export interface Setup {
  readonly directory: string;
  readonly dataDir: string;
  readonly archiveDir: string;
  readonly server: ServeOptions;
}

const NO_FLAGS = { text: () => undefined, origin: (name: string) => name, on: () => false };

/** The keys that the server creates, by default in the data directory. */
export function keyFilesOf({ server }: Setup): string[] {
  const { signingKeyFile, adminTokenFile, scimTokenFile, agents, connections } = server;
  const files = [
    signingKeyFile,
    adminTokenFile,
    scimTokenFile,
    agents.keyFile,
    connections.keyFile,
  ];
  return files.flatMap((path) => (path === null ? [] : resolve(path)));
}

export async function readSetup(path: string, console: Console, file?: string): Promise<Setup> {
  const { directory, server } = await readUpOptions(path, NO_FLAGS, console, file);
  if (server.backend.kind !== 'file') {
    throw new UsageError(
      'this setup stores its data in PostgreSQL: back up and restore the database with its own ' +
        'tools, as docs/operations/backup.md describes',
    );
  }
  const dataDir = resolve(server.backend.dataDir);
  const archiveDir = server.auditRetention?.directory ?? join(dataDir, ARCHIVE_FOLDER);
  return { directory, dataDir, archiveDir, server };
}
