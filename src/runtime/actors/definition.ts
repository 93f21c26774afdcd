/** What `streamActor` and `plainActor` share: the step from a contract to an untyped mailbox. */

import type { Failure } from '../failure.js';
import type { ActorBounds, ActorDefinition, Escalate } from './actor.js';
import { type ActorContract, isWriteOf, type ResultOf, type WriteOf } from './contract.js';

export type BoundsOf<C extends ActorContract> = Partial<ActorBounds<WriteOf<C>>>;

export type HandlerResult<C extends ActorContract, Kind extends keyof C['calls']> =
  | ResultOf<C, Kind>
  | Failure
  | Promise<ResultOf<C, Kind> | Failure>;

/** A read can also continue as one of the contract's writes. */
export type ReadResult<C extends ActorContract, Kind extends keyof C['calls']> =
  | HandlerResult<C, Kind>
  | (Escalate & WriteOf<C>);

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
