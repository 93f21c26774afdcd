/**
 * One replica: an HTTP thread and an actor thread with the production actors, joined by the
 * simulated bus, with its own storage connection. It can be paused, stalled and killed.
 */

import { auditChainer } from '#actors/audit-chain/contract.js';
import { auditExport } from '#actors/audit-export/contract.js';
import { budgets } from '#actors/budgets/contract.js';
import { devices } from '#actors/devices/contract.js';
import { DevicesState } from '#actors/devices/views/state.js';
import { edits } from '#actors/edits/contract.js';
import { leader } from '#actors/leader/contract.js';
import { releases } from '#actors/releases/contract.js';
import { reports } from '#actors/reports/contract.js';
import { requests } from '#actors/requests/contract.js';
import { type ActorEnvironment, actorDefinition } from '#apps/server/actors.js';
import { ACTOR_NAMES, isActorWrite } from '#apps/server/contracts.js';
import type { ActorDefinition, ActorHandlers } from '#runtime/actors/actor.js';
import { ActorChannel } from '#runtime/actors/actor-channel.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { silentLog } from '#runtime/log/log.js';
import { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { type Answer, type ClientRequest, ForwardAuth } from './forward-auth.js';
import { linkOverBus, type SimulatedLink } from './simulated-bus.js';
import { SimulatedStore } from './simulated-store.js';
import { ThreadClock } from './thread-clock.js';
import type { DevicesView } from './view-check.js';
import type { World } from './world.js';

/**
 * Actors that the simulation does not run. The chainer signs on real threads and has its own
 * multi-process tests, so audit events stay in the model's outbox, and nothing is exported. There
 * is no leader election, which access requests and edits need to deliver their changes.
 */
const LEFT_OUT: readonly string[] = [
  auditChainer.name,
  auditExport.name,
  leader.name,
  budgets.name,
  edits.name,
  requests.name,
  releases.name,
  reports.name,
];
const SIMULATED_ACTORS = ACTOR_NAMES.filter((name) => !LEFT_OUT.includes(name));
/**
 * The most injected bugs per replica. A sixth crash of one actor in a minute would end the process.
 */
const BUGS_MAX = 3;

interface ActorThread {
  readonly clock: ThreadClock;
  readonly host: ActorHost;
  readonly store: SimulatedStore;
  readonly link: SimulatedLink;
  /** The newest incarnation of each actor, by its name. */
  readonly incarnations: Map<string, ActorHandlers>;
}

export class SimulatedReplica {
  private front: ThreadClock;
  private channel: ActorChannel;
  private forwardAuth: ForwardAuth;
  private actors: ActorThread;
  private readonly outstanding = new Set<(answer: Answer) => void>();
  private heldBeforeMs = 0;
  private bugs = 0;
  private actorThreads = 0;

  constructor(
    readonly name: string,
    private readonly world: World,
  ) {
    this.front = new ThreadClock(world.clock);
    this.channel = this.openChannel();
    this.forwardAuth = new ForwardAuth(this.channel, this.front);
    this.actors = this.startActors();
  }

  private openChannel(): ActorChannel {
    return new ActorChannel(this.front, isActorWrite, (actor, broadcast) =>
      this.forwardAuth.onBroadcast(actor, broadcast),
    );
  }

  /**
   * Sends a request like a network client. Always resolves, with `connection_lost` if the process
   * dies.
   */
  ask(request: ClientRequest): Promise<Answer> {
    const { front, forwardAuth, outstanding } = this;
    return new Promise((resolve) => {
      const settle = (answer: Answer): void => {
        if (outstanding.delete(settle)) resolve(answer);
      };
      outstanding.add(settle);
      front.schedule(() => forwardAuth.pass(request, settle), 0);
    });
  }

  /** Increases with each actor thread that it starts. */
  get actorThread(): number {
    return this.actorThreads;
  }

  /** Total time for which its HTTP thread has been suspended. */
  heldMs(): number {
    return this.heldBeforeMs + this.front.heldMs();
  }

  /** SIGSTOP now, and SIGCONT after `forMs`. */
  pause(forMs: number): void {
    this.world.trace.note(`${this.name} is stopped for ${forMs.toFixed(0)} ms`);
    this.holdFor([this.front, this.actors.clock], forMs);
  }

  /** Blocks one thread. */
  stall(thread: 'front' | 'actors', forMs: number): void {
    this.world.trace.note(`${this.name} stalls its ${thread} thread for ${forMs.toFixed(0)} ms`);
    this.holdFor([thread === 'front' ? this.front : this.actors.clock], forMs);
  }

  get paused(): boolean {
    return this.front.held && this.actors.clock.held;
  }

  /** Simulates SIGKILL and a restart. */
  crash(): void {
    this.world.trace.note(`${this.name} is killed and restarts`);
    for (const settle of [...this.outstanding]) settle({ code: 'connection_lost' });
    this.heldBeforeMs += this.front.heldMs();
    this.front.die();
    this.dropActors();
    this.front = new ThreadClock(this.world.clock);
    this.channel = this.openChannel();
    this.forwardAuth = new ForwardAuth(this.channel, this.front);
    this.actors = this.startActors();
  }

  /** Only the actor thread dies, as when it runs out of memory. The supervisor replaces it. */
  crashActorThread(): void {
    this.world.trace.note(`${this.name} loses its actor thread and starts another`);
    this.dropActors();
    this.actors = this.startActors();
  }

  /** Shuts down gracefully. */
  async close(): Promise<void> {
    this.actors.link.cut();
    await this.actors.host.close();
    await this.actors.store.close();
  }

  /** The devices actor's view as it is now. */
  devicesView(): DevicesView {
    const actor = this.actors.incarnations.get(devices.name) as {
      followed?: { state: DevicesState; views: readonly Pick<DevicesView, 'position'>[] };
    };
    const { state = new DevicesState(), views = [] } = actor.followed ?? {};
    // The shared view has its own cursor, since other actors advance it too.
    return { state, position: views[0]?.position };
  }

  /** Its actors' inspection data and views. */
  views(): ReadonlyMap<string, { readonly facts: unknown; readonly state: unknown }> {
    const found = new Map<string, { facts: unknown; state: unknown }>();
    for (const { name, facts } of this.actors.host.snapshots()) {
      const handlers = this.actors.incarnations.get(name) as { followed?: { state: unknown } };
      found.set(name, { facts, state: handlers.followed?.state });
    }
    return found;
  }

  private holdFor(clocks: readonly ThreadClock[], forMs: number): void {
    for (const clock of clocks) clock.hold();
    this.world.clock.schedule(() => {
      for (const clock of clocks) clock.release();
    }, forMs);
  }

  private dropActors(): void {
    this.actors.clock.die();
    this.actors.link.cut();
  }

  private startActors(): ActorThread {
    const { world } = this;
    const { settings, random } = world;
    this.actorThreads += 1;
    const clock = new ThreadClock(world.clock);
    const incarnations = new Map<string, ActorHandlers>();
    const store = new SimulatedStore(world.server, {
      clock,
      late: !settings.oneIsLate || this.name === 'r1',
      pause: () => this.pauseFromWithin(),
      mayHaveBug: () => this.mayHaveBug(),
    });
    const chaining = { replica: { id: this.name } };
    const own = { store, clock, random, settings: new AcceptedSettings() };
    const common = { ...own, log: silentLog, evidence: world.recorder, chaining };
    // Dependencies that only the excluded actors need are missing.
    const environment = common as unknown as ActorEnvironment;
    const definitions = SIMULATED_ACTORS.map((name): ActorDefinition => {
      const definition = actorDefinition(name, environment);
      return {
        ...definition,
        bounds: { ...definition.bounds, ...settings.bounds },
        create: (...context) => {
          const handlers = definition.create(...context);
          incarnations.set(name, handlers);
          return handlers;
        },
      };
    });
    const host = new ActorHost(definitions, {
      ...environment,
      onExhausted: (actor) => world.fail(`${this.name} gave up its ${actor} actor`),
    });
    void host.open();
    const clocks = { channel: this.front, host: clock };
    const link = linkOverBus(this.channel, host, clocks, world.busRandom, settings.busDelayMaxMs);
    return { clock, host, store, link, incarnations };
  }

  /** Pauses for up to 3 s, which is often long enough for its state to become stale. */
  private pauseFromWithin(): void {
    if (this.paused || this.world.calm) return;
    this.pause(this.world.faultDice.between(200, 3_000));
  }

  private mayHaveBug(): boolean {
    this.bugs += 1;
    if (this.bugs > BUGS_MAX) return false;
    this.world.trace.note(`${this.name} hits a bug`);
    return true;
  }
}
