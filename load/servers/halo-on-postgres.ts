/** Starts a PostgreSQL server and Halos replicas on it. */

import type { LoadOptions } from '../harness/options.js';
import type { RunContext } from '../harness/run-context.js';
import { HALOS } from '../report/report.js';
import { LoadDatabases } from './databases.js';
import { type HaloServers, startHalo } from './halo-servers.js';
import { makeHaloStorage } from './halo-store.js';

export interface HaloOnPostgres extends HaloServers {
  readonly databases: LoadDatabases;
}

/** Everything stops when the run ends. */
export async function startOnPostgres(
  { serverArgs }: LoadOptions,
  context: RunContext,
  replicas: number,
  extraArgs: readonly string[] = [],
): Promise<HaloOnPostgres> {
  const { directory } = context;
  const databases = await LoadDatabases.start(directory);
  context.onEnd(() => databases.stop());
  const halo = await startHalo({
    name: HALOS,
    directory,
    storage: await makeHaloStorage('postgres', HALOS, directory, databases),
    replicas,
    extraArgs: [...extraArgs, ...serverArgs],
  });
  for (const server of halo.servers) context.onEnd(() => server.stop());
  return { ...halo, databases };
}
