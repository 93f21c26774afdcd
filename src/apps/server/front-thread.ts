/** Entry point of an HTTP thread: one FrontServer and its channels to the actor threads. */

import type { MessagePort } from 'node:worker_threads';
import { type OutboundSettings, openOutbound } from '#command-line/options/outbound-settings.js';
import { openFront } from '#http/front/choose-front.js';
import type { Readiness } from '#http/routes/probe-routes.js';
import { FrontActors } from '#runtime/actors/front-actors.js';
import { openLog } from '#runtime/log/pino-log.js';
import { systemRandom } from '#runtime/random.js';
import { type CpuPool, openCpuPool } from '#runtime/threads/cpu-pool.js';
import {
  type FrontThreadControl,
  serveControl,
  threadStart,
} from '#runtime/threads/thread-control.js';
import { repeat, systemClock } from '#runtime/time/clock.js';
import { AcceptedSettings, type SharedSettings } from '#storage/writes/accepted-settings.js';
import { isActorWrite } from './contracts.js';
import { FrontServer, type ThreadSnapshot } from './front-server.js';
import type { ProblemKind } from './overview/problem-metric.js';
import { currentProblems } from './overview/routes.js';
import { ROUTES } from './routes.js';
import type { FrontOptions, StatusDocument } from './services.js';
import type { KnownTokens } from './token-files.js';

export interface FrontThreadData {
  readonly options: FrontOptions;
  readonly outbound: OutboundSettings | undefined;
  readonly logLevel: string;
}

/** Sent to each HTTP thread every half second, and on every change. */
export interface FrontUpdate extends KnownTokens {
  readonly readiness: Readiness;
  readonly status: StatusDocument;
}

/** What the main thread can call on an HTTP thread. */
export interface FrontControl extends FrontThreadControl {
  update(update: FrontUpdate): void;
  snapshot(): ThreadSnapshot;
  /** Runs the overview's checks, for the metrics. */
  problems(): Promise<readonly ProblemKind[]>;
  stopAccepting(): void;
  /** Resolves when all requests have completed, or after `withinMs`. */
  drain(withinMs: number): Promise<void>;
}

/** Without an update for this long, the main thread is stuck and the readiness state is stale. */
const UPDATE_AGE_MAX_MS = 3_000;

const { name, data } = threadStart<FrontThreadData>();
const log = openLog(name, data.logLevel);
const settings = new AcceptedSettings(typeof data.options.policyDir === 'string');
const actors = new FrontActors(systemClock, isActorWrite, (actor, broadcast) =>
  server.onBroadcast(actor, broadcast),
);
const pools: CpuPool[] = [];
let status: StatusDocument | undefined;
let readiness: Readiness = { ready: false, reasons: ['starting'] };
let updatedAtMs = systemClock.monotonicMs();

const createServer = await openFront(data.options.front);
const server = new FrontServer(
  data.options,
  {
    ask: actors.ask,
    ...(data.options.backend === 'postgres' && { refOf: (actor) => actors.placed(actor) }),
    settings,
    outbound: openOutbound(data.outbound),
    openCpuPool: (module, threadsMax) => {
      const pool = openCpuPool(module, threadsMax);
      pools.push(pool);
      return pool;
    },
    sendAsks: () => actors.sendNow(),
    status: async () => status ?? startingStatus(),
    clock: systemClock,
    random: systemRandom,
    log,
  },
  createServer,
  ROUTES,
);

function startingStatus(): StatusDocument {
  const { replica, backend, version } = data.options;
  return { replica, backend, version, epoch: '', actors: [] };
}

/** Reports the replica as unready when the main thread's updates stop arriving. */
function watchUpdates(): void {
  repeat(systemClock, UPDATE_AGE_MAX_MS / 3, () => {
    if (systemClock.monotonicMs() - updatedAtMs <= UPDATE_AGE_MAX_MS) return;
    server.setReadiness({
      ready: false,
      reasons: ['the main thread is not responding'],
      isOnlyBusy: true,
    });
  });
}

const control: FrontControl = {
  open: async () => {
    await server.listen();
    watchUpdates();
  },
  attach: (thread: string, hosted: readonly string[], port: MessagePort) => {
    actors.attach(thread, hosted, port);
  },
  receiveShared: (shared) => settings.accept(shared as SharedSettings),
  detach: (thread: string) => actors.detach(thread),
  update: (update: FrontUpdate) => {
    updatedAtMs = systemClock.monotonicMs();
    status = update.status;
    readiness = update.readiness;
    server.setReadiness(update.readiness);
    server.setTokens(update);
  },
  snapshot: () => server.snapshot(),
  problems: () =>
    currentProblems({
      ask: actors.ask,
      clock: systemClock,
      status: async () => status ?? startingStatus(),
      readiness: () => readiness,
      settings,
      policyDir: data.options.policyDir,
      dailyBackups: data.options.dailyBackups,
      adminTokens: () => server.listedTokens(),
    }),
  stopAccepting: () => server.stopAccepting(),
  drain: (withinMs: number) => server.drain(withinMs),
  close: async () => {
    server.close();
    actors.close();
    await Promise.all(pools.map((pool) => pool.close()));
    // The thread exits on its own once this call has returned. It is never terminated externally.
    systemClock.schedule(() => process.exit(0), EXIT_DELAY_MS);
  },
};

/** Enough for the response to `close` to reach the supervisor. */
const EXIT_DELAY_MS = 10;

// A native server that is still open when its thread ends would abort the whole process.
process.on('exit', () => server.close());
serveControl(control);
