import t, { type Test } from 'tap';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import type { PingTimeouts, ThreadSpec } from '#runtime/threads/supervised-thread.js';
import { type ActorThreadSpec, Supervisor } from '#runtime/threads/supervisor.js';
import { systemClock } from '#runtime/time/clock.js';
import { heapBytes } from '../fixtures/heap.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { until } from '../fixtures/replicas/toy-actor.js';
import type { AskingControl } from './fixtures/asking-thread.js';

keepAlive(t);

interface Running {
  readonly supervisor: Supervisor<AskingControl>;
  readonly fatal: string[];
  ask(kind: string, payload?: unknown): Promise<unknown>;
}

function spec(name: string, file: string, endsItself: boolean): ThreadSpec {
  return {
    name,
    entry: new URL(`./fixtures/${file}.js`, import.meta.url),
    data: () => ({ data: undefined }),
    endsItself,
  };
}

async function start(
  t: Test,
  pingTimeouts?: PingTimeouts,
  more: ActorThreadSpec[] = [],
  frontData?: string,
): Promise<Running> {
  const fatal: string[] = [];
  const supervisor = new Supervisor<AskingControl>(
    [{ ...spec('actors-0', 'echo-thread', false), actors: ['echo'], heapMaxMib: 64 }, ...more],
    [{ ...spec('front-0', 'asking-thread', true), data: () => ({ data: frontData }) }],
    {
      clock: systemClock,
      random: systemRandom,
      log: silentLog,
      onFatal: (reason) => fatal.push(reason),
      ...(pingTimeouts === undefined ? {} : { pingTimeouts }),
    },
    async () => undefined,
  );
  t.teardown(() => supervisor.stop());
  await supervisor.start();
  const ask = async (kind: string, payload: unknown = 0): Promise<unknown> =>
    (await supervisor.eachFront(async (control) => control.ask(kind, payload), RESPONSE_MAX_MS))[0];
  await untilAnswered(ask);
  if (frontData === undefined) await untilHealthy(supervisor);
  return { supervisor, fatal, ask };
}

/** Long, because a thread may first have to run out of memory. */
const RESPONSE_MAX_MS = 30_000;

async function untilAnswered(ask: (kind: string, payload: unknown) => Promise<unknown>) {
  for (let answer: unknown; answer !== 'ping';) answer = await ask('read', 'ping');
}

function untilHealthy(supervisor: Supervisor<AskingControl>): Promise<number> {
  const isHealthy = async () => (await supervisor.inspect()).problems.length === 0;
  return eventually(isHealthy, RESPONSE_MAX_MS, 'no problems');
}

t.test('a running HTTP thread is a readiness problem until it listens', async (t) => {
  const { supervisor } = await start(t, undefined, [], 'opens late');
  matches(t, (await supervisor.inspect()).problems, ['thread front-0 is not listening yet']);
  await supervisor.eachFront(async (control) => control.finishOpening(), RESPONSE_MAX_MS);
  await untilHealthy(supervisor);
});

t.test('HTTP threads call actor threads over dedicated ports', async (t) => {
  const { supervisor, ask } = await start(t);
  t.equal(await ask('read', 'hello'), 'hello');
  const { actors, store, problems } = await supervisor.inspect();
  t.strictSame(problems, []);
  matches(t, actors, [{ name: 'echo', thread: 'actors-0', state: 'running' }]);
  t.strictSame(store, { opened: 1 });
});

t.test('an actor calls an actor on another thread, also after either restarts', async (t) => {
  const peer = { ...spec('actors-1', 'echo-thread', false), data: () => ({ data: 'peer' }) };
  const { ask } = await start(t, undefined, [{ ...peer, actors: ['peer'] }]);
  const relayed = async (): Promise<void> => {
    while ((await ask('relay', 'read')) !== 'echo');
  };
  await relayed();
  matches(t, await ask('relay', 'exit'), { failure: 'actor_restarted' });
  await relayed();
  await ask('exit');
  await relayed();
});

t.test('shared state reaches all threads, including those that start later', async (t) => {
  const { supervisor, ask } = await start(t);
  await ask('share', 'a new word');
  const all = { 'actors-0': 'word', 'front-0': 'word' };
  const receivedByAll = async () => {
    let received = {};
    while (Object.keys(received).length < 2)
      ({ sharedNames: received } = await supervisor.inspect());
    return received;
  };
  t.strictSame(await receivedByAll(), all);
  t.equal(await ask('lastShared'), 'a new word');
  await ask('exit');
  await untilAnswered(ask);
  t.strictSame(await receivedByAll(), all);
  t.equal(await ask('lastShared'), 'a new word', 'its successor was notified');
});

t.test('an HTTP thread gets its first shared value only after every actor thread', async (t) => {
  const peer = { ...spec('actors-1', 'echo-thread', false), data: () => ({ data: 'peer' }) };
  const { supervisor, ask } = await start(t, undefined, [{ ...peer, actors: ['peer'] }]);
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const blocked = supervisor.ask('peer', 'block', gate);
  await eventually(() => Atomics.load(gate, 0) === 1, RESPONSE_MAX_MS);
  await ask('share', 'a new word');
  await eventually(async () => (await ask('lastShared')) === 'a new word', RESPONSE_MAX_MS);
  const { sharedNames, problems } = await supervisor.inspect();
  Atomics.store(gate, 0, 0);
  Atomics.notify(gate, 0);
  t.strictSame(sharedNames, { 'actors-0': 'word' });
  t.ok(problems.includes('thread front-0 is waiting for its settings'));
  await blocked;
  await t.resolves(untilHealthy(supervisor));
});

t.test('a value counts as shared with all once a blocked thread has acknowledged it', async (t) => {
  const { supervisor } = await start(t);
  const gate = new Int32Array(new SharedArrayBuffer(4));
  const blocked = supervisor.eachFront(async (front) => front.blockAt(gate), RESPONSE_MAX_MS);
  const sharedWithAll = () => supervisor.ask('echo', 'sharedWithAll', 0);
  await supervisor.ask('echo', 'share', 'a new word');
  const hasOwnValue = async () => 'actors-0' in (await supervisor.inspect()).sharedNames;
  await eventually(hasOwnValue, RESPONSE_MAX_MS);
  t.equal(await sharedWithAll(), 'nothing');
  Atomics.store(gate, 0, 1);
  Atomics.notify(gate, 0);
  await blocked;
  const isShared = async () => (await sharedWithAll().catch(() => undefined)) === 'word';
  await t.resolves(eventually(isShared, RESPONSE_MAX_MS));
  await t.rejects(supervisor.ask('echo', 'exit', 0));
  await t.resolves(eventually(isShared, RESPONSE_MAX_MS), 'a restarted thread is told too');
});

for (const death of ['exit', 'throw', 'exhaust-memory']) {
  t.test(`a thread that dies by ${death} fails pending requests and is replaced`, async (t) => {
    const { supervisor, ask, fatal } = await start(t);
    const pending = ask('never');
    const dying = ask(death);
    matches(t, await pending, { failure: 'actor_restarted' });
    if (death !== 'throw') matches(t, await dying, { failure: 'actor_restarted' });
    await untilAnswered(ask);
    t.strictSame((await supervisor.inspect()).problems, []);
    t.strictSame(fatal, []);
  });
}

t.test('an actor that crashes repeatedly is fatal for the process', async (t) => {
  const { supervisor, ask, fatal } = await start(t);
  for (let crash = 0; crash < 6; crash += 1) {
    await untilAnswered(ask);
    matches(t, await ask('bug'), { failure: 'actor_restarted' });
  }
  await until(() => fatal.length > 0);
  matches(t, fatal, ['The actor echo crashed too often.']);
  matches(t, (await supervisor.inspect()).problems, ['actor echo is stopped']);
});

t.test('stop is idempotent, also when it is called concurrently', async (t) => {
  const { supervisor } = await start(t);
  await Promise.all([supervisor.stop(), supervisor.stop()]);
  await supervisor.stop();
  matches(t, (await supervisor.inspect()).problems, [
    'thread front-0 is stopped',
    'thread actors-0 is not responding',
  ]);
});

const HUNG_FOR_MS = 5_000;
/** Shorter than a server's timeouts, so that a test can wait for them. */
const IMPATIENT: PingTimeouts = { loadWithinMs: 30_000, pingPeriodMs: 100, pingsMissedMax: 15 };

t.test('an actor thread that hangs fails pending requests and is replaced', async (t) => {
  const { supervisor, ask, fatal } = await start(t, IMPATIENT);
  const pending = ask('never');
  const hanging = ask('hang');
  matches(t, await pending, { failure: 'actor_restarted' });
  matches(t, await hanging, { failure: 'actor_restarted' });
  await untilAnswered(ask);
  t.strictSame((await supervisor.inspect()).problems, []);
  t.strictSame(fatal, []);
});

t.test('a hung HTTP thread is fatal, and does not block a broadcast to all threads', async (t) => {
  const { supervisor, fatal } = await start(t, IMPATIENT);
  const beganMs = systemClock.monotonicMs();
  const outcomes = await supervisor.eachFront(async (control) => control.hang(HUNG_FOR_MS), 200);
  t.strictSame(outcomes, [], 'late responders are omitted');
  t.ok(systemClock.monotonicMs() - beganMs < 0.8 * HUNG_FOR_MS);
  await until(() => fatal.length > 0);
  t.strictSame(fatal, ['The thread front-0 is not responding.']);
});

t.test('a thread that never finishes loading fails the start', async (t) => {
  const fatal: string[] = [];
  const supervisor = new Supervisor<AskingControl>(
    [{ ...spec('actors-0', 'hanging-thread', false), actors: ['echo'] }],
    [],
    {
      clock: systemClock,
      random: systemRandom,
      log: silentLog,
      onFatal: (reason) => fatal.push(reason),
      pingTimeouts: { ...IMPATIENT, loadWithinMs: 200 },
    },
    async () => undefined,
  );
  await rejectsWith(t, supervisor.start(), { message: 'Thread actors-0 did not load in time.' });
  await supervisor.stop();
  t.strictSame(fatal, []);
});

t.test('the supervisor does not retain the responses of threads in memory', async (t) => {
  const { supervisor } = await start(t);
  const megabyte = 'x'.repeat(1_000_000);
  const before = heapBytes();
  let bytes = 0;
  for (let count = 0; count < 50; count += 1) {
    bytes += String(await supervisor.ask('echo', 'read', megabyte)).length;
  }
  const kept = heapBytes() - before;
  t.ok(kept < bytes / 5, `${kept} bytes of ${bytes}`);
});

t.test('a call from the main thread fails when its target thread exits', async (t) => {
  const { supervisor, ask } = await start(t);
  let failure: unknown;
  supervisor.ask('echo', 'never', 0).catch((error: unknown) => {
    failure = error;
  });
  await ask('exit');
  await untilAnswered(ask);
  matches(t, failure, { code: 'actor_restarted', message: /actors-0 exited/ });
});
