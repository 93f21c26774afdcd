import { MessageChannel } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { READ_DEADLINE_MS, WRITE_DEADLINE_MS } from '#runtime/actors/actor.js';
import { ActorChannel } from '#runtime/actors/actor-channel.js';
import type { ActorRef, AskOptions } from '#runtime/actors/ask.js';
import type { AskMessage, FromActorThread, ResponseMessage } from '#runtime/actors/protocol.js';
import { systemClock } from '#runtime/time/clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { callActor, Gate, openToy, type Toy, until } from '../fixtures/replicas/toy-actor.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

keepAlive(t);

function connect(t: Test, toy: Toy): { channel: ActorChannel; messages: AskMessage[] } {
  const { port1, port2 } = new MessageChannel();
  const messages: AskMessage[] = [];
  const channel = new ActorChannel(systemClock, (_, kind) => kind.startsWith('write'));
  port1.on('message', (message: ResponseMessage) => channel.receive(message));
  port2.on('message', (message: AskMessage) => {
    messages.push(message);
    toy.host.receive(message, port2);
  });
  channel.attach(port1);
  t.teardown(async () => {
    channel.detach();
    port2.close();
    await toy.host.close();
  });
  return { channel, messages };
}

t.test('requests of one event-loop iteration share one message per kind', async (t) => {
  const { channel, messages } = connect(t, await openToy());
  const ref = channel.ref('toy');
  const answers = await Promise.all([
    callActor(ref, 'read', 1),
    callActor(ref, 'write', 2),
    callActor(ref, 'read', 3),
    callActor(ref, 'read', 4),
  ]);
  t.strictSame(answers, [1, 2, 3, 4]);
  t.strictSame(
    messages.map(({ kind, payloads }) => [kind, payloads]),
    [
      ['read', [1, 3, 4]],
      ['write', [2]],
    ],
  );
  t.equal(channel.pendingCount, 0);
});

t.test('identical queries in one iteration are sent once and share the response', async (t) => {
  const toy = await openToy({ read: () => toy.events.length });
  const { channel, messages } = connect(t, toy);
  const ref = channel.ref('toy');
  const ask = (): Promise<unknown> => callActor(ref, 'read', {}, { shared: true });
  const early = [ask(), ask()];
  channel.sendNow();
  const late = [ask(), ask(), callActor(ref, 'read', 1)];
  const answers = await Promise.all([...early, ...late]);
  t.strictSame(
    messages.map(({ payloads }) => payloads),
    [[{}], [1], [{}]],
    'a later caller waits for the next request, sent after the first response',
  );
  t.equal(answers[0], answers[1]);
  t.equal(answers[2], answers[3]);
  t.equal(channel.pendingCount, 0);
  const lost = [ask(), ask()];
  channel.sendNow();
  channel.detach();
  matches(t, await Promise.all(lost), [
    { failure: 'actor_restarted' },
    { failure: 'actor_restarted' },
  ]);
});

t.test('a broadcast never overtakes earlier responses', async (t) => {
  let broadcast = (): void => undefined;
  const toy = await openToy({
    read: () => {
      // Runs before the response is sent, like a commit that ends in the same iteration.
      queueMicrotask(() => broadcast());
      return 'before';
    },
  });
  const order: unknown[] = [];
  const port = { postMessage: (message: FromActorThread) => void order.push(message.type) };
  toy.host.subscribe(port);
  broadcast = () => toy.publish('news');
  const payloads = [1];
  const message = { type: 'ask', group: 1, actor: 'toy', kind: 'read', operator: false } as const;
  toy.host.receive({ ...message, deadlineMs: Infinity, payloads }, port);
  await until(() => order.length === 2);
  t.strictSame(order, ['answer', 'publish']);
  await toy.host.close();
});

t.test('queued requests can be flushed before the iteration ends', async (t) => {
  const { channel, messages } = connect(t, await openToy());
  const ref = channel.ref('toy');
  const early = [callActor(ref, 'read', 1), callActor(ref, 'read', 2)];
  channel.sendNow();
  const late = callActor(ref, 'read', 3);
  t.strictSame(await Promise.all([...early, late]), [1, 2, 3]);
  t.strictSame(
    messages.map(({ payloads }) => payloads),
    [[1, 2], [3]],
  );
  t.equal(channel.pendingCount, 0);
});

t.test('responses to one group may arrive separately and out of order', async (t) => {
  const gates = new Map([
    ['slow', new Gate()],
    ['slower', new Gate()],
  ]);
  const toy = await openToy({
    read: (_, payload) => gates.get(payload as string)?.opened.then(() => payload) ?? payload,
  });
  const { channel } = connect(t, toy);
  const ref = channel.ref('toy');
  const order: unknown[] = [];
  const all = ['slower', 'quick', 'slow'].map((payload) =>
    callActor(ref, 'read', payload).then((answer) => order.push(answer)),
  );
  await all[1];
  gates.get('slow')!.open();
  await all[2];
  gates.get('slower')!.open();
  await Promise.all(all);
  t.strictSame(order, ['quick', 'slow', 'slower']);
});

t.test('a closed port fails reads, and leaves sent writes with an unknown outcome', async (t) => {
  const gate = new Gate();
  const toy = await openToy({ refresh: () => gate.opened, write: () => gate.opened as never });
  const { channel } = connect(t, toy);
  const ref = channel.ref('toy');
  const read = callActor(ref, 'read', 1);
  const write = callActor(ref, 'write', 1);
  await until(() => toy.events.includes('write 1'));
  const unsent = callActor(ref, 'write', 2);
  channel.detach();
  matches(t, await read, { failure: 'actor_restarted' });
  matches(t, await write, { failure: 'outcome_unknown' });
  matches(t, await unsent, { failure: 'actor_restarted' }, 'never sent');
  matches(
    t,
    await callActor(ref, 'read', 2),
    { failure: 'actor_restarted' },
    'new calls are rejected',
  );
  t.equal(channel.pendingCount, 0);
  gate.open();
});

t.test('a request to an unresponsive actor thread fails at its deadline', async (t) => {
  const clock = new SimulatedClock();
  const channel = new ActorChannel(clock, (_, kind) => kind.startsWith('write'));
  channel.attach({ postMessage: () => undefined, close: () => undefined });
  t.teardown(() => channel.detach());
  const ref = channel.ref('toy');
  const answers: unknown[] = [];
  for (const kind of ['write', 'read']) {
    void callActor(ref, kind, 1).then((answer) => answers.push(answer));
  }
  await clock.runUntil(() => false, READ_DEADLINE_MS);
  t.strictSame(answers, []);
  await clock.runUntil(() => answers.length === 2, WRITE_DEADLINE_MS);
  matches(t, answers, [{ failure: 'deadline_exceeded' }, { failure: 'outcome_unknown' }]);
});

/** Sends a request, and records whether the response arrived before `ask` returned. */
function sendAndObserve(ref: ActorRef, options?: AskOptions): { early: boolean; answer: unknown } {
  const outcome = { early: false, answer: undefined as unknown };
  let isInsideAsk = true;
  const answered = (answer: unknown): void => {
    outcome.early = isInsideAsk;
    outcome.answer = answer;
  };
  ref.ask('read', 0, { answered }, options);
  isInsideAsk = false;
  return outcome;
}

t.test('a request that cannot be sent fails asynchronously', async (t) => {
  const channel = new ActorChannel(systemClock, () => false);
  t.teardown(() => channel.detach());
  const detached = sendAndObserve(channel.ref('toy'));
  await until(() => detached.answer !== undefined);
  matches(t, detached, { early: false, answer: { failure: 'actor_restarted' } });
  channel.attach({ postMessage: () => undefined, close: () => undefined });
  const ref = channel.ref('toy');
  let lost = 0;
  const fill = (count: number, options: AskOptions): void => {
    const sink = { answered: () => (lost += 1) };
    for (let asks = 0; asks < count; asks += 1) ref.ask('read', 0, sink, options);
  };
  fill(131_072, { operator: false });
  const full = sendAndObserve(ref);
  await until(() => full.answer !== undefined);
  matches(t, full, { early: false, answer: { failure: 'overloaded' } });
  t.equal(lost, 0);
  fill(1_024, { operator: true });
  const operator = sendAndObserve(ref, { operator: true });
  await until(() => operator.answer !== undefined);
  matches(
    t,
    operator,
    { early: false, answer: { failure: 'overloaded' } },
    'the reserve is limited',
  );
  t.equal(channel.pendingCount, 131_072 + 1_024, 'operators had their reserve');
});

t.test('a full queue in the same thread rejects asynchronously', async (t) => {
  const bounds = { readLane: { depthMax: 1, operatorReserve: 0 } };
  const toy = await openToy({}, bounds);
  t.teardown(() => toy.host.close());
  const first = callActor(toy.ref, 'read', 1);
  const rejected = sendAndObserve(toy.ref);
  t.equal(await first, 1);
  await until(() => rejected.answer !== undefined);
  matches(t, rejected, { early: false, answer: { failure: 'overloaded' } });
});
