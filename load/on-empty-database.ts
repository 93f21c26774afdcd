/**
 * Runs a check on an empty database that its role owns, appending `--database-url-file FILE` to its
 * arguments: `node dist/load/on-empty-database.js CHECK.mjs …`. Exits with the check's code.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { exitOf, spawnTracked } from './harness/child-processes.js';
import { LoadDatabases } from './servers/databases.js';

const directory = mkdtempSync(join(tmpdir(), 'halos-check-'));
const databases = await LoadDatabases.start(directory);
try {
  const args = [...process.argv.slice(2), '--database-url-file', await databases.create('halo')];
  const check = spawnTracked(process.execPath, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  process.exitCode = await exitOf(check);
} finally {
  await databases.stop();
  rmSync(directory, { recursive: true, force: true });
}
