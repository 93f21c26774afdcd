/**
 * Converts a setup from `halo init` to a release of the Helm chart, for `halo chart`. Its settings
 * become the chart's values, and its files become Secrets and ConfigMaps.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { ENVIRONMENT_FILE } from '#command-line/api/local-server.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { readServerOptions } from '../backup/setup.js';
import { readEnvironmentFile } from '../up/options.js';
import { addDatabase } from './database.js';
import { addGateway } from './gateway.js';
import { addIngresses } from './ingresses.js';
import { FileObject, Release, readSetupFile } from './release.js';
import { addSettings } from './settings.js';

/** With three replicas, two remain while one is replaced. */
const SERVER_REPLICAS = 3;

/** Throws `UsageError` for a setup that the chart cannot run. */
export async function convertSetup(
  path: string,
  environment: Console['environment'],
): Promise<Release> {
  const directory = resolve(path);
  const server = await readServerOptions(path, environment);
  if (server.backend.kind === 'file') {
    throw new UsageError('this setup keeps its data in files: run `halo move-to-postgres` first');
  }
  const release = new Release();
  release.set('server.replicas', SERVER_REPLICAS);
  release.set('server.persistence.enabled', false);
  const secrets = new FileObject('Secret', 'halos-secrets');
  release.attach('server.secrets.existingSecret', secrets);
  secrets.set('signing-key.pem', await readSetupFile(server.signingKeyFile));
  secrets.set('admin-tokens', await readSetupFile(server.adminTokenFile));

  const ownerFile = join(directory, 'secrets/owner-url');
  const files = {
    serving: server.backend.urlFile,
    owner: existsSync(ownerFile) ? ownerFile : null,
  };
  const database = await addDatabase(release, files, directory);
  const variables = await readEnvironmentFile(join(path, ENVIRONMENT_FILE), path, environment);
  await addSettings({ release, secrets, database, directory }, variables);
  const gatewayUrl = await addGateway(release, directory);
  addIngresses(release, server.publicUrl, gatewayUrl);
  if (server.modules.signIn.provider === null) {
    release.warnings.push('Without single sign-on, the console accepts only admin tokens.');
  }
  return release;
}
