/**
 * The main thread of a `halo-shadow` process (a worker). It opens storage, and supervises two
 * threads: the actor thread, which keeps the budget and stores the results, and the HTTP thread,
 * which accepts jobs and replays them on the candidate models (`worker.ts`).
 */
import { limiterFamilies } from '#actors/limiter/metrics.js';
import type { ShadowBudgetStatus } from '#actors/shadow-budget/contract.js';
import { shadowBudget } from '#actors/shadow-budget/contract.js';
import type { AdminToken } from '#http/callers/authorization.js';
import { chooseFront, logFront } from '#http/front/choose-front.js';
import { type MetricFamily, storeFamilies } from '#http/metrics/families.js';
import type { MetricsSnapshot } from '#http/metrics/text-format.js';
import type { Readiness } from '#http/routes/probe-routes.js';
import type { Log } from '#runtime/log/log.js';
import { programFile } from '#runtime/program-file.js';
import { systemRandom as random, uuidV7 } from '#runtime/random.js';
import { type ActorThreadSpec, Supervisor } from '#runtime/threads/supervisor.js';
import { systemClock as clock } from '#runtime/time/clock.js';
import { type AdminTokensWatch, watchAdminTokens } from '#startup/admin-tokens.js';
import { openServerStorage } from '#startup/backend.js';
import { threadHeapMaxMib, usableMemoryBytes } from '#startup/heap.js';
import { connectionProblems } from '#startup/readiness.js';
import type { ReadyFacts } from '#startup/ready-file.js';
import type { ServerStorage } from '#startup/storage.js';
import { type ReadinessHooks, ThreadedService } from '#startup/threaded-service.js';
import type { ShadowActorData } from './actor-thread.js';
import { readShadowConfig, type ShadowConfig } from './config.js';
import { shadowFamilies } from './counts.js';
import { KILL_LIST_AWAITED } from './job-routes.js';
import type { ShadowOptions } from './options.js';
import { type PairKey, readPairKeys } from './pair-keys.js';
import type { ShadowFrontControl, ShadowFrontData } from './serve-front.js';

/** One actor thread, and one HTTP thread that also calls candidates. Scale by adding processes. */
const COUNTS = { actors: 1, front: 1 } as const;

export class ShadowService extends ThreadedService<ShadowOptions, ShadowFrontControl> {
  private readonly firstReady = Promise.withResolvers<ReadyFacts>();
  /** Resolves once it is ready for the first time. */
  readonly ready = this.firstReady.promise;
  private tokenWatch: AdminTokensWatch | undefined;
  private tokens: readonly AdminToken[] = [];
  private readiness: Readiness = { ready: false, reasons: ['starting'] };

  constructor(
    options: ShadowOptions,
    log: Log,
    private readonly frontEntry = programFile('apps/shadow/front-thread.js'),
  ) {
    super(options, log);
  }

  protected closeWatchers(): void {
    this.tokenWatch?.close();
  }

  protected async open(): Promise<void> {
    const { options, log } = this;
    const warn = (file: string, message: string): void => log.warn({ file }, message);
    const config = await readShadowConfig(options.configFile, warn);
    const pairKey = await this.readPairKey();
    const storage = await openServerStorage(options.backend, {
      replica: `shadow_${uuidV7(random, clock.wallMs())}`,
      actorThreads: COUNTS.actors,
      clock,
      random,
      log,
      isStopping: () => this.isStartInterrupted,
      onDeath: (reason) => this.reportFatal(reason),
    });
    this.storage = storage;
    this.tokenWatch = await watchAdminTokens({
      path: options.jobTokenFile,
      kind: 'job',
      clock,
      random,
      log,
      onTokens: (tokens) => {
        this.tokens = tokens;
        void this.updateHttpThread();
      },
    });
    const { listen } = options;
    const metricsUrl = await this.openMetrics(() => this.collectMetrics());
    const port = await this.choosePort();
    const supervisor = this.makeSupervisor(storage, config, pairKey, port);
    this.supervisor = supervisor;
    await supervisor.start();
    const host = listen.host.includes(':') ? `[${listen.host}]` : listen.host;
    const url = `http://${host}:${port}`;
    const facts = { pid: process.pid, url, metricsUrl, backend: options.backend.kind };
    this.watchReadiness(facts, this.readinessHooks(supervisor));
  }

  private async readPairKey(): Promise<PairKey | null> {
    const { pairKeyFile } = this.options;
    if (pairKeyFile === null) {
      this.log.warn({}, 'Pairs are stored unencrypted. Use --pair-key-file to encrypt them.');
      return null;
    }
    const [newest = null] = await readPairKeys(pairKeyFile);
    return newest;
  }

  private makeSupervisor(
    storage: ServerStorage,
    config: ShadowConfig,
    pairKey: PairKey | null,
    port: number,
  ): Supervisor<ShadowFrontControl> {
    const { options, log } = this;
    const { logLevel, scope, follows, listen } = options;
    const heapMaxMib = threadHeapMaxMib(usableMemoryBytes(), COUNTS);
    const actors: ActorThreadSpec = {
      name: 'actors-0',
      actors: [shadowBudget.name, 'limiter'],
      entry: programFile('apps/shadow/actor-thread.js'),
      endsItself: false,
      heapMaxMib,
      data: () => {
        const { source: store, transferList } = storage.storeSource();
        const { limit, retentionMs } = config;
        const data: ShadowActorData = { store, scope, limit, retentionMs, logLevel };
        return { data, transferList };
      },
    };
    const front = chooseFront(options.front, options.uWebSocketsDir);
    logFront(this.log, front, 1);
    const data: ShadowFrontData = {
      host: listen.host,
      port,
      front,
      config,
      pairKey,
      follows,
      logLevel,
    };
    const entry = this.frontEntry;
    return new Supervisor<ShadowFrontControl>(
      [actors],
      [{ name: 'front-0', entry, endsItself: true, heapMaxMib, data: () => ({ data }) }],
      { clock, random, log, onFatal: (reason) => this.reportFatal(reason) },
      (started) => started.call(async (control) => control.update(this.update)),
    );
  }

  private readinessHooks(supervisor: Supervisor<ShadowFrontControl>): ReadinessHooks {
    return {
      problems: async () => {
        const { problems, store } = await supervisor.inspect();
        const fronts = await supervisor.eachFront(async (front) => front.snapshot());
        const isKnown = fronts.every(({ isKillListKnown }) => isKillListKnown);
        return [...problems, ...connectionProblems(store), ...(isKnown ? [] : [KILL_LIST_AWAITED])];
      },
      publish: async (readiness) => {
        this.readiness = readiness;
        await this.updateHttpThread();
      },
      onReady: this.firstReady.resolve,
    };
  }

  private get update(): { readiness: Readiness; tokens: readonly AdminToken[] } {
    return { readiness: this.readiness, tokens: this.tokens };
  }

  private async updateHttpThread(): Promise<void> {
    await this.supervisor?.eachFront(async (front) => front.update(this.update));
  }

  private async collectMetrics(): Promise<MetricsSnapshot> {
    const { supervisor } = this;
    if (supervisor === undefined) return { fronts: [], actors: [], others: [] };
    const { actors, store } = await supervisor.inspect();
    const fronts = await supervisor.eachFront(async (front) => front.snapshot());
    const standing = await supervisor
      .ask(shadowBudget.name, 'standing', undefined)
      .then((found) => [budgetFamily(found as ShadowBudgetStatus)])
      .catch(() => []);
    const shadow = shadowFamilies(fronts.map((front) => front.shadow));
    const others = [...storeFamilies(store), ...limiterFamilies(actors), ...shadow, ...standing];
    return { fronts, actors, others };
  }
}

function budgetFamily({ scope, limit, used, held }: ShadowBudgetStatus): MetricFamily {
  const samples = Object.entries({ limit, used, held }).map(([part, value]) => ({
    labels: { scope, part },
    value,
  }));
  const help =
    'The budget shared by all workers: its limit, the amount charged and the unsettled amount.';
  return { name: 'halo_shadow_budget_microusd', help, type: 'gauge', samples };
}
