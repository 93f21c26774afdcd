/**
 * One running server, as its main thread sees it. The main thread serves no API requests. It opens
 * keys and storage, starts and supervises the actor threads and the HTTP threads, renews the
 * leases, and regularly sends readiness, status and tokens to the HTTP threads.
 *
 * `open` has the order of startup. `ThreadedService` has that of shutdown, to which
 * `stepsBeforeDrain` adds.
 */

import { existsSync } from 'node:fs';
import { auditChainer } from '#actors/audit-chain/contract.js';
import { auditFacts, evidenceProblems, verificationStatus } from '#actors/audit-chain/metrics.js';
import { hasRejectedFirstPolicy, policyFacts, policyProblems } from '#actors/decisions/metrics.js';
import { leader, type Provisions } from '#actors/leader/contract.js';
import { leaderStatus } from '#actors/leader/metrics.js';
import { announceDevServer } from '#command-line/api/local-server.js';
import {
  type OutboundSettings,
  readOutboundSettings,
} from '#command-line/options/outbound-settings.js';
import { packageVersion } from '#command-line/program/version.js';
import { type ChosenFront, chooseFront, logFront } from '#http/front/choose-front.js';
import type { MetricsSnapshot } from '#http/metrics/text-format.js';
import type { Log } from '#runtime/log/log.js';
import { systemRandom, uuidV7 } from '#runtime/random.js';
import type { ThreadCounts } from '#runtime/threads/placement.js';
import type { SupervisedThread } from '#runtime/threads/supervised-thread.js';
import { type PlacedActor, Supervisor } from '#runtime/threads/supervisor.js';
import { delay, systemClock } from '#runtime/time/clock.js';
import { openServerStorage } from '#startup/backend.js';
import { usableCores } from '#startup/cores.js';
import { threadHeapMaxMib, usableMemoryBytes } from '#startup/heap.js';
import { connectionProblems } from '#startup/readiness.js';
import type { ReadyFacts } from '#startup/ready-file.js';
import type { ServerStorage } from '#startup/storage.js';
import { type ReadinessHooks, ThreadedService } from '#startup/threaded-service.js';
import { RESERVE_BYTES } from '#storage/file/directory/reserve.js';
import { CONTROLLER_LEASE } from '#storage/writes/lease-names.js';
import { AdminTokenAuditor } from './audit/admin-token-events.js';
import { openServerEvidence } from './audit/startup.js';
import type { ThreadEvidenceData } from './audit/thread-recorder.js';
import { bannerText } from './banner.js';
import type { ConfigurationWatch } from './configuration/configuration-watch.js';
import { connectionShare } from './connection-share.js';
import { openDataDirectory } from './data-directory.js';
import { type FrontResources, resolveFrontResources } from './front-resources.js';
import type { FrontControl, FrontUpdate } from './front-thread.js';
import { Leadership } from './leadership.js';
import { type ActorSettings, MODULE_OPTIONS } from './module-options.js';
import type { ServeOptions } from './options.js';
import { type ProblemKind, ProblemMetric } from './overview/problem-metric.js';
import { provisionsOf } from './provisions.js';
import { actorFiguresOf, replicaStatusOf, StatusPublisher } from './replica-status.js';
import { collectMetrics } from './server-metrics.js';
import type { StatusDocument } from './services.js';
import {
  actorThreadSpecs,
  frontThreadSpecs,
  serverThreadCounts,
  type ThreadOverrides,
} from './threads.js';
import { TokenFiles } from './token-files.js';

const clock = systemClock;
const random = systemRandom;
/**
 * The wait for the overview's checks. Longer than an actor call's deadline, so that checks which
 * time out still leave a result.
 */
const CHECKS_WITHIN_MS = 20_000;

/**
 * The wait for removing the published status. A replica that fails to withdraw looks crashed, but
 * unavailable storage must not delay exit.
 */
const WITHDRAW_WITHIN_MS = 500;

/**
 * In names, a "front" is an HTTP thread, and "evidence" is the audit log. The supervisor owns all
 * threads, and `leadership` the leases, which elect one replica for each singleton task.
 */
export class Server extends ThreadedService<ServeOptions, FrontControl> {
  protected readonly auditsConfiguration: boolean = true;
  private configuration: ConfigurationWatch | undefined;
  private leadership: Leadership | undefined;
  private readonly tokens = new TokenFiles();
  private front: ChosenFront = { kind: 'native', why: '', sharesPort: true };
  private tokenAuditor: AdminTokenAuditor | undefined;
  private actors: readonly PlacedActor[] = [];
  private outbound: OutboundSettings | undefined;
  /** The keys and the public URL that this replica has, for comparison with the others. */
  private provisions: Provisions | undefined;
  /** Whether PostgreSQL's LISTEN/NOTIFY is connected. Otherwise changes are found by polling. */
  private hintsListening = false;
  /** For each thread, the digest of the policy directory whose settings it uses. */
  private settingsDigests: Readonly<Record<string, string>> = {};
  private withdrawn: Promise<void> | undefined;
  /** The latest update for the HTTP threads, which a restarted thread gets too. */
  private lastUpdate: FrontUpdate;
  private readonly replica = `rep_${uuidV7(random, clock.wallMs())}`;
  private readonly version = packageVersion();
  private readonly publisher = new StatusPublisher(
    async (publish) => this.supervisor?.ask(leader.name, 'publishStatus', publish),
    clock,
  );
  private readonly problemMetric = new ProblemMetric(
    () => overviewProblems(this.supervisor),
    clock,
  );

  constructor(
    options: ServeOptions,
    log: Log,
    private readonly threadOverrides?: ThreadOverrides,
  ) {
    super(options, log);
    this.lastUpdate = {
      readiness: { ready: false, reasons: ['starting'] },
      status: this.statusOf([]),
      ...this.tokens.known,
    };
    void this.fatal.then(() => this.publisher.withdraw(true));
  }

  override stop(): Promise<void> {
    this.withdrawn = Promise.race([this.publisher.withdraw(), delay(clock, WITHDRAW_WITHIN_MS)]);
    return super.stop();
  }

  /** Releases leases first, so that another replica leads while this one finishes its requests. */
  protected override stepsBeforeDrain(): ReadonlyArray<() => Promise<unknown> | undefined> {
    return [
      () => this.leadership?.stop(),
      () => this.supervisor?.eachFront(async (front) => front.stopAccepting()),
      () => this.withdrawn,
    ];
  }

  protected closeWatchers(): void {
    this.tokens.close();
  }

  /**
   * Starts the server: opens keys and storage, then the metrics listener, then all threads, then
   * competes for the leases, and finally begins to poll readiness.
   */
  protected async open(): Promise<void> {
    const { options, log } = this;
    const front = chooseFront(options.front, options.uWebSocketsDir);
    openDataDirectory(options, log);
    const counts = serverThreadCounts(options, usableCores(), front.sharesPort);
    this.front = front;
    const { policyDir } = options;
    if (policyDir !== null && !existsSync(policyDir)) {
      log.warn(
        { policyDir },
        'The policy directory does not exist; the server is not ready until it does.',
      );
    }
    logFront(log, front, counts.front);
    const { replica, version } = this;
    this.outbound = await readOutboundSettings(options.outbound, process.env);
    const startup = { listen: options.listen, publicUrl: options.publicUrl, log };
    const forActors = await MODULE_OPTIONS.loadForActors(options.modules, startup);
    const evidence = await openServerEvidence(options, { id: replica, version }, random);
    const storage = await openServerStorage(options.backend, {
      replica: this.replica,
      actorThreads: counts.actors,
      clock,
      random,
      log,
      signingKeyPem: evidence.data.signingKeyPem,
      reserveBytes: RESERVE_BYTES,
      isStopping: () => this.isStartInterrupted,
      onDeath: (reason) => this.reportFatal(reason),
    });
    this.storage = storage;
    const leadership = new Leadership({
      leases: [CONTROLLER_LEASE, ...MODULE_OPTIONS.leases(forActors)],
      replica: this.replica,
      ttlMs: options.leaseTtlMs,
      store: storage.leases,
      clock,
      random,
      log,
    });
    this.leadership = leadership;
    const onTokens = (): void =>
      void this.updateHttpThreads({ ...this.lastUpdate, ...this.tokens.known });
    await this.tokens.open(options, { clock, random, log, onTokens });
    const metricsUrl = await this.openMetrics(async () => {
      const leases = this.leadership?.inspect() ?? [];
      const ownMetrics = await collectMetrics(this.supervisor, leases, this.front, storage);
      const more = [await this.problemMetric.family(), ...(await this.moreMetrics())];
      return { ...ownMetrics, others: [...ownMetrics.others, ...more] };
    });
    const port = await this.choosePort();
    const frontResources = await resolveFrontResources(options, port, evidence.keyring, forActors);
    this.provisions = provisionsOf(options, forActors, frontResources.modules);
    const supervisor = this.makeSupervisor(
      storage,
      leadership,
      evidence.data,
      counts,
      forActors,
      frontResources,
    );
    this.supervisor = supervisor;
    this.tokenAuditor = new AdminTokenAuditor(this.tokens.loaded.adminTokens, (change) =>
      supervisor.ask(auditChainer.name, 'noteTokens', change),
    );
    await supervisor.start();
    leadership.start(supervisor);
    const facts = {
      pid: process.pid,
      url: frontResources.url,
      metricsUrl,
      backend: options.backend.kind,
    };
    this.watchReadiness(facts, this.readinessHooks(supervisor, forActors));
  }

  private makeSupervisor(
    storage: ServerStorage,
    leadership: Leadership,
    evidence: ThreadEvidenceData,
    counts: ThreadCounts,
    forActors: ActorSettings,
    { url: _url, ...frontResources }: FrontResources,
  ): Supervisor<FrontControl> {
    const { options, log, replica, version } = this;
    const { policyDir } = options;
    const front = {
      host: options.listen.host,
      ...frontResources,
      publicUrl: options.publicUrl,
      trustedProxies: options.trustedProxies,
      policyDir,
      dailyBackups: options.dailyBackups,
      replica,
      version,
      backend: options.backend.kind,
      front: this.front,
      connectionsMax: connectionShare(options, counts, log),
      logAllowed: options.logLevel === 'debug' || options.logLevel === 'trace',
    };
    const heapMaxMib = threadHeapMaxMib(usableMemoryBytes(), counts);
    const { outbound, threadOverrides: overrides } = this;
    const settings = { logLevel: options.logLevel, heapMaxMib, outbound, overrides };
    return new Supervisor<FrontControl>(
      actorThreadSpecs(counts.actors, storage, evidence, {
        ...settings,
        policyDir,
        savedPolicyFile: options.savedPolicyFile,
        modules: forActors,
        terms: leadership.terms,
      }),
      frontThreadSpecs(counts.front, front, () => this.tokens.known, settings),
      {
        clock,
        random,
        log,
        onFatal: (reason) => this.reportFatal(reason),
        onFenced: (fence) => leadership.fenced(fence),
        onShare: () => void this.configuration?.notePolicy(),
      },
      (started: SupervisedThread<FrontControl>) =>
        started.call((control) => control.update(this.lastUpdate) as Promise<void>),
      () => leadership.held(),
    );
  }

  /**
   * Returns the callbacks of the readiness poll, which also publishes the status and audits
   * changes.
   */
  private readinessHooks(
    supervisor: Supervisor<FrontControl>,
    forActors: ActorSettings,
  ): ReadinessHooks {
    let lateThreads: readonly string[] = [];
    return {
      problems: async () => {
        const { actors, store, sharedNames, problems, late } = await supervisor.inspect();
        lateThreads = late;
        this.actors = actors;
        this.settingsDigests = sharedNames;
        this.hintsListening = (store['hintsListening'] ?? 0) > 0;
        return [
          ...problems,
          ...connectionProblems(store),
          ...policyProblems(actors),
          ...evidenceProblems(actors),
        ];
      },
      publish: async (readiness, facts) => {
        const { known } = this.tokens;
        void this.tokenAuditor?.recordChanges(this.tokens.loaded.adminTokens);
        const status = this.statusOf(this.actors);
        void this.configuration?.poll(this.tokens.loaded, readiness.ready);
        const isShared = this.options.backend.kind !== 'file';
        if (isShared) this.publisher.update(replicaStatusOf(status, readiness));
        const isOnlyBusy =
          !readiness.ready && readiness.reasons.every((one) => lateThreads.includes(one));
        await this.updateHttpThreads({ readiness: { ...readiness, isOnlyBusy }, status, ...known });
        if (hasRejectedFirstPolicy(this.actors)) await this.onPolicyRejected?.(facts);
      },
      onReady: (facts) => {
        this.onReady(facts);
        if (!this.auditsConfiguration) return;
        this.watchConfiguration(supervisor, forActors).catch((error: unknown) => {
          this.log.error({ error: String(error) }, 'Changes of configuration are not recorded.');
        });
      },
    };
  }

  /** Loaded once the server is ready, because it imports the YAML parser. */
  private async watchConfiguration(
    supervisor: Supervisor<FrontControl>,
    forActors: ActorSettings,
  ): Promise<void> {
    const { ConfigurationWatch } = await import('./configuration/configuration-watch.js');
    this.configuration ??= new ConfigurationWatch(this.options, forActors, supervisor, clock);
    await this.configuration.poll(this.tokens.loaded, true);
  }

  private async updateHttpThreads(update: FrontUpdate): Promise<void> {
    this.lastUpdate = update;
    await this.supervisor?.eachFront(async (front) => front.update(update));
  }

  private statusOf(actors: readonly PlacedActor[]): StatusDocument {
    const epoch = actors.map((actor) => actor.facts['epoch']).find((found) => found);
    const rejectedFiles = [...this.tokens.rejected, ...(this.configuration?.rejected ?? [])];
    return {
      replica: this.replica,
      time: new Date(clock.wallMs()).toISOString(),
      backend: this.options.backend.kind,
      front: this.front.kind,
      epoch: typeof epoch === 'string' ? epoch : '',
      version: this.version,
      ...(this.options.demo === true ? { demo: true } : {}),
      push: this.hintsListening ? 'listen' : 'poll',
      databaseLoginError: this.storage?.loginError?.(),
      databaseDnsError: this.storage?.dnsError?.(),
      ...(rejectedFiles.length > 0 && { rejectedFiles }),
      provisions: this.provisions,
      ...leaderStatus(this.leadership?.inspect() ?? [], clock.monotonicMs()),
      chain_lag_records: auditFacts(actors)?.lagRecords ?? null,
      ...verificationStatus(actors),
      policy: { digest: policyFacts(actors)?.digest ?? null, threads: this.settingsDigests },
      actors: actors.map((actor) => ({ ...actorFiguresOf(actor), ...actor.facts })),
    };
  }

  /**
   * A token called `name`, for a subclass that calls its own API. Undefined if the file's first
   * token will do, because no deprovisioning or kill can end it.
   */
  protected async internalToken(name: string): Promise<string | undefined> {
    if (this.tokens.loaded.adminTokens[0]?.holder === undefined) return undefined;
    const token = this.tokens.issueInternal(name, random);
    await this.updateHttpThreads({ ...this.lastUpdate, ...this.tokens.known });
    return token;
  }

  /** Lets a subclass add the metrics of other components in this process. */
  protected async moreMetrics(): Promise<MetricsSnapshot['others']> {
    return [];
  }

  /** Called with each check of readiness, while an invalid directory leaves it without a policy. */
  protected onPolicyRejected?(facts: ReadyFacts): Promise<void>;

  protected onReady(facts: ReadyFacts): void {
    const { options, version } = this;
    announceDevServer(options.adminTokenFile, facts.url);
    if (options.dev && options.backend.kind === 'file') {
      const { dataDir } = options.backend;
      const { adminTokenFile } = options;
      process.stdout.write(bannerText({ ...facts, version, dataDir, adminTokenFile }));
    }
  }
}

/**
 * Runs the overview's checks for the metrics. All HTTP threads would find the same, so only the
 * first one runs the checks.
 */
async function overviewProblems(
  supervisor: Supervisor<FrontControl> | undefined,
): Promise<readonly ProblemKind[] | undefined> {
  let checked: Promise<readonly ProblemKind[]> | undefined;
  const results = await supervisor?.eachFront((front) => {
    checked ??= front.problems();
    return checked;
  }, CHECKS_WITHIN_MS);
  return results?.[0];
}
