/**
 * The HTTP threads' cache of device authentications: when an entry is revalidated, and that a stale
 * one is never used.
 */
import t, { type Test } from 'tap';
import { devices, packAllowed } from '#actors/devices/contract.js';
import {
  CredentialCache,
  type PendingAuthentication,
} from '#http/forward-auth/credential-cache.js';
import type { ForgetCredentials } from '#identity/auth-cache.js';
import { digestOf } from '#identity/secrets.js';
import type { ActorRef, ResponseSink } from '#runtime/actors/ask.js';
import { clientOf } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { Position, SharedRevision } from '#storage/store.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import {
  type DeviceReplica,
  deviceAndUser,
  enrol,
  manualClock,
  openReplica,
} from '../../fixtures/replicas/device-replica.js';
import { ModelDatabase } from '../../simulation/model/model-database.js';
import { ModelStore } from '../../simulation/model/model-store.js';

keepAlive(t);

/** A store whose revision changes with every commit, like the file backend's. */
class RevisedStore extends ModelStore {
  readonly word = new Int32Array(new SharedArrayBuffer(4));
  revisionOf(_position: Position): SharedRevision {
    return { word: this.word, value: Atomics.load(this.word, 0) };
  }
  override async commit(
    ...unit: Parameters<ModelStore['commit']>
  ): ReturnType<ModelStore['commit']> {
    const committed = await super.commit(...unit);
    Atomics.add(this.word, 0, 1);
    return committed;
  }
}

interface ForwardAuth {
  readonly replica: DeviceReplica;
  readonly remembered: CredentialCache<string>;
  /** The kinds of actor calls since this was last called. */
  asked(): string[];
  /** Returns the authenticated device and user, or the error code. */
  pass(credential: string): Promise<string>;
}

async function openForwardAuth(t: Test, Store = ModelStore): Promise<ForwardAuth> {
  const clock = manualClock();
  const random = seededRandom(1);
  const store = new Store(new ModelDatabase(clock, random));
  const replica = await openReplica(store, clock, random);
  t.teardown(() => replica.host.close());
  const kinds: string[] = [];
  const local = replica.host.localRef(devices.name);
  const ref: ActorRef = {
    ask: (kind, ...rest) => {
      kinds.push(kind);
      local.ask(kind, ...rest);
    },
  };
  const remembered = new CredentialCache(clientOf(devices, ref), deviceAndUser, clock);
  replica.host.subscribe({
    postMessage: (message) => {
      if (message.type === 'publish') remembered.evict(message.message as ForgetCredentials);
    },
  });
  const pass = (credential: string): Promise<string> => authenticateWith(remembered, credential);
  return { replica, remembered, asked: () => kinds.splice(0), pass };
}

function authenticateWith(cache: CredentialCache<string>, credential: string): Promise<string> {
  return new Promise((resolve) => {
    const pending: PendingAuthentication = {
      digest: digestOf(credential),
      startedMs: systemClock.monotonicMs(),
      isCached: cache.has(digestOf(credential)),
      answered: (answer, freshSinceMs) => {
        if (isFailure(answer)) return resolve(answer.failure);
        const nowMs = systemClock.monotonicMs();
        const allowed = cache.allowedBy(pending, answer, freshSinceMs, nowMs);
        if (allowed !== undefined) resolve(allowed);
      },
    };
    cache.ask(pending);
  });
}

t.test('a cached device is only revalidated, until a change invalidates it', async (t) => {
  const forwardAuth = await openForwardAuth(t);
  const { devices } = forwardAuth.replica;
  const changes: [name: string, errorCode: string, (id: string) => Promise<unknown>][] = [
    [
      'a revocation',
      'device_revoked',
      (id) => devices.revoke({ id, reason: 'r', by: adminParty('root') }),
    ],
    [
      'a rotation without overlap',
      'device_unknown',
      (id) =>
        devices.rotate({
          id,
          overlapSeconds: 0,
          caller: { kind: 'admin', by: adminParty('root') },
        }),
    ],
  ];
  for (const [name, errorCode, change] of changes) {
    const device = await enrol(forwardAuth.replica);
    const passed = `${device.id}ann`;
    t.equal(await forwardAuth.pass(device.credential), passed);
    await forwardAuth.pass(device.credential);
    forwardAuth.asked();
    t.equal(await forwardAuth.pass(device.credential), passed);
    t.strictSame(forwardAuth.asked(), ['stillAllowed'], 'it is not looked up again');
    await change(device.id);
    t.equal(await forwardAuth.pass(device.credential), errorCode, name);
    t.strictSame(forwardAuth.asked(), ['authenticate']);
  }
});

t.test('an expiring credential is never cached', async (t) => {
  const forwardAuth = await openForwardAuth(t);
  const { id, credential } = await enrol(forwardAuth.replica);
  const caller = { kind: 'admin', by: adminParty('root') } as const;
  await forwardAuth.replica.devices.rotate({ id, overlapSeconds: 60, caller });
  for (let at = 0; at < 3; at += 1) t.equal(await forwardAuth.pass(credential), `${id}ann`);
  t.strictSame(forwardAuth.asked(), ['authenticate', 'authenticate', 'authenticate']);
});

t.test('no actor is called while the shared revision is unchanged', async (t) => {
  const forwardAuth = await openForwardAuth(t, RevisedStore);
  const { id, credential } = await enrol(forwardAuth.replica);
  const digest = digestOf(credential);
  t.equal(forwardAuth.remembered.now(digest), undefined, 'the cache is empty');
  // The first authentication is a write, the second is cached, and the third is revalidated.
  for (let at = 0; at < 4; at += 1) await forwardAuth.pass(credential);
  t.equal(forwardAuth.remembered.now(digest), `${id}ann`);
  const other = await enrol(forwardAuth.replica);
  t.equal(forwardAuth.remembered.now(digest), undefined, 'any write forces revalidation');
  t.equal(await forwardAuth.pass(credential), `${id}ann`);
  t.equal(forwardAuth.remembered.now(digest), `${id}ann`, 'cached again');
  t.equal(forwardAuth.remembered.now(digestOf(other.credential)), undefined);
  await forwardAuth.replica.devices.revoke({ id, reason: 'lost', by: adminParty('root') });
  t.equal(forwardAuth.remembered.now(digest), undefined);
  t.equal(await forwardAuth.pass(credential), 'device_revoked');
});

t.test('during a read lease, the actor is called only to renew it', (t) => {
  const calls: { kind: string; sink: ResponseSink }[] = [];
  const ref: ActorRef = {
    ask: (kind, _, sink) => calls.push({ kind, sink }),
  };
  let nowMs = 5_000;
  const clock = { ...systemClock, monotonicMs: () => nowMs };
  const cache = new CredentialCache(clientOf(devices, ref), deviceAndUser, clock);
  const answered = (isCached: boolean, answer: unknown): unknown => {
    const pending = { digest: 'd', startedMs: nowMs, isCached, answered: () => undefined };
    return cache.allowedBy(pending, answer, nowMs, nowMs);
  };
  const confirmation = { incarnation: 'v', leaseMs: 20 };
  const device = 'dev_'.padEnd(40, '1');
  answered(true, confirmation);
  answered(false, packAllowed(device, 'ann', 'lasting'));
  calls.length = 0;
  t.equal(answered(true, confirmation), `${device}ann`);
  nowMs += 9;
  t.equal(cache.now('d'), `${device}ann`);
  t.equal(cache.now('unknown'), undefined);
  t.strictSame(calls, []);
  nowMs += 2;
  for (let time = 0; time < 3; time += 1) t.equal(cache.now('d'), `${device}ann`);
  t.strictSame(
    calls.map(({ kind }) => kind),
    ['stillAllowed'],
    'renewed once, at half of the lease',
  );
  const since = nowMs;
  nowMs += 9;
  t.equal(cache.now('d'), undefined, 'a miss after the lease expires');
  calls[0]?.sink.answered(confirmation, since);
  t.equal(cache.now('d'), `${device}ann`, 'the lease starts at the request');
  nowMs = since + 20;
  t.equal(cache.now('d'), undefined);
  answered(true, confirmation);
  nowMs += 11;
  cache.now('d');
  calls.splice(0).at(-1)?.sink.answered(confirmation, nowMs);
  for (const [laterMs, renewals] of [
    [17, 0],
    [1, 1],
  ] as const) {
    nowMs += laterMs;
    cache.now('d');
    t.equal(calls.length, renewals, 'after a quick renewal, the next is shortly before the end');
  }
  answered(true, { ...confirmation, leaseMs: 0 });
  t.equal(cache.now('d'), undefined, 'storage grants no lease');
  t.end();
});

t.test('a request shares a renewal only if the new lease covers its arrival', (t) => {
  const arrivingAfter = (arrivalMs: number, leaseMs = 20) => {
    const sinks: ResponseSink[] = [];
    let nowMs = 5_000;
    const clock = { ...systemClock, monotonicMs: () => nowMs };
    const ref: ActorRef = { ask: (_kind, _payload, sink) => sinks.push(sink) };
    const cache = new CredentialCache(clientOf(devices, ref), deviceAndUser, clock);
    const confirmation = { incarnation: 'v', leaseMs: 20 };
    let answers = 0;
    const pending = { digest: 'd', startedMs: nowMs, isCached: true, answered: () => answers++ };
    // The first confirmation only makes the actor's incarnation known.
    cache.allowedBy({ ...pending }, confirmation, nowMs, nowMs);
    cache.allowedBy({ ...pending }, confirmation, nowMs, nowMs);
    sinks.length = 0;
    nowMs += 15;
    const sinceMs = nowMs;
    cache.now('d');
    nowMs += arrivalMs;
    cache.ask(pending);
    const callsAtArrival = sinks.length;
    nowMs += 100;
    sinks[0]?.answered({ ...confirmation, leaseMs }, sinceMs);
    return { answers, callsAtArrival, calls: sinks.length };
  };
  t.strictSame(arrivingAfter(19), { answers: 1, callsAtArrival: 1, calls: 1 });
  t.strictSame(
    arrivingAfter(20),
    { answers: 0, callsAtArrival: 2, calls: 2 },
    'a later request asks at once, so a stalled renewal does not delay its deadline',
  );
  t.strictSame(arrivingAfter(19, 0), { answers: 0, callsAtArrival: 1, calls: 2 }, 'no new lease');
  t.end();
});

t.test('an old entry is looked up again, so that the actor sees the device', async (t) => {
  const forwardAuth = await openForwardAuth(t);
  const { credential } = await enrol(forwardAuth.replica);
  for (let at = 0; at < 3; at += 1) await forwardAuth.pass(credential);
  forwardAuth.remembered.rotate();
  forwardAuth.asked();
  await forwardAuth.pass(credential);
  t.strictSame(forwardAuth.asked(), ['stillAllowed'], 'cached at half of the TTL');
  forwardAuth.remembered.rotate();
  await forwardAuth.pass(credential);
  t.strictSame(forwardAuth.asked(), ['authenticate'], 'expired after the TTL');
});

t.test('a restarted actor’s confirmation does not validate earlier entries', async (t) => {
  const forwardAuth = await openForwardAuth(t);
  const { id, credential } = await enrol(forwardAuth.replica);
  for (let at = 0; at < 3; at += 1) await forwardAuth.pass(credential);
  const pending = {
    digest: digestOf(credential),
    startedMs: 0,
    isCached: true,
    answered: () => undefined,
  };
  forwardAuth.asked();
  const nowMs = 1;
  const revalidate = (incarnation: string): unknown =>
    forwardAuth.remembered.allowedBy({ ...pending }, { incarnation }, nowMs, nowMs);
  t.equal(revalidate('another'), undefined);
  t.strictSame(forwardAuth.asked(), ['authenticate'], 'it is looked up');
  t.equal(await forwardAuth.pass(credential), `${id}ann`);
});

t.test('the cache is bounded in entries and in characters', (t) => {
  const ref: ActorRef = { ask: () => undefined };
  for (const [length, most] of [
    [50, 32_768],
    [1_000_000, 8],
  ] as const) {
    const cache = new CredentialCache(clientOf(devices, ref), () => '', systemClock);
    const packed = packAllowed('', 'x'.repeat(length - 1), 'lasting');
    const store = (digest: string): unknown => {
      const pending = { digest, startedMs: 1, isCached: false, answered: () => undefined };
      return cache.allowedBy(pending, packed, 1, 1);
    };
    for (let at = 0; at <= most; at += 1) store(`${at}`);
    t.ok(cache.has(`${most - 1}`));
    t.notOk(cache.has(`${most}`), `${length} characters each`);
    cache.rotate();
    store('after');
    t.ok(cache.has('after'), 'capacity was freed');
  }
  t.end();
});

t.test('a request that waited long for revalidation fails instead of waiting again', async (t) => {
  const forwardAuth = await openForwardAuth(t);
  const pending = {
    digest: digestOf('unknown'),
    startedMs: 1,
    isCached: true,
    answered: () => undefined,
  };
  const nowMs = 2_000;
  const revalidated = forwardAuth.remembered.allowedBy(pending, { incarnation: 'v' }, nowMs, nowMs);
  t.equal(revalidated, 'stale');
  t.strictSame(forwardAuth.asked(), []);
});
