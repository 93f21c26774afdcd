import t from 'tap';
import {
  ACTOR_BOUNDS,
  BURST_DEPTH,
  DEADLINE_EXCEEDED,
  Escalate,
  MustReopen,
  WRITE_DEADLINE_MS,
} from '#runtime/actors/actor.js';
import { Lane, type Message } from '#runtime/actors/lane.js';
import { CodedError, isFailure } from '#runtime/failure.js';
import { delay } from '#runtime/time/clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { callActor, Gate, openToy, until } from '../fixtures/replicas/toy-actor.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

keepAlive(t);

t.test('reads that arrive during a catch-up share the next one', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  const gates = [new Gate(), new Gate()];
  let refreshes = 0;
  toy.handlers = { refresh: () => gates[refreshes++]!.opened };
  const first = callActor(toy.ref, 'read', 'a');
  await until(() => refreshes === 1);
  const later = Promise.all(['b', 'c', 'd'].map((payload) => callActor(toy.ref, 'read', payload)));
  gates[0]!.open();
  t.equal(await first, 'a');
  await until(() => refreshes === 2);
  gates[1]!.open();
  t.strictSame(await later, ['b', 'c', 'd']);
  t.equal(refreshes, 2, 'one catch-up for the three of them');
});

t.test('writes that arrive during a commit share the next one; reads do not wait', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  const gate = new Gate();
  toy.handlers = {
    write: async (batch) => {
      await gate.opened;
      return batch.map((ask) => ask.payload);
    },
  };
  const first = callActor(toy.ref, 'write', 1);
  await until(() => toy.events.includes('write 1'));
  const rest = Promise.all([2, 3, 4].map((payload) => callActor(toy.ref, 'write', payload)));
  t.equal(await callActor(toy.ref, 'read', 'r'), 'r', 'served during the commit');
  gate.open();
  t.equal(await first, 1);
  t.strictSame(await rest, [2, 3, 4]);
  t.strictSame(
    toy.events.filter((event) => event.startsWith('write')),
    ['write 1', 'write 3'],
  );
});

t.test('a batch is limited by total weight, and an overweight write runs alone', (t) => {
  const weigh = ({ payload }: { readonly payload: unknown }): number => Number(payload);
  const lane = new Lane({ depthMax: 10, operatorReserve: 0, weigh });
  const message = { kind: 'write', deadlineMs: 1, arrivedMs: 0, operator: false, index: 0 };
  const to = { reply: () => undefined };
  for (const payload of [2, 2, 1, 9, 1, 1]) lane.offer({ ...message, payload, to });
  const taken = Array.from({ length: 4 }, () => lane.take(5).map(({ payload }) => payload));
  t.strictSame(taken, [[2, 2, 1], [9], [1, 1], []]);
  t.end();
});

t.test('a full queue rejects immediately, except for the operator reserve', async (t) => {
  const bounds = { writeLane: { depthMax: 2, operatorReserve: 1 } };
  const toy = await openToy({}, bounds);
  t.teardown(() => toy.host.close());
  const gate = new Gate();
  toy.handlers = {
    write: async (batch) => {
      await gate.opened;
      return batch.map((ask) => ask.payload);
    },
  };
  const running = callActor(toy.ref, 'write', 0);
  await until(() => toy.events.includes('write 1'));
  const waiting = [callActor(toy.ref, 'write', 1), callActor(toy.ref, 'write', 2)];
  matches(t, await callActor(toy.ref, 'write', 3), { failure: 'overloaded', retryAfterSeconds: 1 });
  const operator = callActor(toy.ref, 'write', 'kill', { operator: true });
  matches(t, await callActor(toy.ref, 'write', 'kill too', { operator: true }), {
    failure: 'overloaded',
  });
  gate.open();
  t.strictSame(await Promise.all([running, ...waiting, operator]), [0, 1, 2, 'kill']);
});

t.test('a slow batch does not make the write queue reject a burst', async (t) => {
  const lane = new Lane(ACTOR_BOUNDS.writeLane);
  lane.recordBatch(100, 1_000);
  const message = { operator: false } as Message;
  while (lane.offer(message));
  t.equal(lane.depth, BURST_DEPTH);
  t.ok(lane.offer({ ...message, operator: true }), 'a kill keeps its reserve');
});

t.test('a request that would wait too long at the current pace is rejected early', async (t) => {
  const clock = new SimulatedClock();
  const bounds = { writeLane: { depthMax: 1_000, operatorReserve: 1, waitMaxMs: 1_000 } };
  const toy = await openToy({}, bounds, clock);
  t.teardown(() => toy.host.close());
  let commits = 0;
  toy.handlers = {
    write: async (batch) => {
      commits += 1;
      await delay(clock, 10 * batch.length);
      return batch.map((ask) => ask.payload);
    },
  };
  const answers: unknown[] = [];
  const ask = (count: number, options = {}): void => {
    for (let index = 0; index < count; index += 1) {
      void callActor(toy.ref, 'write', 'done', options).then((answer) => answers.push(answer));
    }
  };
  ask(200);
  await clock.runUntil(() => answers.length === 200, 5_000);
  t.notOk(answers.some(isFailure), 'a burst is served before any estimate');
  const before = commits;
  ask(1);
  await clock.runUntil(() => commits > before, 100);
  ask(110);
  ask(1, { operator: true });
  await clock.runUntil(() => answers.length >= 209, 1);
  t.equal(answers.filter(isFailure).length, 9, '10 ms each, 1 s at most');
  await clock.runUntil(() => answers.length === 312, 5_000);
  t.equal(answers.filter(isFailure).length, 9, 'the operator is not shed');
  ask(1);
  await clock.runUntil(() => answers.length === 313, 5_000);
  ask(500);
  await clock.runUntil(() => answers.length === 813, 20_000);
  t.equal(answers.filter(isFailure).length, 9, 'a lone call does not skew the estimate');
});

t.test('a request that expires in the queue fails and never runs', async (t) => {
  const clock = new SimulatedClock();
  const toy = await openToy({}, {}, clock);
  t.teardown(() => toy.host.close());
  const gate = new Gate();
  const ran: unknown[] = [];
  toy.handlers = {
    write: async (batch) => {
      ran.push(...batch.map((ask) => ask.payload));
      await gate.opened;
      return batch.map((ask) => ask.payload);
    },
  };
  const answers: unknown[] = [];
  const ask = (payload: number): void => {
    void callActor(toy.ref, 'write', payload).then((answer) => answers.push(answer));
  };
  ask(1);
  await clock.runUntil(() => ran.length === 1, 1);
  ask(2);
  await clock.runUntil(() => answers.length === 1, 2 * WRITE_DEADLINE_MS);
  matches(t, answers, [{ failure: 'deadline_exceeded' }]);
  gate.open();
  ask(3);
  await clock.runUntil(() => answers.length === 3, 1);
  t.strictSame(answers.slice(1), [1, 3]);
  t.strictSame(ran, [1, 3]);
});

t.test('a write that misses its deadline under the lock counts as expired', async (t) => {
  const toy = await openToy({ write: async () => [DEADLINE_EXCEEDED, 'done'] });
  t.teardown(() => toy.host.close());
  await Promise.all([1, 2].map((payload) => callActor(toy.ref, 'write', payload)));
  matches(t, toy.host.snapshots(), [{ expired: 1 }]);
});

t.test('a failed catch-up fails only its own batch', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  toy.handlers = { refresh: () => Promise.reject(new CodedError('store_unavailable', 'gone')) };
  matches(t, await callActor(toy.ref, 'read', 1), { failure: 'store_unavailable' });
  toy.handlers = {};
  t.equal(await callActor(toy.ref, 'read', 2), 2);
  t.strictSame(toy.events.filter((event) => event === 'open').length, 1, 'no restart');
});

t.test('a bug in a handler fails pending requests and restarts the actor', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  toy.handlers = {
    read: (_, payload) => {
      if (payload === 'bug') throw new TypeError('a bug');
      return payload;
    },
  };
  const answers = await Promise.all(['a', 'bug', 'b'].map((p) => callActor(toy.ref, 'read', p)));
  t.equal(answers[0], 'a', 'responded before the bug');
  matches(t, answers[1], { failure: 'actor_restarted' });
  matches(t, answers[2], { failure: 'actor_restarted' });
  await until(() => toy.events.filter((event) => event === 'open').length === 2);
  await until(() => toy.host.snapshots()[0]!.state === 'running');
  t.equal(await callActor(toy.ref, 'read', 'c'), 'c');
  t.equal(toy.host.snapshots()[0]!.restarts, 1);
});

t.test('a bug while a commit runs leaves its outcome unknown', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  toy.handlers = { write: () => Promise.reject(new TypeError('a bug')) };
  matches(t, await callActor(toy.ref, 'write', 1), { failure: 'outcome_unknown' });
});

t.test('too many crashes in the window are reported once, and the actor stays down', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  toy.handlers = {
    read: () => {
      throw new TypeError('a bug');
    },
  };
  for (let crash = 0; crash < 6; crash += 1) {
    await until(() => toy.host.snapshots()[0]!.state === 'running');
    matches(t, await callActor(toy.ref, 'read', crash), { failure: 'actor_restarted' });
  }
  t.strictSame(toy.exhausted, ['toy']);
  t.equal(toy.host.snapshots()[0]!.state, 'stopped');
});

t.test('requests get store_unavailable while a view is being reopened', async (t) => {
  const toy = await openToy();
  t.teardown(() => toy.host.close());
  const gate = new Gate();
  toy.handlers = {
    refresh: () => Promise.reject(new MustReopen('another history', undefined)),
    open: () => gate.opened,
  };
  matches(t, await callActor(toy.ref, 'read', 1), { failure: 'store_unavailable' });
  matches(t, await callActor(toy.ref, 'write', 1), { failure: 'store_unavailable' });
  toy.handlers = {};
  gate.open();
  await until(() => toy.host.snapshots()[0]!.state === 'running');
  t.equal(await callActor(toy.ref, 'read', 2), 2);
  t.equal(toy.host.snapshots()[0]!.restarts, 0, 'not a crash');
});

t.test('background work that fails after a replay does not cause another', async (t) => {
  const changed = new MustReopen('another history', undefined);
  const slow = new Gate();
  let polls = 0;
  const background = async () => (polls++ === 0 ? slow.opened : undefined);
  const refresh = () => Promise.reject(changed);
  const toy = await openToy({ background, refresh }, { backgroundPeriodMs: 5 });
  t.teardown(() => toy.host.close());
  await until(() => polls === 1);
  matches(t, await callActor(toy.ref, 'read', 1), { failure: 'store_unavailable' });
  await until(() => toy.host.snapshots()[0]!.state === 'running');
  slow.fail(changed);
  await until(() => polls > 1);
  t.strictSame(toy.events, ['open', 'refresh', 'close', 'open']);
});

t.test('a bug in background work restarts the actor', async (t) => {
  let polls = 0;
  const background = async () => {
    if (polls++ === 0) throw new Error('a bug');
  };
  const toy = await openToy({ background }, { backgroundPeriodMs: 5 });
  t.teardown(() => toy.host.close());
  await until(() => polls > 1);
  t.strictSame(toy.events, ['open', 'close', 'open']);
  t.equal(toy.host.snapshots()[0]!.restarts, 1);
});

t.test('a read that needs a write continues in the write queue', async (t) => {
  const toy = await openToy({ read: (_, payload) => new Escalate('write it', payload) });
  t.teardown(() => toy.host.close());
  t.equal(await callActor(toy.ref, 'read', 'x'), 'x');
  t.ok(toy.events.includes('write 1'));
});

t.test('drained waits for running work; close is idempotent and fails later calls', async (t) => {
  const toy = await openToy();
  const gate = new Gate();
  toy.handlers = { refresh: () => gate.opened };
  const reading = callActor(toy.ref, 'read', 1);
  await until(() => toy.events.includes('refresh'));
  let drained = false;
  const waiting = toy.host.drained().then(() => (drained = true));
  await new Promise((resolve) => setImmediate(resolve));
  t.notOk(drained);
  gate.open();
  t.equal(await reading, 1);
  await waiting;
  await Promise.all([toy.host.close(), toy.host.close()]);
  matches(t, await callActor(toy.ref, 'read', 2), { failure: 'actor_restarted' });
  t.equal(toy.events.filter((event) => event === 'close').length, 1);
});
