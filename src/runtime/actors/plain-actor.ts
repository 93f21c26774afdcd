/**
 * Builds an actor that brings its own storage, such as tables or counters, and so commits its own
 * writes. Most actors are better written in one of the two ways in `storage/writes/actors.ts`. As
 * there, a call of the contract that lacks a handler does not compile.
 */

import { toFailure } from '../failure.js';
import type { ActorCall, ActorContext, ActorDefinition, ActorHandlers } from './actor.js';
import type { ActorContract, KindsOf, PayloadOf, WriteOf } from './contract.js';
import { type BoundsOf, defineActor, type HandlerResult, type ReadResult } from './definition.js';

export type PlainReads<C extends ActorContract> = {
  readonly [Kind in KindsOf<C, 'read' | 'task'>]: (
    payload: PayloadOf<C, Kind>,
  ) => ReadResult<C, Kind>;
};

/**
 * One handler for each write of the contract. `context` comes from `runBatch`, and can be the
 * result of work that the writes share.
 */
export type PlainWrites<C extends ActorContract, Context = void> = {
  readonly [Kind in KindsOf<C, 'write'>]: (
    payload: PayloadOf<C, Kind>,
    context: Context,
  ) => HandlerResult<C, Kind>;
};

/** Calls the handler of one write. */
export type RunWrite<C extends ActorContract, Context = void> = (
  write: WriteOf<C>,
  context: Context,
) => unknown;

/** An actor's own logic. `ActorHandlers` documents the inherited members. */
export interface PlainParts<C extends ActorContract, Context = void>
  extends Partial<Pick<ActorHandlers, 'open' | 'refresh' | 'background' | 'close' | 'inspect'>> {
  readonly reads: PlainReads<C>;
  readonly writes: PlainWrites<C, Context>;
  /** Calls `run` for each write, and returns the results in order. The simplest is `oneByOne`. */
  readonly runBatch: (
    batch: readonly WriteOf<C>[],
    run: RunWrite<C, Context>,
  ) => Promise<readonly unknown[]>;
}

/** Defines the actor. `parts` is called at startup and after every crash. */
export function plainActor<C extends ActorContract, Context = void>(
  contract: C,
  parts: (context: ActorContext) => PlainParts<C, Context>,
  bounds: BoundsOf<C> = {},
): ActorDefinition {
  return defineActor(contract, (context) => handlersOf(contract, parts(context)), bounds);
}

/** Starts each write after the previous one has ended. An error fails only its own write. */
export async function oneByOne<Write>(
  batch: readonly Write[],
  run: (write: Write) => unknown,
): Promise<readonly unknown[]> {
  const results: unknown[] = [];
  for (const write of batch) {
    try {
      results.push(await run(write));
    } catch (error) {
      results.push(toFailure(error));
    }
  }
  return results;
}

type AnyHandlers = Readonly<Record<string, (payload: unknown, context?: unknown) => unknown>>;

function handlersOf<C extends ActorContract, Context>(
  contract: C,
  parts: PlainParts<C, Context>,
): ActorHandlers {
  const reads = parts.reads as unknown as AnyHandlers;
  const writes = parts.writes as unknown as AnyHandlers;
  const run = ({ kind, payload }: ActorCall, context: Context): unknown => {
    const handler = writes[kind];
    if (handler === undefined) throw unknownKind(contract, kind);
    return handler(payload, context);
  };
  return {
    open: async () => parts.open?.(),
    refresh: (batch) => parts.refresh?.(batch),
    read: (kind, payload) => {
      const handler = reads[kind];
      if (handler === undefined) throw unknownKind(contract, kind);
      return handler(payload);
    },
    write: (batch) => parts.runBatch(batch as readonly WriteOf<C>[], run),
    close: async (isReplaced) => parts.close?.(isReplaced),
    inspect: () => parts.inspect?.() ?? {},
    // An actor without background work gets no timer.
    ...(parts.background && { background: parts.background.bind(parts) }),
  };
}

/** Only a bug can send such a call, so it is not a `CodedError`. */
function unknownKind({ name }: ActorContract, kind: string): RangeError {
  return new RangeError(`The actor ${name} has no handler for message kind ${kind}.`);
}
