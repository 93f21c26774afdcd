/**
 * Opens a server's storage on PostgreSQL. It checks the database, divides the connections among the
 * threads, and sets up the main thread's own: the readiness probe and the leases.
 *
 * The main URL can lead to a connection pooler. The optional direct URL bypasses that, and is then
 * used for migrations, leases and LISTEN.
 */

import { readDatabaseUrl } from '#command-line/files/private-file.js';
import { describe } from '#runtime/failure.js';
import { FaultSeries } from '#runtime/log/fault-series.js';
import type { StoreSource } from '#storage/open-store.js';
import { CurrentServer } from '#storage/postgres/connection/current-server.js';
import { PostgresProbe, PROBE_CONNECTIONS_MAX } from '#storage/postgres/connection/probe.js';
import { check, migrate } from '#storage/postgres/migration/migrate.js';
import { PostgresLeases } from '#storage/postgres/tables/leases.js';
import type { PostgresBackendOptions } from './backend-options.js';
import { ClockWatch } from './clock-watch.js';
import { divideConnections } from './connection-budget.js';
import { waitingForDatabase } from './database-wait.js';
import type { ServerStorage, ServerStorageEnvironment } from './storage.js';

/** Connections for the probe, plus one for the elector. */
const CONNECTIONS_RESERVED = PROBE_CONNECTIONS_MAX + 1;
const CONNECTIONS_LISTENING = 1;

async function readAccess({ urlFile, directUrlFile, insecureTls }: PostgresBackendOptions) {
  const url = await readDatabaseUrl(urlFile);
  const direct = directUrlFile === null ? undefined : await readDatabaseUrl(directUrlFile);
  const urlFiles = { [direct ?? url]: directUrlFile ?? urlFile, [url]: urlFile };
  return { access: { url, insecureTls, urlFiles }, direct };
}

/** Migrates the database if configured, and checks it through both URLs. It is safe to repeat. */
async function prepareDatabase(
  options: PostgresBackendOptions,
  log: ServerStorageEnvironment['log'],
) {
  const { access, direct } = await readAccess(options);
  if (options.autoMigrate) {
    const { from, to } = await migrate({
      ...access,
      url: direct ?? access.url,
      onWaiting: (message) => log.info({}, message),
    });
    if (to > from) log.info({ from, to }, 'Database migrated.');
  }
  const { hazards } = await check(access);
  // Reports a wrong direct URL at startup, not at the first catch-up read.
  if (direct !== undefined) await check({ url: direct, insecureTls: options.insecureTls });
  return { access, direct, hazards };
}

/**
 * Checks the database, and migrates it if configured. Only that step must wait for a database that
 * is restarting, because the later ones reconnect. Throws an actionable `CodedError`.
 */
export async function openPostgres(
  options: PostgresBackendOptions,
  environment: ServerStorageEnvironment,
): Promise<ServerStorage> {
  const { replica, actorThreads, clock, random, log } = environment;
  const { pooled } = options;
  const { access, direct, hazards } = await waitingForDatabase(environment, () =>
    prepareDatabase(options, log),
  );
  for (const setting of hazards) {
    log.warn(
      { setting },
      'A database durability setting is off: a crash of the database host can lose data.',
    );
  }
  const common = { currentServer: new CurrentServer().memory, clock };
  const probe = new PostgresProbe({ ...common, ...access, pooled, directUrl: direct, replica });
  await probe.compare();
  await probe.detectMissingStandby();
  const clockWatch = new ClockWatch(clock, log);
  const listening = direct !== undefined || !pooled ? CONNECTIONS_LISTENING : 0;
  const reserved = CONNECTIONS_RESERVED + listening;
  const connectionsMax = divideConnections(options.connectionsMax, actorThreads, reserved);
  const source: StoreSource = {
    backend: 'postgres',
    ...access,
    currentServer: common.currentServer,
    ...(direct === undefined ? {} : { directUrl: direct }),
    pooled,
    connectionsMax,
  };
  const url = direct ?? access.url;
  const isPooled = pooled && direct === undefined;
  const leases = new PostgresLeases({ ...common, ...access, url, pooled: isPooled, random });
  const loginFaults = new FaultSeries(log, clock);
  const dnsFaults = new FaultSeries(log, clock);
  return {
    storeSource: () => ({ source, transferList: [] }),
    leases,
    probe: async () => {
      const sentAtMs = clock.wallMs();
      clockWatch.compare(sentAtMs, await probe.ping().finally(() => leases.closeIfObsolete()));
      const error = probe.loginError;
      if (error === undefined) loginFaults.succeeded();
      else
        loginFaults.failed({ error }, 'The database rejects new connections; using the open ones.');
      const { dnsError } = probe;
      if (dnsError === undefined) dnsFaults.succeeded();
      else dnsFaults.failed({ error: dnsError }, 'Using the last known address of the database.');
    },
    loginError: () => probe.loginError,
    dnsError: () => probe.dnsError,
    clockAheadMs: () => clockWatch.aheadMs,
    close: () =>
      probe.remove().catch((error: unknown) => {
        log.warn({ error: describe(error) }, 'Failed to deregister this replica.');
      }),
  };
}
