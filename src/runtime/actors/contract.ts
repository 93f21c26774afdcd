/**
 * The single definition of an actor's calls. The typed client, each call's queue, thread placement
 * and the broadcast type all derive from the contract. It imports no actor code, so callers do not
 * load the implementation.
 */
import { type ActorRef, type AskOptions, askForValue, type ResponseSink } from './ask.js';

/** A phantom key: it carries types and has no runtime value. */
declare const TYPES: unique symbol;

/** What a contract can declare about one call, in addition to its types. */
export interface CallFacts extends AskOptions {
  /** A write that may revoke access: see `COMMIT_WAIT_MS`. */
  readonly revokes?: boolean;
  /**
   * The write may use storage's disk reserve (`Changes.usesReserve`): always, or if it records one
   * of these kinds of audit event.
   */
  readonly usesReserve?: true | readonly string[];
  /**
   * The handler deals with a repeated `Idempotency-Key` itself, because it issues a secret or must
   * evaluate the call again. Other writes return the stored first response.
   */
  readonly replaysItself?: boolean;
  /**
   * A leader's write. Its payload is `UnderTerm`, and it fails with `fenced` after that term ends.
   */
  readonly fenced?: boolean;
}

export type CallType = 'read' | 'write' | 'task';

/**
 * One call of a contract. Its payload and its response cross threads, so they must be
 * structured-cloneable.
 */
export interface DeclaredCall<Type extends CallType, Payload, Answer> {
  readonly type: Type;
  readonly facts: CallFacts;
  readonly [TYPES]?: (payload: Payload) => Answer;
}

/**
 * A call served from the actor's state, after a catch-up read that began after the call was made.
 */
export function read<Payload, Answer>(
  facts: CallFacts = {},
): DeclaredCall<'read', Payload, Answer> {
  return { type: 'read', facts };
}

/**
 * A call that is decided under the locks of its streams and documents, and returns after its
 * commit.
 */
export function write<Payload, Answer>(
  facts: CallFacts = {},
): DeclaredCall<'write', Payload, Answer> {
  return { type: 'write', facts };
}

/**
 * A call that has an effect outside a transaction, such as replacing a file. It waits in the read
 * queue, so however long it takes, it delays no write. Tasks can run concurrently with each other
 * and with writes, and a task that must store something calls a write.
 */
export function task<Payload, Answer>(
  facts: CallFacts = {},
): DeclaredCall<'task', Payload, Answer> {
  return { type: 'task', facts };
}

/** Declares the type of the messages that the actor broadcasts to every HTTP thread. */
export function broadcast<Message>(): Broadcast<Message> {
  return {};
}

export interface Broadcast<Message> {
  readonly [TYPES]?: Message;
}

export type Calls = Readonly<Record<string, DeclaredCall<CallType, never, unknown>>>;

export interface ActorFacts {
  /**
   * The actor runs on thread `threadIndex % threadCount`. Actors that are busy at the same time
   * have consecutive values, so that they run on different threads.
   */
  readonly threadIndex: number;
  /** A stream whose commits notify other replicas immediately. Only for rare changes. */
  readonly hints?: string;
  readonly broadcast?: Broadcast<unknown>;
}

export interface ActorContract<
  Name extends string = string,
  ActorCalls extends Calls = Calls,
  Facts extends ActorFacts = ActorFacts,
> {
  readonly name: Name;
  readonly calls: ActorCalls;
  readonly facts: Facts;
}

/** Declares an actor's contract: its name, its placement and its calls. */
export function actor<
  const Name extends string,
  ActorCalls extends Calls,
  const Facts extends ActorFacts,
>(name: Name, facts: Facts, calls: ActorCalls): ActorContract<Name, ActorCalls, Facts> {
  return { name, calls, facts };
}

export function isWriteOf({ calls }: ActorContract): (kind: string) => boolean {
  return (kind) => calls[kind]?.type === 'write';
}

export type KindsOf<C extends ActorContract, Type extends CallType> = {
  [Kind in keyof C['calls']]: C['calls'][Kind] extends DeclaredCall<Type, never, unknown>
    ? Kind
    : never;
}[keyof C['calls']];

export type PayloadOf<C extends ActorContract, Kind extends keyof C['calls']> =
  C['calls'][Kind] extends DeclaredCall<CallType, infer Payload, unknown> ? Payload : never;

export type ResultOf<C extends ActorContract, Kind extends keyof C['calls']> =
  C['calls'][Kind] extends DeclaredCall<CallType, never, infer Answer> ? Answer : never;

/** A queued call. Checking its `kind` narrows its `payload`. */
type MessageOf<C extends ActorContract, Kinds extends keyof C['calls']> = {
  [Kind in Kinds]: { readonly kind: Kind & string; readonly payload: PayloadOf<C, Kind> };
}[Kinds];

/** A call in the read queue. */
export type ReadOf<C extends ActorContract> = MessageOf<C, KindsOf<C, 'read' | 'task'>>;
export type WriteOf<C extends ActorContract> = MessageOf<C, KindsOf<C, 'write'>>;

export type BroadcastOf<C extends ActorContract> =
  C['facts']['broadcast'] extends Broadcast<infer Message> ? Message : never;

/**
 * A call as a function. The promise form rejects with a `CodedError`. Hot paths pass a sink
 * instead, which avoids the promise and also receives the response's freshness.
 */
export interface Asks<Payload, Answer> {
  (payload: Payload): Promise<Answer>;
  (payload: Payload, sink: ResponseSink): void;
}

export type Client<C extends ActorContract> = {
  readonly [Kind in keyof C['calls']]: Asks<PayloadOf<C, Kind>, ResultOf<C, Kind>>;
};

/** Returns the client of a contract, as in `ask(devices).revoke(…)`. */
export type Ask = <C extends ActorContract>(contract: C) => Client<C>;

export function clientOf<C extends ActorContract>(contract: C, ref: ActorRef): Client<C> {
  const functions = Object.entries(contract.calls).map(([kind, { facts }]) => {
    const asks = (payload: unknown, sink?: ResponseSink): unknown =>
      sink === undefined
        ? askForValue(ref, kind, payload, facts)
        : ref.ask(kind, payload, sink, facts);
    return [kind, asks] as const;
  });
  return Object.fromEntries(functions) as unknown as Client<C>;
}

/** Creates each client once, on first use. `refOf` resolves an actor's name. */
export function actorClients(refOf: (actor: string) => ActorRef): Ask {
  const clients = new Map<ActorContract, unknown>();
  return <C extends ActorContract>(contract: C) => {
    let client = clients.get(contract) as Client<C> | undefined;
    if (client === undefined) {
      client = clientOf(contract, refOf(contract.name));
      clients.set(contract, client);
    }
    return client;
  };
}
