/** Leaders are paused during side effects: which effects may be duplicated, and which must not. */
import t from 'tap';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import { seededRandom } from '#runtime/random.js';
import { StoreError } from '#storage/store-error.js';
import { type Effect, EffectRegistry } from '#storage/writes/effect.js';
import { INTENT_KIND, type IntentRecord, performFenced } from '#storage/writes/intents.js';
import { rejectsWith } from '../../fixtures/match.js';
import { Dice } from '../../simulation/dice.js';
import { ModelDatabase } from '../../simulation/model/model-database.js';
import { ModelLeases } from '../../simulation/model/model-leases.js';
import { ModelStore } from '../../simulation/model/model-store.js';
import { SimulatedClock } from '../../simulation/simulated-clock.js';
import { ActingProcess, type ActingWorld } from './fixtures/acting-process.js';

const SEED = Number(process.env['SEED'] ?? 1);
const ROUNDS = Number(process.env['ROUNDS'] ?? 200);
const PROCESSES = 3;
const ROUND_MS = 15_000;

interface Played {
  readonly world: ActingWorld;
  readonly intents: ReadonlyMap<string, IntentRecord>;
}

async function play(seed: number): Promise<Played> {
  const dice = new Dice(seed);
  const clock = new SimulatedClock();
  const database = new ModelDatabase(clock, seededRandom(seed));
  const canLookUp = dice.chance(0.5);
  const world: ActingWorld = { clock, database, seen: [], begun: new Map(), canLookUp };
  const processes = Array.from(
    { length: PROCESSES },
    (_, index) => new ActingProcess(`p${index}`, world, seed * 10 + index),
  );
  const stopOne = (): void => {
    const one = dice.pick(processes);
    one.stop();
    clock.schedule(() => one.goOn(), dice.between(0, 3_000));
    clock.schedule(stopOne, dice.pauseMs(700));
  };
  clock.schedule(stopOne, dice.pauseMs(700));
  await clock.runUntil(() => clock.monotonicMs() >= ROUND_MS, ROUND_MS + 1);
  const intents = new Map<string, IntentRecord>();
  const store = new ModelStore(database);
  for (const { id, body } of await store.listDocuments(INTENT_KIND, '', 10_000)) {
    intents.set(id, JSON.parse(body) as IntentRecord);
  }
  return { world, intents };
}

/** One line per violation. */
function violations({ world, intents }: Played): string[] {
  const faults: string[] = [];
  const arrived = new Map<string, number>();
  for (const { key, process, token, sentMs, atMs } of world.seen) {
    for (const [newer, begunMs] of world.begun) {
      if (newer > token && sentMs >= begunMs) {
        faults.push(`${process} began ${key} under ${token} when ${newer} had begun`);
      }
    }
    const firstMs = arrived.get(key);
    if (firstMs === undefined) arrived.set(key, atMs);
    else if (world.canLookUp && sentMs > firstMs) {
      faults.push(`${process} did ${key} again, which could be looked up`);
    }
  }
  let before = 0;
  for (let number = 0; number < intents.size; number += 1) {
    const record = intents.get(`effect-${number}`);
    if (record === undefined) {
      faults.push(`effect-${number} was left out`);
      continue;
    }
    if (record.status === 'done' && !arrived.has(`effect-${number}`)) {
      faults.push(`effect-${number} is said to be done and is not`);
    }
    if (record.token < before) faults.push(`effect-${number} was written under an old token`);
    before = record.token;
  }
  return faults;
}

t.test('leaders paused during effects keep the guarantees, in seeded rounds', async (t) => {
  let effects = 0;
  let repeats = 0;
  let terms = 0;
  for (let round = 0; round < ROUNDS; round += 1) {
    const played = await play(SEED + round);
    const faults = violations(played);
    if (faults.length > 0) t.fail(`seed ${SEED + round}: ${faults.slice(0, 3).join('; ')}`);
    effects += new Set(played.world.seen.map(({ key }) => key)).size;
    repeats += played.world.seen.length;
    terms += played.world.begun.size;
  }
  repeats -= effects;
  t.comment(`seeds ${SEED} to ${SEED + ROUNDS - 1}: ${effects} effects, ${repeats} repeats`);
  t.ok(effects > ROUNDS * 20, `${effects} effects`);
  t.ok(repeats > 0, `${repeats} were repeated after faults`);
  t.ok(terms > ROUNDS * 2, `${terms} terms`);
});

/** A store and one term, which the test can end. */
async function oneTerm(): Promise<{
  store: ModelStore;
  leases: ModelLeases;
  term: ActiveTerm & { isOver: boolean };
  clock: SimulatedClock;
}> {
  const clock = new SimulatedClock();
  const database = new ModelDatabase(clock, seededRandom(1));
  const leases = new ModelLeases(database);
  const [claimed] = await leases.claim([{ lease: 'l', holder: 'a' }], 10_000);
  const fence = { lease: 'l', holder: 'a', token: claimed?.token ?? 0 };
  const term = {
    fence,
    signal: new AbortController().signal,
    isOver: false,
    isTrusted: () => !term.isOver,
  };
  return { store: new ModelStore(database), leases, term, clock };
}

function noted(done: string[], lookUp: Effect['lookUp'] = async () => 'unknown'): EffectRegistry {
  const perform: Effect['perform'] = async (key) => {
    done.push(key);
  };
  return new EffectRegistry([{ kind: 'noted', lookUp, perform }]);
}

const INTENT = { key: 'k', kind: 'noted', payload: 'p' };

t.test('a fenced intent starts no effect', async (t) => {
  const { store, leases, term } = await oneTerm();
  await leases.release([term.fence]);
  const done: string[] = [];
  await rejectsWith(t, performFenced({ store, effects: noted(done) }, term, INTENT), {
    code: 'fenced',
  });
  t.strictSame(done, []);
});

t.test('no effect starts if the term ends between the intent and the effect', async (t) => {
  const { store, term } = await oneTerm();
  term.isOver = true;
  const done: string[] = [];
  const acting = performFenced({ store, effects: noted(done) }, term, INTENT);
  await rejectsWith(t, acting, { code: 'term_over' });
  t.strictSame(done, []);
});

t.test('a completed effect is not repeated, but one with an unknown outcome is', async (t) => {
  const { store, term } = await oneTerm();
  const done: string[] = [];
  t.equal(await performFenced({ store, effects: noted(done) }, term, INTENT), 'performed');
  t.equal(await performFenced({ store, effects: noted(done) }, term, INTENT), 'known');
  t.strictSame(done, ['k']);
  const failing = new EffectRegistry([
    {
      kind: 'noted',
      lookUp: async () => 'unknown',
      perform: () => Promise.reject(new Error('cut off')),
    },
  ]);
  const other = { ...INTENT, key: 'other' };
  await rejectsWith(t, performFenced({ store, effects: failing }, term, other), {
    message: 'cut off',
  });
  const found = noted(done, async () => 'done');
  t.equal(await performFenced({ store, effects: found }, term, other), 'known');
  t.strictSame(done, ['k'], 'the lookup found it');
  const third = { ...INTENT, key: 'third' };
  await rejectsWith(t, performFenced({ store, effects: failing }, term, third), {
    message: 'cut off',
  });
  t.equal(await performFenced({ store, effects: noted(done) }, term, third), 'performed');
  t.strictSame(done, ['k', 'third']);
  const unknown = { ...INTENT, kind: 'nothing' };
  await rejectsWith(t, performFenced({ store, effects: noted(done) }, term, unknown), {
    code: 'effect_unknown',
  });
});

t.test('an urgent effect runs despite a storage error, but never after its term', async (t) => {
  const { store, leases, term } = await oneTerm();
  const done: string[] = [];
  const urgent = { ...INTENT, isUrgent: true };
  const failing = Object.create(store, {
    commit: { value: () => Promise.reject(new StoreError('store_unavailable', 'Down.')) },
  }) as ModelStore;
  const broken = { store: failing, effects: noted(done) };
  await rejectsWith(t, performFenced(broken, term, INTENT), { code: 'store_unavailable' });
  t.equal(await performFenced(broken, term, urgent), 'performed');
  const found = { store: failing, effects: noted(done, async () => 'done') };
  t.equal(await performFenced(found, term, urgent), 'known');
  await leases.release([term.fence]);
  await rejectsWith(t, performFenced({ store, effects: noted(done) }, term, urgent), {
    code: 'fenced',
  });
  term.isOver = true;
  await rejectsWith(t, performFenced(broken, term, urgent), { code: 'term_over' });
  t.strictSame(done, ['k']);
});
