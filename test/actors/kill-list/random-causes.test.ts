/**
 * Kills, lifts, expirations, deactivations, reactivations, renames and a paused replica in random
 * orders: a user has access exactly when no cause remains. `SEED` repeats a run.
 */
import assert from 'node:assert/strict';
import root from 'tap';
import { directory } from '#actors/directory/contract.js';
import { killListActor } from '#actors/kill-list/actor.js';
import { killList, type Lift } from '#actors/kill-list/contract.js';
import { leaverReason } from '#actors/kill-list/views/leaver-reason.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { Store } from '#storage/store.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import {
  OKTA,
  outcome,
  patch,
  ROOT,
  rolesIn,
  signInAs,
} from '#test/fixtures/identity/identities.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';
import { Dice } from '#test/simulation/dice.js';
import { UserModel } from './fixtures/causes-model.js';

keepAlive(root);
const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
root.comment(`seed ${SEED}`);

const USERS = 6;
const STEPS_PER_USER = 50;
/** A paused replica resumes within this many steps, long before its calls' deadlines. */
const PAUSED_STEPS_MAX = 5;

/** The pause of each replica, by its store. */
const pauses = new WeakMap<Store, Promise<void>>();

/** An actor's environment in which reads and commits wait while its replica is paused. */
function pausable(environment: StorageEnvironment): StorageEnvironment {
  const get = (store: Store, name: keyof Store): unknown => {
    const member: any = store[name];
    if (typeof member !== 'function') return member;
    const pause = name === 'commit' || name === 'catchUp' ? pauses.get(store) : undefined;
    if (pause === undefined) return member.bind(store);
    return (...args: unknown[]) => pause.then(() => member.apply(store, args));
  };
  return { ...environment, store: new Proxy(environment.store, { get }) };
}

/** Sends a request to the paused replica. The result updates the model once that has resumed. */
type LateRequest = () => Promise<void>;

/** The history of one user. `one` always runs, and `two` is paused now and then. */
class Run {
  readonly steps: string[] = [];
  private readonly names: string[];
  private session = '';
  private paused: { resume(): void; steps: number; readonly late: LateRequest[] } | undefined;

  constructor(
    private readonly one: BackendReplica,
    private readonly two: BackendReplica,
    private readonly dice: Dice,
    private readonly address: string,
    private readonly model: UserModel,
  ) {
    this.names = [address];
  }

  async play(): Promise<void> {
    const attributes = JSON.stringify({ emails: [{ value: this.address, primary: true }] });
    for (const id of this.model.scimIds) {
      const person = { userName: id, attributes };
      await this.one.ask(directory).createPerson({ id, person, by: OKTA });
    }
    this.session = await signInAs(this.one, this.address, this.address);
    const weights = {
      kill: 5,
      lift: 5,
      deactivate: 6,
      reactivate: 3,
      pass: 2,
      rename: 2,
      pause: 3,
    };
    try {
      for (let step = 0; step < STEPS_PER_USER; step += 1) {
        await this[this.dice.weighted(weights)]();
        if (this.paused && this.paused.steps-- === 0) await this.resume();
        await this.check();
      }
      await this.resume();
      await this.check();
    } finally {
      this.paused?.resume();
    }
  }

  private get replica(): BackendReplica {
    return this.paused ? this.one : this.dice.pick([this.one, this.two]);
  }

  private get target() {
    return { kind: 'user', id: this.dice.pick(this.names) };
  }

  private async kill(): Promise<void> {
    const { dice, model } = this;
    const { asOfMs } = await this.one.ask(killList).version();
    // No kill ends within half an hour of a time that the test visits.
    const forMs = dice.pick([Infinity, 0.5 * HOUR_MS, 2.5 * HOUR_MS]);
    const end = forMs < Infinity && { expiresAtMs: asOfMs + forMs };
    const mayShorten = dice.chance(0.3);
    const reason = dice.pick(['A leak.', leaverReason(dice.pick(model.scimIds))]);
    this.steps.push(`kill for ${forMs} ms, mayShorten ${mayShorten}: ${reason}`);
    const kill = { ...this.target, ...ROOT, ...end, reason, mayShorten };
    await this.replica.ask(killList).kill({ ...kill, confirmsExisting: dice.chance(0.5) });
    model.kill(asOfMs + forMs, mayShorten);
  }

  private async lift(): Promise<void> {
    await (await this.sendLift(this.replica))();
  }

  private async sendLift({ ask }: BackendReplica): Promise<LateRequest> {
    const { dice, model, steps } = this;
    const seen = dice.chance(0.6) ? await this.one.ask(killList).version() : undefined;
    const cause = dice.pick([undefined, undefined, 'administrator', 'deactivation'] as const);
    const lift: Lift = { ...this.target, ...ROOT, ...(seen && { seen }), ...(cause && { cause }) };
    const sent = { changes: model.changes, step: steps.push(`lift ${cause}, seen ${!!seen}`) };
    const response = ask(killList)
      .lift(lift)
      .catch(({ code }) => code as string);
    return async () => {
      const result = await response;
      if (typeof result === 'string') {
        assert.equal(result, 'kill_changed');
        assert.ok(seen && steps.length > sent.step, 'only a late lift is rejected');
        return;
      }
      const isOutdated = seen && model.changes !== sent.changes && model.causes.length > 0;
      assert.ok(!isOutdated, 'a lift ends nothing that its caller has not seen');
      assert.equal(result.lifted, model.lift(cause, seen !== undefined));
      assert.deepEqual(result.remaining?.map(({ type }) => type) ?? [], model.causes);
    };
  }

  private async deactivate(): Promise<void> {
    const { dice, model, replica } = this;
    const id = dice.pick(model.scimIds);
    // The kill list has yet to follow the directory when this lift arrives.
    const isRaced = model.killedUntilMs !== undefined && dice.chance(0.4);
    this.steps.push(`deactivate ${id}${isRaced ? ', and lift immediately' : ''}`);
    await patch(replica, id, { active: false });
    model.deactivate(id);
    if (isRaced) {
      const { remaining = [] } = await replica.ask(killList).lift({ ...this.target, ...ROOT });
      model.lift('administrator', false);
      assert.equal(remaining.length, model.causes.length);
    }
    await replica.ask(killList).followLeavers();
  }

  private async reactivate(): Promise<void> {
    const { replica } = this;
    const id = this.dice.pick(this.model.scimIds);
    this.steps.push(`reactivate ${id}`);
    await patch(replica, id, { active: true });
    await replica.ask(killList).followLeavers();
    this.model.reactivate(id);
  }

  private async pass(): Promise<void> {
    this.steps.push('an hour passes');
    await this.one.pass(HOUR_MS);
    await this.replica.ask(killList).liftExpired();
    this.model.expire((await this.one.ask(killList).version()).asOfMs);
  }

  private async rename(): Promise<void> {
    // A killed user cannot sign in under a new name.
    if (this.names.length === 3 || this.model.causes.length > 0) return;
    const name = `${this.names.length}.${this.address}`;
    this.steps.push(`sign in as ${name}`);
    this.session = await signInAs(this.one, this.address, name);
    this.names.push(name);
  }

  /** Pauses the second replica, if it runs, and sends it a request. */
  private async pause(): Promise<void> {
    if (this.paused === undefined) {
      const { promise, resolve } = Promise.withResolvers<void>();
      pauses.set(this.two.store, promise);
      const resume = () => {
        pauses.delete(this.two.store);
        resolve();
      };
      this.paused = { resume, steps: this.dice.whole(1, PAUSED_STEPS_MAX), late: [] };
    }
    this.steps.push('to the paused replica:');
    const isLift = this.dice.chance(0.7);
    this.paused.late.push(isLift ? await this.sendLift(this.two) : this.sendReactivation());
  }

  /** SCIM sends no version, so the HTTP thread of a resumed replica marks its request as late. */
  private sendReactivation(): LateRequest {
    const id = this.dice.pick(this.model.scimIds);
    this.steps.push(`reactivate ${id}`);
    const late = { id, change: { active: true }, by: OKTA, isLate: true } as const;
    return async () => {
      assert.equal(await outcome(this.two.ask(directory).changePerson(late)), 'late_request');
    };
  }

  private async resume(): Promise<void> {
    const { paused } = this;
    if (paused === undefined) return;
    this.steps.push('resume');
    this.paused = undefined;
    paused.resume();
    for (const settle of paused.late) await settle();
  }

  private async check(): Promise<void> {
    const { causes, killedUntilMs, deactivated } = this.model;
    const endMs = deactivated.size > 0 ? Infinity : killedUntilMs;
    for (const replica of this.paused ? [this.one] : [this.one, this.two]) {
      const isKilled = (await rolesIn(replica, this.session)) === 'user_killed';
      assert.equal(isKilled, causes.length > 0, 'the user has access only if no cause remains');
      const { entries } = await replica.ask(killList).list();
      for (const name of this.names) {
        const entry = entries.find(({ id }) => id === name);
        assert.equal(entry && (entry.expiresAtMs ?? Infinity), endMs, `the end of ${name}`);
        const listed = entry ? (entry.causes?.map(({ type }) => type) ?? ['administrator']) : [];
        assert.deepEqual(listed, causes);
      }
    }
  }
}

const pausableKillList = (environment: StorageEnvironment) => killListActor(pausable(environment));
const WANTED = { actors: ['directory', 'sessions', pausableKillList] } as const;

onEachBackend('a user has access only if no cause remains', WANTED, async (one, two, t) => {
  const dice = new Dice(SEED);
  for (let user = 0; user < USERS; user += 1) {
    // Every third address belongs to two SCIM users.
    const scimIds = user % 3 === 2 ? [`id${user}`, `twin${user}`] : [`id${user}`];
    const run = new Run(one, two, dice, `user${user}@example.com`, new UserModel(scimIds));
    const error = await run.play().catch((thrown: Error) => thrown);
    t.error(error, `user ${user}`, { seed: SEED, steps: run.steps });
  }
});
