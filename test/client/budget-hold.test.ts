/** Whether a call may be made, whatever the control plane does meanwhile. */
import { createServer, type Server } from 'node:net';
import t, { type Test } from 'tap';
import { BudgetClient, type BudgetsOptions } from '../../src/client/budget-client.js';
import { seededRandom } from '../../src/runtime/random.js';
import { type Clock, systemClock } from '../../src/runtime/time/clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { type ScriptedBudgets, startScriptedBudgets } from '../fixtures/mocks/budgets.js';
import { steppedClock } from './fixtures/stepped-clock.js';

keepAlive(t);

const ITEMS = [{ budget: 'spend', subject: 'ann', amount: 5 }];

async function open(
  t: Test,
  options: Partial<BudgetsOptions> = {},
  clock: Clock = systemClock,
): Promise<{ server: ScriptedBudgets; budgets: BudgetClient }> {
  const server = await startScriptedBudgets();
  const given = { url: server.url, token: 'secret', holdTimeoutMs: 150, ...options };
  const budgets = new BudgetClient(given, clock, seededRandom(1));
  t.teardown(async () => {
    await budgets.close({ timeoutMs: 0 });
    await server.close();
  });
  return { server, budgets };
}

/** A port where connections are taken and nothing is ever said. */
async function startMute(t: Test, onConnection: () => void): Promise<string> {
  const mute: Server = createServer(onConnection);
  await new Promise<void>((resolve) => mute.listen(0, '127.0.0.1', resolve));
  t.teardown(() => mute.close());
  const address = mute.address();
  return `http://127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
}

t.test('a hold whose answer was lost is asked for again, and made once', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 });
  server.fault = (_, attempt) => (attempt < 3 ? 'lost' : undefined);
  const hold = await budgets.hold(ITEMS, { ttlSeconds: 60 });
  t.match(hold, { allowed: true, isAway: false, expiresAt: /Z$/, items: ITEMS });
  t.same([server.requests.length, [...server.holds.keys()]], [3, [hold.id]]);
  t.equal(server.requests[0]!.body.ttlSeconds, 60);
  const other = { ...ITEMS[0]!, amount: 6 };
  server.fault = (_, attempt) => (attempt < 5 ? 'cut' : undefined);
  const mixedUp = await budgets.hold([other], { id: hold.id });
  t.match(mixedUp, { allowed: false, isAway: false, problem: 'hold_mismatch' });
  t.equal(budgets.counts.waiting, 0, 'the other hold is left alone');
});

t.test('without an answer whenAway decides, in the time that was stated', async (t) => {
  const clock = steppedClock();
  const { server, budgets } = await open(t, { holdTimeoutMs: 1_000 }, clock);
  const hold = async (whenAway?: 'allow' | 'refuse') => {
    const startMs = clock.monotonicMs();
    const { allowed, isAway } = await budgets.hold(ITEMS, whenAway ? { whenAway } : {});
    const tookMs = clock.monotonicMs() - startMs;
    t.ok(tookMs < 1_500, `it gave up after ${tookMs} ms, before the default timeout`);
    return [allowed, isAway];
  };
  for (const fault of [
    'silent',
    'cut',
    { status: 503 },
    { status: 429 },
    { status: 404 },
  ] as const) {
    server.fault = () => fault;
    t.same(await hold(), [false, true], 'it refuses unless told otherwise');
    t.same(await hold('refuse'), [false, true]);
    t.same(await hold('allow'), [true, true]);
  }
  await server.close();
  const { waiting } = budgets.counts;
  t.same(await hold('allow'), [true, true]);
  t.same(await hold(), [false, true]);
  t.equal(budgets.counts.waiting, waiting, 'what was never sent need not be given back');
});

t.test('a hold that was refused for want of an answer is given back', async (t) => {
  // Long enough to send the request; an unsent hold needs no release.
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 }, steppedClock());
  server.fault = () => 'lost';
  const refused = await budgets.hold(ITEMS);
  const allowed = await budgets.hold(ITEMS, { whenAway: 'allow' });
  t.match([refused.allowed, allowed.allowed], [false, true]);
  server.fault = () => undefined;
  budgets.settle(allowed, [{ ...ITEMS[0]!, amount: 3 }]);
  t.equal(await budgets.flush(), 0);
  const sent = [...server.batches.values()].flat();
  const used = { budget: 'spend', subject: 'ann' };
  t.match(sent, [
    { ...used, amount: 0, hold: refused.id },
    { ...used, amount: 3, hold: allowed.id },
  ]);
});

t.test('another address answers in time where the first one is mute', async (t) => {
  const { server, budgets } = await open(t);
  let muteConnections = 0;
  const url = [await startMute(t, () => muteConnections++), server.url];
  const both = new BudgetClient({ url, token: 'x', holdTimeoutMs: 4_000 }, systemClock, {
    ...seededRandom(2),
  });
  const held = await Promise.all([1, 2, 3, 4].map(() => both.hold(ITEMS)));
  t.ok(held.every(({ allowed, isAway }) => allowed && !isAway));
  t.equal(muteConnections, 1);
  t.match(await both.hold(ITEMS), { allowed: true });
  t.equal(muteConnections, 1, 'the address that responded is tried first from then on');
  t.equal(server.requests.length, 5);
  await both.close();
  const cases = [
    { token: () => Promise.reject(new Error('no file')) },
    { token: () => new Promise<string>(() => undefined) },
  ];
  for (const given of cases) {
    const without = new BudgetClient(
      { url: server.url, holdTimeoutMs: 200, ...given },
      systemClock,
      seededRandom(3),
    );
    t.match(await without.hold(ITEMS), { allowed: false, isAway: true });
    await without.close({ timeoutMs: 0 });
  }
  await budgets.close();
  t.throws(
    () => new BudgetClient({ url: '', token: 'x' }, systemClock, seededRandom(1)),
    TypeError,
  );
});

t.test('holds of one turn are one request, and each has its own answer', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 });
  const [item] = ITEMS as [(typeof ITEMS)[0]];
  await budgets.hold(ITEMS, { id: 'taken' });
  const many = Array.from({ length: 149 }, (_, index) => budgets.hold(ITEMS, { id: `h${index}` }));
  const mixedUp = budgets.hold([{ ...item, amount: 6 }], { id: 'taken' });
  t.match(await mixedUp, { allowed: false, isAway: false, problem: 'hold_mismatch' });
  t.ok((await Promise.all(many)).every(({ allowed, expiresAt }) => allowed && expiresAt));
  const sent = server.requests.slice(1).map(({ body }) => body.holds.length);
  t.same([sent, server.holds.size], [[100, 50], 150]);
});

t.test('a hold that cannot be written as JSON concerns no other of its turn', async (t) => {
  const { budgets } = await open(t, { holdTimeoutMs: 5_000 });
  const [item] = ITEMS as [(typeof ITEMS)[0]];
  const wrong = budgets.hold([{ ...item, amount: 5n as never }]);
  const right = budgets.hold(ITEMS);
  await t.rejects(wrong, TypeError);
  t.match(await right, { allowed: true, isAway: false });
});

t.test('a server that knows no batches, or refuses one, is asked one by one', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 });
  const three = () => Promise.all([1, 2, 3].map(() => budgets.hold(ITEMS)));
  const paths = () => server.requests.splice(0).map(({ path }) => path.split('/').at(-1));
  for (const status of [422, 404]) {
    const refused = { status, body: { code: 'refused' } };
    server.fault = (path) => (path.endsWith('/hold-batches') ? refused : undefined);
    t.ok((await three()).every(({ allowed }) => allowed));
    t.same(paths(), ['hold-batches', 'holds', 'holds', 'holds']);
  }
  t.ok((await three()).every(({ allowed }) => allowed));
  t.same(paths(), ['holds', 'holds', 'holds'], 'an older server is left alone with batches');
});

t.test('a gateway that is refused asks no more for each hold of the turn', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 });
  server.fault = () => ({ status: 429, body: { code: 'too_many_failures' } });
  const holds = await Promise.all([1, 2, 3].map(() => budgets.hold(ITEMS)));
  const refused = { allowed: false, isAway: false, problem: 'too_many_failures' };
  t.match(holds, [refused, refused, refused]);
  t.equal(server.requests.length, 1);
});

t.test('a 200 that says neither yes nor no leaves holds in doubt', async (t) => {
  for (const body of [{}, { holds: [null, null] }]) {
    const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 }, steppedClock());
    server.fault = () => ({ status: 200, body });
    const holds = await Promise.all([budgets.hold(ITEMS), budgets.hold(ITEMS)]);
    t.ok(holds.every(({ allowed, isAway }) => isAway && !allowed));
    t.equal(budgets.counts.waiting, 2, 'they are given back');
  }
});

t.test('a time too long for a timer is long, and NaN is the usual one', async (t) => {
  for (const timeoutMs of [Infinity, 2 ** 31, Number.NaN]) {
    const { server, budgets } = await open(t, { holdTimeoutMs: timeoutMs });
    server.fault = (_, attempt) => (attempt === 1 ? 'cut' : undefined);
    budgets.report(ITEMS);
    if (!t.equal(await budgets.flush({ timeoutMs }), 0)) continue;
    t.match(await budgets.hold(ITEMS), { allowed: true });
  }
});

t.test('a release gives back its own hold, and no other', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 });
  const item = { ...ITEMS[0]! };
  const hold = await budgets.hold([item], { id: 'one' });
  budgets.release(await budgets.hold([{ ...item, amount: 6 }], { id: 'one' }));
  t.equal(budgets.counts.waiting, 0, 'not the one that had the id first');
  item.subject = 'bob';
  budgets.release(hold);
  await budgets.flush();
  t.equal([...server.batches.values()].flat().at(-1)?.subject, 'ann', 'as it was asked for');
});

t.test('an id that was given back for want of an answer allows nothing', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 }, steppedClock());
  server.fault = () => 'lost';
  t.match(await budgets.hold(ITEMS, { id: 'one' }), { allowed: false, isAway: true });
  server.fault = () => undefined;
  t.match(await budgets.hold(ITEMS, { id: 'one' }), { allowed: false, problem: 'hold_mismatch' });
});

t.test('close gives back a hold that is on its way, and none is made after it', async (t) => {
  const { server, budgets } = await open(t, { holdTimeoutMs: 5_000 }, steppedClock());
  server.fault = (path) => (path.endsWith('/holds') ? 'lost' : undefined);
  const [{ id }] = await Promise.all([budgets.hold(ITEMS), budgets.close()]);
  t.match([...server.batches.values()].flat(), [{ hold: id, amount: 0 }]);
  server.fault = () => undefined;
  const after = await budgets.hold(ITEMS);
  t.same([after.allowed, after.isAway, server.holds.has(after.id)], [false, true, false]);
});

t.test('a token that cannot be sent is read again', async (t) => {
  let token = 'tok€n';
  const { budgets } = await open(t, { token: () => token, holdTimeoutMs: 5_000 }, steppedClock());
  t.match(await budgets.hold(ITEMS), { allowed: false, isAway: true });
  token = 'secret';
  t.match(await budgets.hold(ITEMS), { allowed: true });
});
