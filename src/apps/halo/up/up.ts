/**
 * `halo up`: runs a setup's server and gateway in one process. Once the server is ready, it
 * registers a gateway, starts that on another thread, writes the file through which `halo` and
 * `halod setup` find the server, and prints a banner.
 */

import { mkdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { isatty } from 'node:tty';
import { Worker } from 'node:worker_threads';
import { type Remote, wrap } from 'comlink';
import nodeEndpoint from 'comlink/dist/esm/node-adapter.mjs';
import { rolesFile } from '#actors/sessions/settings.js';
import { type GatewayConfig, readGatewayConfig } from '#apps/gateway/config/config.js';
import { STOP_EXTRA_MS } from '#apps/gateway/gateway.js';
import { Server } from '#apps/server/server.js';
import { Api, ApiError } from '#command-line/api/api.js';
import {
  ENVIRONMENT_FILE,
  findLocalServer,
  type LocalServer,
  RUNNING_FILE,
  reachableUrl,
} from '#command-line/api/local-server.js';
import { unmatchedNamesText } from '#command-line/api/unknown-name.js';
import { readText, replacePrivateFile } from '#command-line/files/private-file.js';
import type { GivenOptions } from '#command-line/options/option-table.js';
import type { Console } from '#command-line/program/console.js';
import type { MetricFamily } from '#http/metrics/families.js';
import { CodedError, describe } from '#runtime/failure.js';
import { isDiskFull } from '#runtime/files/disk-full.js';
import { isPresent } from '#runtime/files/is-present.js';
import type { Log } from '#runtime/log/log.js';
import { programFile } from '#runtime/program-file.js';
import { systemRandom } from '#runtime/random.js';
import { proveFreePort } from '#runtime/threads/exclusive-port.js';
import { YamlReader } from '#runtime/yaml/yaml-reader.js';
import { type ReadyFacts, removeReadyFile, writeReadyFile } from '#startup/ready-file.js';
import { runService } from '#startup/run-service.js';
import type { ServerStorage } from '#startup/storage.js';
import { withReserve } from '#storage/disk-reserve.js';
import { chainDirectory } from '#storage/file/chain/chain-files.js';
import { bannerText } from './banner.js';
import type { GatewayControl } from './gateway-thread.js';
import { readUpOptions, setupPath, type UpOptions, withSetupVariables } from './options.js';

const GATEWAY_NAME = 'local';
const SAVED_POLICY_FILE = 'data/checked-policy';
/**
 * The size of the gateway's young heap generation. Node's default of 192 MiB lets a busy gateway
 * keep over 100 MB of garbage, and with it the buffers that this garbage refers to.
 */
const GATEWAY_YOUNG_GENERATION_MIB = 24;
const DISK_FULL_WARNING =
  'halo: warning: The disk is full. Only kills, revocations and retention work.\n';
const POLICY_REJECTED =
  'halo: The policy is invalid. Halos starts once it is corrected. See `halo status`.\n';

/** Runs until a signal or a fatal fault; resolves with the exit code. */
export async function runUp(
  directory: string | undefined,
  flags: GivenOptions<string>,
  console: Console,
): Promise<number> {
  const up = await readUpOptions(setupPath(directory), flags, console);
  if (up.needsData) requireStorage(up);
  // Read here too, so that a mistake ends the command before anything starts.
  const config = await readGatewayConfig(up.gateway.configFile);
  // The log shares the terminal, so this is a whole line and not one that is redrawn.
  if (console.isTerminal) console.err('Starting Halos…\n');
  const shutdownGraceMs = up.gateway.shutdownGraceMs + STOP_EXTRA_MS + up.server.shutdownGraceMs;
  return runService(
    {
      logLevel: up.server.logLevel,
      shutdownGraceMs,
      explain: (error) => explainFailedStart(error, up),
    },
    (log) => new UpServer(up, config, console, log),
  );
}

function explainFailedStart({ code, message }: CodedError, { directory }: UpOptions): string {
  const isTaken = ['directory_held', 'port_taken', 'gateway_port_taken'].includes(code);
  const running = isTaken ? findLocalServer(directory) : undefined;
  // After a crash in a container, the earlier run's file can name this very process.
  if (running !== undefined && running.pid !== process.pid) {
    return (
      `\`halo up\` already runs for ${directory}, at ${running.url}. To restart it, first stop ` +
      `process ${running.pid}, or the service that runs it.`
    );
  }
  switch (code) {
    case 'directory_held':
      return `${message} Stop it first. It can be this setup’s service, a backup or a restore.`;
    case 'port_taken':
      return (
        `${message} Is the demo or another setup running? Stop it, or choose other ports with ` +
        '--listen, --gateway-listen and --metrics-listen, each as HOST:PORT. They last for one run.'
      );
    default:
      return withSetupVariables(message, directory);
  }
}

const NEW_STORAGE_ADVICE = 'To start without any earlier device, key or kill, add --new-storage.';

/**
 * Throws if a setup that has run before has no data. Empty storage has no kills and no revocations.
 */
function requireStorage({ directory, server }: UpOptions): void {
  const { backend } = server;
  if (!('dataDir' in backend) || isPresent(chainDirectory(backend.dataDir))) return;
  throw new CodedError(
    'data_missing',
    `this setup has run before, but ${backend.dataDir} has no data. Check HALO_DATA_DIR in ` +
      `${join(directory, ENVIRONMENT_FILE)} and that its disk is mounted, or restore a backup. ` +
      NEW_STORAGE_ADVICE,
  );
}

/**
 * The same check for a database, which can be inspected only once the server runs. Every setup that
 * has run has created a gateway.
 */
async function requireDatabase(admin: Api): Promise<void> {
  if ((await admin.call('GET /api/v1/gateways')).items.length > 0) return;
  const query = { kind: 'gateway.created', limit: 1 };
  if ((await admin.call('GET /api/v1/audit', { query })).items.length > 0) return;
  throw new CodedError(
    'data_missing',
    'this setup has run before, but its database has none of its data. Check ' +
      `HALO_DATABASE_URL_FILE, or import the data into a new database. ${NEW_STORAGE_ADVICE}`,
  );
}

/**
 * The server, extended to start the gateway once it is ready (`onReady`), and to stop that first.
 */
class UpServer extends Server {
  private worker: Worker | undefined;
  /** The gateway's control interface, while its thread is alive. */
  private gateway: Remote<GatewayControl> | undefined;
  private readonly readyFiles = new Set<string>();
  private isStopping = false;

  constructor(
    private readonly up: UpOptions,
    private readonly config: GatewayConfig,
    private readonly console: Console,
    log: Log,
  ) {
    super({ ...up.server, savedPolicyFile: join(up.directory, SAVED_POLICY_FILE) }, log);
  }

  override async start(): Promise<void> {
    await super.start();
    const { host, port } = this.up.gateway.listen;
    if (port === 0) return;
    await proveFreePort(host, port).catch(async ({ message }: Error) => {
      await this.stop();
      throw new CodedError('gateway_port_taken', `${message} Use another --gateway-listen.`);
    });
  }

  /** The gateway stops first, because it delivers its last usage to the server. */
  override async stop(): Promise<void> {
    this.isStopping = true;
    const running = join(this.up.directory, RUNNING_FILE);
    await Promise.all([...this.readyFiles].filter((path) => path !== running).map(removeReadyFile));
    await this.gateway?.stop();
    // Responses can run for minutes, and until then `halo kill` must find the server.
    if (this.readyFiles.has(running)) await removeReadyFile(running);
    await this.worker?.terminate();
    await super.stop();
  }

  protected override async moreMetrics(): Promise<readonly MetricFamily[]> {
    return (await this.gateway?.metrics()) ?? [];
  }

  /** Lets `halo status` and `halo kill` find a server that cannot become ready. */
  protected override async onPolicyRejected(facts: ReadyFacts): Promise<void> {
    if (this.isStopping || this.readyFiles.size > 0) return;
    const adminTokenFile = resolve(this.options.adminTokenFile);
    const local = { ...facts, url: reachableUrl(facts.url), adminTokenFile };
    await this.writeReadyFiles(local, null);
    this.console.err(POLICY_REJECTED);
  }

  protected override onReady(facts: ReadyFacts): void {
    this.startGateway({ ...facts, url: reachableUrl(facts.url) }).catch((error: Error) => {
      if (!this.isStopping) this.reportFatal(`the gateway cannot start: ${error.message}`);
    });
  }

  private async startGateway(facts: ReadyFacts): Promise<void> {
    const { up, options } = this;
    const adminTokenFile = resolve(options.adminTokenFile);
    const token = await this.internalToken('halo-up');
    const api = await Api.open({ url: facts.url, tokenFile: adminTokenFile, token });
    if (up.needsData && !('dataDir' in options.backend)) await requireDatabase(api);
    await registerGateway(api, up.gateway.gatewayTokenFile, this.storage);
    if (this.isStopping) return;
    const workerData = { ...up.gateway, serverUrls: [facts.url] };
    const worker = new Worker(programFile('apps/halo/up/gateway-thread.js'), {
      workerData,
      resourceLimits: { maxYoungGenerationSizeMb: GATEWAY_YOUNG_GENERATION_MIB },
    });
    worker.on('error', (error) => this.reportFatal(`the gateway failed: ${describe(error)}`));
    worker.on('exit', () => this.reportFatal('the gateway’s thread ended'));
    for (const event of ['error', 'exit']) {
      worker.on(event, () => {
        this.gateway = undefined;
      });
    }
    this.worker = worker;
    this.gateway = wrap<GatewayControl>(nodeEndpoint(worker));
    const gatewayUrl = reachableUrl(await this.gateway.start());
    const user = await firstAdministrator(options.policyDir);
    const ready = { ...facts, gatewayUrl, adminTokenFile, user };
    // A link is a secret, so it must not end up in a log.
    const wantsLink = isatty(1) && options.modules.signIn.allowsLinks && user !== undefined;
    const link = wantsLink ? await signInLink(api, user) : undefined;
    const warnings = await unmatchedNamesText(api);
    const reserve = await this.storage?.reserve?.status();
    if (this.isStopping) return;
    await this.writeReadyFiles(ready, up.readyFile);
    const { config, console } = this;
    if (reserve?.isDiskFull) console.err(DISK_FULL_WARNING);
    console.out(bannerText({ up, config, ready, link }));
    if (warnings !== '') console.err(warnings);
  }

  private async writeReadyFiles(
    ready: ReadyFacts & LocalServer,
    readyFile: string | null,
  ): Promise<void> {
    const running = join(this.up.directory, RUNNING_FILE);
    for (const path of readyFile === null ? [running] : [running, readyFile]) {
      this.readyFiles.add(path);
      const write = async (): Promise<void> => {
        if (path === running) await mkdir(dirname(running), { recursive: true });
        await writeReadyFile(path, ready);
      };
      await withReserve(this.storage, { path }, write).catch((error: unknown) => {
        if (!isDiskFull(error)) throw error;
        this.log.warn(
          { readyFile: path, error: describe(error) },
          'Failed to write the ready file.',
        );
      });
    }
  }
}

/**
 * Ensures that `tokenFile` has a valid gateway token. One that the server accepts is kept, so that
 * restarts use one gateway. Otherwise the token is rotated, or the gateway is created.
 */
async function registerGateway(
  admin: Api,
  tokenFile: string,
  storage?: ServerStorage,
): Promise<void> {
  try {
    await (await Api.open({ url: admin.url, tokenFile })).call('GET /api/v1/kill-list');
    return;
  } catch (error) {
    if (!(error instanceof ApiError) || (error.problem.status ?? 401) !== 401) throw error;
  }
  const { items } = await admin.call('GET /api/v1/gateways');
  const id = items.find(({ name }) => name === GATEWAY_NAME)?.id;
  const { token } = await (id === undefined
    ? admin.call('POST /api/v1/gateways', { body: { name: GATEWAY_NAME } })
    : admin.call('POST /api/v1/gateways/{id}/rotate', {
        path: { id },
        body: { overlapSeconds: 0 },
      }));
  await withReserve(storage, { path: tokenFile }, async () => {
    await mkdir(dirname(tokenFile), { recursive: true });
    await replacePrivateFile(tokenFile, `${token}\n`, systemRandom);
  });
}

async function firstAdministrator(policyDir: string | null): Promise<string | undefined> {
  const { name } = rolesFile;
  const text = await readText(join(policyDir ?? '', name)).catch(() => '');
  const { ofUsers = [] } = rolesFile.read(new YamlReader({ name, text }, []), {}) ?? {};
  return [...ofUsers].find(([, roles]) => roles.includes('admin'))?.[0];
}

/** Creates a sign-in link. Undefined if the user has left, or if storage cannot record it. */
async function signInLink(api: Api, user: string): Promise<string | undefined> {
  try {
    return (await api.call('POST /api/v1/login-links', { body: { user } })).url;
  } catch (error) {
    if (error instanceof ApiError && [403, 503].includes(error.problem.status ?? 0))
      return undefined;
    throw error;
  }
}
