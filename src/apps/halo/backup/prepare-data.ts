/**
 * Makes restored data safe to serve, before any client can reach it. It starts a new epoch, records
 * the restore in the audit log, and repeats later changes such as kills through a private server
 * that runs on the staged data.
 *
 * The epoch identifies the storage's history, so a new one shows clients that what they have cached
 * is from another history. A handover is a rotation to another signing key.
 */
import { join, relative, resolve } from 'node:path';
import { rewound } from '#actors/audit-chain/verification/published.js';
import type { ServeOptions } from '#apps/server/options.js';
import { Server } from '#apps/server/server.js';
import { Api } from '#command-line/api/api.js';
import { systemUser } from '#command-line/files/system-user.js';
import { CHECKPOINTS_NAME } from '#command-line/options/data-location.js';
import { CodedError } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { delay, systemClock } from '#runtime/time/clock.js';
import { openData } from '#startup/open-data.js';
import type { ReadyFacts } from '#startup/ready-file.js';
import { startNewEpoch } from '#storage/file/directory/stopped-changes.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import type { Redo } from '#storage/writes/redo.js';
import { evidenceWithKeys } from '../one-shot.js';
import { isBelow } from './copy-files.js';
import { type RedoOutcome, redoOne } from './redo/outcomes.js';
import type { RestorePlan } from './restore-plan.js';
import type { Setup } from './setup.js';
import type { SigningKeys } from './signing-keys.js';

/**
 * How long the private server may take to start. Loading a million devices takes about ten seconds.
 */
const READY_WITHIN_MS = 120_000;
const LOOPBACK = { host: '127.0.0.1', port: 0 };

/**
 * Returns options for the setup's server on `dataDir`, on an unknown port and exporting nothing.
 */
export function privateOptions(setup: Setup, dataDir: string, policyDir: string): ServeOptions {
  const { server } = setup;
  const moved = (path: string): string =>
    isBelow(resolve(path), setup.dataDir) ? join(dataDir, relative(setup.dataDir, path)) : path;
  const { scimTokenFile, modules } = server;
  const { agents, connections } = modules;
  return {
    ...server,
    listen: LOOPBACK,
    metricsListen: LOOPBACK,
    backend: { kind: 'file', dataDir },
    signingKeyFile: moved(server.signingKeyFile),
    adminTokenFile: moved(server.adminTokenFile),
    checkpointFile: join(dataDir, CHECKPOINTS_NAME),
    scimTokenFile: scimTokenFile && moved(scimTokenFile),
    policyDir,
    modules: {
      ...modules,
      agents: { ...agents, keyFile: agents.keyFile && moved(agents.keyFile) },
      connections: { ...connections, keyFile: connections.keyFile && moved(connections.keyFile) },
      auditSinks: { file: null },
      auditRetention: undefined,
      forge: { file: null },
    },
    // A restore must not depend on these files.
    outbound: { ...server.outbound, proxyKeyFile: undefined, caFile: undefined },
    logLevel: 'silent',
  };
}

/** Starts a new epoch, and records any handover, the lost records and the restore. */
export async function recordRestore(
  dataDir: string,
  options: ServeOptions,
  keys: SigningKeys,
  { keyId, nextKeyId }: RestorePlan,
): Promise<void> {
  const { before, epoch } = await startNewEpoch({ dataDir });
  const evidence = evidenceWithKeys(keys.pem(keyId, [nextKeyId ?? keyId]), options.checkpointFile);
  const { store, close } = await openData({ dataDir }, evidence);
  try {
    const by = adminParty(systemUser());
    const { published } = evidence.chaining;
    const lost = await rewound(store.evidence, published);
    if (nextKeyId !== undefined) await store.evidence.append({ kind: 'rotation', by, nextKeyId });
    if (lost !== undefined) {
      await store.evidence.append({ kind: 'restore', by, lost: lost.range });
      await published.forget(lost.checkpoints);
    }
    evidence.chaining.allow(true);
    const data = { replica: 'halo restore', before, epoch };
    await store.commit({ streams: [], position: await store.position() }, ({ storeTimeMs }) => ({
      evidence: [evidence.recorder.event({ kind: 'store.restored', by, atMs: storeTimeMs, data })],
    }));
  } finally {
    await close();
    await evidence.close();
  }
}

/** Reapplies the changes through the API, as `halo audit redo` does. */
export async function reapply(
  options: ServeOptions,
  redos: readonly Redo[],
): Promise<RedoOutcome[]> {
  const outcomes: RedoOutcome[] = [];
  const server = new PrivateServer(options, silentLog);
  await server.start();
  try {
    const api = await server.api();
    for (const redo of redos) outcomes.push(await redoOne(redo, api));
  } finally {
    await server.stop();
  }
  return outcomes;
}

/** The server that runs on the staged data for as long as `reapply` needs it. */
class PrivateServer extends Server {
  private readonly ready = Promise.withResolvers<string>();

  /** Its options are not the operator’s, so they are no change of configuration. */
  protected override readonly auditsConfiguration = false;

  async api(): Promise<Api> {
    const url = await this.url();
    const token = await this.internalToken('halo-restore');
    return Api.open({ url, tokenFile: this.options.adminTokenFile, token });
  }

  private async url(): Promise<string> {
    const failed = Promise.race([this.fatal, delay(systemClock, READY_WITHIN_MS)]);
    const url = await Promise.race([this.ready.promise, failed.then(() => undefined)]);
    if (url !== undefined) return url;
    const message = 'the restored server did not become ready: run `halo policy check`';
    throw new CodedError('store_unavailable', message);
  }

  protected override onReady({ url }: ReadyFacts): void {
    this.ready.resolve(url);
  }
}
