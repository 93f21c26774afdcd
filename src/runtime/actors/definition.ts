/**
 * Turns a typed contract into the untyped `ActorDefinition` that a mailbox runs. Every way of
 * writing an actor (`streamActor`, `documentActor`, `plainActor`) ends here.
 */

import type { Failure } from '../failure.js';
import type { ActorBounds, ActorDefinition, Escalate } from './actor.js';
import { type ActorContract, isWriteOf, type ResultOf, type WriteOf } from './contract.js';

export type BoundsOf<C extends ActorContract> = Partial<ActorBounds<WriteOf<C>>>;

/** What a handler returns: the call's result or a failure, now or as a promise. */
export type HandlerResult<C extends ActorContract, Kind extends keyof C['calls']> =
  ResultOf<C, Kind> | Failure | Promise<ResultOf<C, Kind> | Failure>;

/** What a read's handler returns. A read can also continue as one of the contract's writes. */
export type ReadResult<C extends ActorContract, Kind extends keyof C['calls']> =
  HandlerResult<C, Kind> | (Escalate & WriteOf<C>);

export function defineActor<C extends ActorContract>(
  contract: C,
  create: ActorDefinition['create'],
  bounds: BoundsOf<C>,
): ActorDefinition {
  return {
    name: contract.name,
    isWrite: isWriteOf(contract),
    create,
    // Only the contract's writes reach the write queue.
    bounds: bounds as Partial<ActorBounds>,
  };
}
