/**
 * Saves round trips for a request that calls several actors in turn. Before it answers, each actor
 * reads the newest records from storage (a catch-up read). This file starts all those reads
 * together when the request arrives, and serves its later calls from them.
 */
import type { ActorRef } from '../actors/ask.js';
import { type ActorContract, type Ask, actorClients } from '../actors/contract.js';
import { isFailure } from '../failure.js';
import type { Clock } from '../time/clock.js';
import { isStale } from './freshness.js';

/** A no-op read that every stream actor serves, and which thus forces a catch-up read. */
export const CATCH_UP = 'catchUp';

export interface ActorAccess {
  readonly ask: Ask;
  readonly refOf: (actor: string) => ActorRef;
  readonly clock: Clock;
}

export interface ReadAhead {
  /**
   * Calls actors for one request. Its reads need not reflect what that request has written through
   * other actors.
   */
  readonly ask: Ask;
  /** The monotonic time before which none of the reads began. */
  readonly sinceMs: number;
}

/** Starts a catch-up read in each of the stream actors in `contracts`, which may repeat. */
export function readAhead(access: ActorAccess, contracts: readonly ActorContract[]): ReadAhead {
  const sinceMs = access.clock.monotonicMs();
  const refs = new Map<string, ActorRef>();
  for (const contract of new Set(contracts)) {
    refs.set(contract.name, caughtUpRef(access, contract, sinceMs));
  }
  const ahead = actorClients((actor) => refs.get(actor) as ActorRef);
  return { sinceMs, ask: (contract) => (refs.has(contract.name) ? ahead : access.ask)(contract) };
}

/**
 * Starts an actor's catch-up read, and returns a reference whose reads wait for it and reuse it.
 */
function caughtUpRef(
  { refOf, clock }: ActorAccess,
  { name, calls }: ActorContract,
  sinceMs: number,
): ActorRef {
  const ref = refOf(name);
  const caughtUp = new Promise((answered) => ref.ask(CATCH_UP, undefined, { answered }));
  return {
    ask: (kind, payload, sink, options) => {
      // A request that is late, as after a pause, must see what has been revoked meanwhile.
      if (calls[kind]?.type !== 'read' || isStale(sinceMs, clock.monotonicMs())) {
        ref.ask(kind, payload, sink, options);
        return;
      }
      void caughtUp.then((result) => {
        if (isFailure(result)) sink.answered(result, 0);
        else ref.ask(kind, payload, sink, { sinceMs, ...options });
      });
    },
  };
}
