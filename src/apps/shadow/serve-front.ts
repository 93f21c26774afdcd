/**
 * Sets up the HTTP thread of `halo-shadow`, which accepts jobs and calls the candidate models, and
 * serves the main thread's control calls.
 */
import type { MessagePort } from 'node:worker_threads';
import { limiter } from '#actors/limiter/contract.js';
import { shadowBudget } from '#actors/shadow-budget/contract.js';
import { readText } from '#command-line/files/private-file.js';
import type { AdminToken } from '#http/callers/authorization.js';
import { type ChosenFront, openFront } from '#http/front/choose-front.js';
import type { FrontSnapshot } from '#http/metrics/front-metrics.js';
import type { Readiness } from '#http/routes/probe-routes.js';
import { isWriteOf } from '#runtime/actors/contract.js';
import { FrontActors } from '#runtime/actors/front-actors.js';
import { openLog } from '#runtime/log/pino-log.js';
import { systemRandom } from '#runtime/random.js';
import {
  type FrontThreadControl,
  serveControl,
  threadStart,
} from '#runtime/threads/thread-control.js';
import { systemClock } from '#runtime/time/clock.js';
import type { ShadowConfig } from './config.js';
import type { ShadowSnapshot } from './counts.js';
import { ShadowFront } from './front.js';
import { jobRoutes } from './job-routes.js';
import { followKilled, type Killed, NOTHING_KILLED } from './killed.js';
import type { PairKey } from './pair-keys.js';
import type { Worker, WorkerOptions } from './worker.js';

export interface ShadowFrontData {
  readonly host: string;
  readonly port: number;
  readonly front: ChosenFront;
  readonly config: ShadowConfig;
  /** Encrypts pairs. If null, they are stored unencrypted. */
  readonly pairKey: PairKey | null;
  /** The server whose kill list is followed, if any. */
  readonly follows: { readonly url: string; readonly tokenFile: string } | null;
  readonly logLevel: string;
}

/** Sent to the HTTP thread every half second. */
export interface ShadowUpdate {
  readonly readiness: Readiness;
  readonly tokens: readonly AdminToken[];
}

export interface ShadowThreadSnapshot extends FrontSnapshot {
  readonly shadow: ShadowSnapshot;
  readonly isKillListKnown: boolean;
}

/** The main thread's calls to the HTTP thread, in addition to the supervisor's. */
export interface ShadowFrontControl extends FrontThreadControl {
  update(update: ShadowUpdate): void;
  snapshot(): ShadowThreadSnapshot;
  /** Resolves when requests have completed and calls are settled, or shortly after `withinMs`. */
  drain(withinMs: number): Promise<void>;
}

/** Enough for the response to `close` to reach the supervisor. */
const EXIT_DELAY_MS = 10;

export async function serveShadowFront(make: (options: WorkerOptions) => Worker): Promise<void> {
  const { name, data } = threadStart<ShadowFrontData>();
  const log = openLog(name, data.logLevel);
  const clock = systemClock;
  const random = systemRandom;
  const isWrite = new Map(
    [shadowBudget, limiter].map((one) => [one.name as string, isWriteOf(one)]),
  );
  const actors = new FrontActors(clock, (actor, kind) => isWrite.get(actor)?.(kind) === true);
  const { follows, config, pairKey: key, host, port } = data;
  const killed =
    follows === null
      ? NOTHING_KILLED
      : followKilled(follows.url, () => readText(follows.tokenFile), { clock, log });
  const budget = actors.ask(shadowBudget);
  const worker = make({ ...config, key: key ?? undefined, budget, killed, clock, random, log });
  const createServer = await openFront(data.front);
  const routes = jobRoutes(worker, killed);
  const front = new ShadowFront({ host, port, createServer, actors, routes, clock, random, log });
  // A native server that is still open when its thread ends would abort the whole process.
  process.on('exit', () => front.close());
  serveControl(controlOf({ front, worker, actors, killed }));
}

interface FrontComponents {
  readonly front: ShadowFront;
  readonly worker: Worker;
  readonly actors: FrontActors;
  readonly killed: Killed;
}

function controlOf({ front, worker, actors, killed }: FrontComponents): ShadowFrontControl {
  const clock = systemClock;
  return {
    open: () => front.listen(),
    attach: (thread: string, hosted: readonly string[], port: MessagePort) => {
      actors.attach(thread, hosted, port);
    },
    detach: (thread: string) => actors.detach(thread),
    receiveShared: () => undefined,
    update: ({ readiness, tokens }) => front.update(readiness, tokens),
    snapshot: () => ({
      ...front.snapshot(),
      shadow: worker.counts.snapshot(worker.inFlight),
      isKillListKnown: killed.isKnown,
    }),
    drain: async (withinMs: number) => {
      const endMs = clock.monotonicMs() + withinMs;
      await front.drain(withinMs);
      await worker.stop(endMs - clock.monotonicMs());
    },
    close: async () => {
      killed.close();
      front.close();
      actors.close();
      // The thread exits on its own once this call has returned. It is never terminated externally.
      clock.schedule(() => process.exit(0), EXIT_DELAY_MS);
    },
  };
}
