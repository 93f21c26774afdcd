/** Handlers are derived from contracts. If a wrong one becomes assignable, the build fails here. */
import t from 'tap';
import type { Escalate } from '#runtime/actors/actor.js';
import { actor, isWriteOf, read, task, type WriteOf, write } from '#runtime/actors/contract.js';
import { oneByOne, type PlainParts, plainActor } from '#runtime/actors/plain-actor.js';
import { CodedError, failure } from '#runtime/failure.js';
import type { FollowsOrNot, StreamParts, WithTasks } from '#storage/writes/actor-parts.js';
import { rejectsWith } from '../fixtures/match.js';
import { silentContext } from '../fixtures/replicas/toy-actor.js';

const counter = actor(
  'counter',
  { threadIndex: 0 },
  {
    isAbove: read<number, boolean>(),
    add: write<number, number>(),
    reset: write<string, null>(),
  },
);

type Plain = PlainParts<typeof counter>;
type Stream = Required<StreamParts<typeof counter, null, null>>;
type Fits<Given, Wanted> = [Given] extends [Wanted] ? true : false;
type PlainRead<Handler> = Fits<{ isAbove: Handler }, Plain['reads']>;
type PlainWrite<Handler> = Fits<{ add: Handler; reset: () => null }, Plain['writes']>;
type StreamRead<Handler> = Fits<{ isAbove: Handler }, Stream['reads']>;
type StreamWrite<Handler> = Fits<{ add: Handler; reset: () => null }, Stream['writes']>;

// Correct handlers compile.
true satisfies PlainRead<(limit: number) => boolean | Escalate<'add', number>>;
true satisfies PlainWrite<(amount: number) => Promise<number>>;
true satisfies StreamRead<(state: null, limit: number) => boolean | Escalate<'add', number>>;
true satisfies StreamWrite<(draft: null, amount: number) => number>;
true satisfies Fits<() => [{ kind: 'add'; payload: number }], Stream['due']>;

// A handler is missing.
false satisfies Fits<object, Plain['reads']>;
false satisfies Fits<object, Stream['reads']>;
false satisfies Fits<{ add: () => number }, Plain['writes']>;
false satisfies Fits<{ add: () => number }, Stream['writes']>;

// The payload or the result is wrong.
false satisfies PlainRead<(limit: string) => boolean>;
false satisfies PlainWrite<(amount: string) => number>;
false satisfies PlainWrite<(amount: number) => Promise<string>>;
false satisfies StreamRead<(state: null, limit: string) => boolean>;
false satisfies StreamWrite<(draft: null, amount: string) => number>;

// An actor sends itself a write that its contract lacks.
false satisfies PlainRead<() => Escalate<'add', string>>;
false satisfies StreamRead<() => Escalate<'isAbove', number>>;
false satisfies Fits<() => [{ kind: 'add'; payload: string }], Stream['due']>;

// A stream actor needs a handler for each task, and `follows` only together with `apply`.
const exporter = actor('exporter', { threadIndex: 0 }, { save: task<string, boolean>() });
true satisfies Fits<{ tasks: { save: (path: string) => boolean } }, WithTasks<typeof exporter>>;
false satisfies Fits<object, WithTasks<typeof exporter>>;
true satisfies Fits<object, WithTasks<typeof counter>>;
false satisfies Fits<{ follows: string[] }, FollowsOrNot>;

t.test('a task stays out of the write queue', async (t) => {
  t.notOk(isWriteOf(exporter)('save'));
  t.ok(isWriteOf(counter)('add'));
});

const definition = plainActor(counter, (): Plain => {
  let total = 0;
  return {
    reads: { isAbove: (limit) => total > limit },
    writes: {
      add: async (amount) => {
        // Concurrent writes would lose an update here.
        total = await Promise.resolve(total + amount);
        return total;
      },
      reset: (reason) => {
        throw new CodedError('forbidden', reason);
      },
    },
    runBatch: oneByOne,
  };
});

t.test('oneByOne runs writes in order, and an error fails only its own write', async (t) => {
  const handlers = definition.create(silentContext);
  const batch: WriteOf<typeof counter>[] = [
    { kind: 'add', payload: 1 },
    { kind: 'reset', payload: 'Not now.' },
    { kind: 'add', payload: 2 },
  ];
  t.strictSame(await handlers.write(batch), [1, failure('forbidden', 'Not now.'), 3]);
  t.equal(handlers.read('isAbove', 2), true);
});

t.test('a call outside the contract runs no other handler', async (t) => {
  const handlers = definition.create(silentContext);
  const message = 'The actor counter has no handler for message kind erase.';
  await rejectsWith(t, async () => handlers.read('erase', 1), { message });
  t.strictSame(await handlers.write([{ kind: 'erase', payload: 1 }]), [failure('internal_error')]);
});
