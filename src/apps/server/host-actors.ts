/**
 * Runs an actor thread: opens the thread's storage, builds the environment that actors get, hosts
 * the thread's actors, and serves the main thread's control calls.
 */

import { secretFormatsFile } from '#actors/findings/settings.js';
import { type OutboundSettings, openOutbound } from '#command-line/options/outbound-settings.js';
import type { CheckedPolicy } from '#policy/validation/check-policy.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { type Ask, actorClients } from '#runtime/actors/contract.js';
import { FrontActors } from '#runtime/actors/front-actors.js';
import { describe } from '#runtime/failure.js';
import { TermBoard, type TermBoardData } from '#runtime/leases/term-board.js';
import { ThreadTerms } from '#runtime/leases/thread-terms.js';
import { openLog } from '#runtime/log/pino-log.js';
import { systemRandom } from '#runtime/random.js';
import { actorThreadControl, serveControl, threadStart } from '#runtime/threads/thread-control.js';
import { systemClock } from '#runtime/time/clock.js';
import { openStore, type StoreSource } from '#storage/open-store.js';
import { sweepRegularly } from '#storage/sweeper.js';
import { AcceptedSettings, type SharedSettings } from '#storage/writes/accepted-settings.js';
import type { ActorEnvironment } from './actors.js';
import { type ThreadEvidenceData, threadEvidence } from './audit/thread-recorder.js';
import { isActorWrite } from './contracts.js';
import { followNotifications } from './database-notifications.js';
import { PolicyFiles } from './edits/policy-files.js';
import type { ActorSettings } from './module-options.js';
import { changeGuard } from './policy/change-guard.js';
import { PolicyWatch, policyPool, type RetainedPolicy } from './policy/policy-watch.js';
import { SavedPolicy } from './policy/saved-policy.js';
import { TrialRunner } from './policy/trial-runner.js';
import { TrialWatch } from './policy/trial-watch.js';

export interface ActorThreadData {
  readonly actors: readonly string[];
  readonly store: StoreSource;
  /** Whether this thread deletes expired data. True for one thread per process. */
  readonly sweeps: boolean;
  readonly logLevel: string;
  readonly evidence: ThreadEvidenceData;
  /** The deadlines of the process's leadership terms, in shared memory. */
  readonly terms: TermBoardData;
  readonly modules: ActorSettings;
  /** Default: no proxy and no private CA. */
  readonly outbound?: OutboundSettings | undefined;
  readonly policyDir: string | null;
  readonly savedPolicyFile?: string | undefined;
}

export type DefineActor = (name: string, environment: ActorEnvironment) => ActorDefinition;

/**
 * Builds the thread's services, creates its actors with `define`, and resolves once the thread
 * serves its control interface.
 */
export async function hostActors(define: DefineActor): Promise<void> {
  const { name, events, data, retained } = threadStart<ActorThreadData>();
  const log = openLog(name, data.logLevel);
  const clock = systemClock;
  const random = systemRandom;
  const evidence = threadEvidence(data.evidence, { clock, random });
  const store = await openStore(data.store, { clock, random, log }, evidence.store);
  const { recorder, chaining } = evidence;
  // Reaches the actors of other threads. `ask` calls an actor of this thread directly.
  const peers = new FrontActors(clock, isActorWrite);
  const ask: Ask = actorClients((actor) =>
    data.actors.includes(actor) ? host.localRef(actor) : peers.placed(actor),
  );
  const retainedPolicy: RetainedPolicy = {
    last: retained as CheckedPolicy | undefined,
    saved: data.savedPolicyFile
      ? new SavedPolicy(data.savedPolicyFile, recorder, random)
      : undefined,
    // The main thread keeps the policy for a restart of this thread, and passes its settings to the
    // other threads.
    retain: (value) => {
      events.postMessage({ type: 'retain', value });
      const shared: SharedSettings = {
        digest: value.digest,
        files: value.ready?.settings ?? {},
        timeZone: value.ready?.timeZone,
      };
      events.postMessage({ type: 'share', name: value.digest, value: shared });
    },
  };
  const guard = changeGuard(ask, store);
  const policySource =
    data.policyDir === null
      ? undefined
      : new PolicyWatch(data.policyDir, clock, policyPool(), log, retainedPolicy, guard);
  const settings = new AcceptedSettings(data.policyDir !== null);
  settings.onChange(() => evidence.maskFormats(settings.of(secretFormatsFile)));
  const outbound = openOutbound(data.outbound);
  const terms = new ThreadTerms({
    board: new TermBoard(data.terms, clock),
    clock,
    log,
    onFenced: (fence) => events.postMessage({ type: 'fenced', fence }),
  });
  const trialWatch =
    data.policyDir === null ? undefined : new TrialWatch(data.policyDir, clock, policyPool(), log);
  const editablePolicy =
    data.policyDir === null ? undefined : new PolicyFiles(data.policyDir, clock);
  const environment = {
    ...data.modules,
    ask,
    store,
    terms,
    leases: data.terms.leases,
    clock,
    random,
    log,
    evidence: recorder,
    chaining,
    policySource,
    editablePolicy,
    trials: trialWatch && new TrialRunner(trialWatch, { ask, clock, log, evidence: recorder }),
    settings,
    outbound,
  };
  const host: ActorHost = new ActorHost(
    data.actors.map((actor) => define(actor, environment)),
    {
      clock,
      random,
      log,
      onExhausted: (actor, cause) => {
        events.postMessage({ type: 'exhausted', actor, error: describe(cause) });
      },
    },
  );
  const notifications = await followNotifications(host, data, { clock, random, log });
  const sweeper = data.sweeps ? sweepRegularly(store, { clock, random, log }) : undefined;

  serveControl(
    actorThreadControl(
      host,
      terms,
      {
        receiveShared: (shared) => settings.accept(shared as SharedSettings),
        noteSharedWithAll: (digest) => {
          settings.digestInAllThreads = digest;
        },
      },
      {
        facts: () => ({
          ...store.facts(),
          // All threads' values are summed, so only one reports `fill`, the used storage capacity.
          ...(data.sweeps ? {} : { fill: 0 }),
          dbOpenConnections: (store.facts()['dbOpenConnections'] ?? 0) + notifications.open,
          hintsListening: notifications.isListening ? 1 : 0,
        }),
        close: async () => {
          sweeper?.stop();
          await notifications.close();
          await store.close();
          await evidence.close();
          await policySource?.close();
          await trialWatch?.close();
          await editablePolicy?.close();
        },
      },
      peers,
    ),
  );
}
