/** Entry point of `halo-shadow`'s actor thread: storage, and the budget and limiter actors. */
import { limiterActor } from '#actors/limiter/actor.js';
import { shadowBudgetActor } from '#actors/shadow-budget/actor.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { describe } from '#runtime/failure.js';
import { TermBoard, termBoardData } from '#runtime/leases/term-board.js';
import { ThreadTerms } from '#runtime/leases/thread-terms.js';
import { openLog } from '#runtime/log/pino-log.js';
import { systemRandom } from '#runtime/random.js';
import { actorThreadControl, serveControl, threadStart } from '#runtime/threads/thread-control.js';
import { systemClock } from '#runtime/time/clock.js';
import { openStore, type StoreSource } from '#storage/open-store.js';
import { sweepRegularly } from '#storage/sweeper.js';

export interface ShadowActorData {
  readonly store: StoreSource;
  readonly scope: string;
  readonly limit: number;
  readonly retentionMs: number;
  readonly logLevel: string;
}

const { name, events, data } = threadStart<ShadowActorData>();
const environment = { clock: systemClock, random: systemRandom, log: openLog(name, data.logLevel) };
const store = await openStore(data.store, environment);
const { scope, limit, retentionMs } = data;
const host = new ActorHost(
  [
    shadowBudgetActor({ ...environment, store, scope, limit, retentionMs }),
    limiterActor({ ...environment, store }),
  ],
  {
    ...environment,
    onExhausted: (actor, cause) => {
      events.postMessage({ type: 'exhausted', actor, error: describe(cause) });
    },
  },
);
const sweeper = sweepRegularly(store, environment);
// No leases: all `halo-shadow` processes are equal.
const board = new TermBoard(termBoardData([]), systemClock);
const terms = new ThreadTerms({ ...environment, board, onFenced: () => undefined });

const sharing = { receiveShared: () => undefined, noteSharedWithAll: () => undefined };

serveControl(
  actorThreadControl(host, terms, sharing, {
    facts: () => store.facts(),
    close: async () => {
      sweeper.stop();
      await store.close();
    },
  }),
);
