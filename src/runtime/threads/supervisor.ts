/**
 * Starts a process's worker threads, gives each a direct port to every actor thread, restarts a
 * failed thread without the others, and stops everything in order.
 */
import type { Remote } from 'comlink';
import type { ActorSnapshot } from '../actors/actor-metrics.js';
import { CodedError, describe } from '../failure.js';
import type { Fence } from '../leases/lease.js';
import { delay } from '../time/clock.js';
import {
  SupervisedThread,
  type SupervisionEnvironment,
  type ThreadSpec,
} from './supervised-thread.js';
import {
  type ActorThreadControl,
  type ActorThreadSnapshot,
  type FrontThreadControl,
  portPair,
} from './thread-control.js';

export interface ActorThreadSpec extends ThreadSpec {
  readonly actors: readonly string[];
}

export interface PlacedActor extends ActorSnapshot {
  readonly thread: string;
  /** How often the actor's thread has died. The actor's own counters start again each time. */
  readonly threadRestarts?: number;
}

/** The whole process at one moment, for `/readyz`, `/metrics` and the status page. */
export interface Inspection {
  readonly actors: readonly PlacedActor[];
  readonly store: Readonly<Record<string, number>>;
  /** By thread: the name of the last shared value that it received. */
  readonly sharedNames: Readonly<Record<string, string>>;
  /** Threads that are down or unresponsive, and actors that cannot serve. Empty when healthy. */
  readonly problems: readonly string[];
  /** Those of `problems` that overload alone can cause. */
  readonly late: readonly string[];
}

interface ActorThread {
  readonly spec: ActorThreadSpec;
  readonly thread: SupervisedThread<ActorThreadControl>;
  deaths: number;
}

/** A thread whose snapshot takes longer is reported as not responding. */
const SNAPSHOT_TIMEOUT_MS = 1_000;
const FRONT_TIMEOUT_MS = 1_000;

/** The threads of one process. `stop` may be called at any time: before `start`, and again. */
export class Supervisor<FrontControl extends FrontThreadControl> {
  private readonly environment: SupervisionEnvironment;
  private readonly actorThreads: ActorThread[];
  private readonly fronts: SupervisedThread<FrontControl>[];
  private readonly sharedNames = new Map<string, string>();
  /** Names of the HTTP threads that have opened their port since they last started. */
  private readonly opened = new Set<string>();
  private shared: { readonly name: string; readonly value: unknown } | undefined;
  private sendingToActors: Promise<unknown> | undefined;
  private stopping = false;

  constructor(
    actorSpecs: readonly ActorThreadSpec[],
    frontSpecs: readonly ThreadSpec[],
    environment: SupervisionEnvironment,
    /** Called when an HTTP thread has started or restarted, to initialize it before it opens. */
    private readonly onFrontStarted: (front: SupervisedThread<FrontControl>) => Promise<void>,
    /**
     * The current leadership terms, which are sent to an actor thread when it starts or restarts.
     */
    private readonly terms: () => readonly Fence[] = () => [],
  ) {
    this.environment = {
      ...environment,
      onShare: (name, value) => {
        this.shared = { name, value };
        this.sendingToActors = Promise.all(
          this.actorThreads.map(({ thread }) => this.sendShared(thread)),
        );
        for (const front of this.fronts) void this.sendSharedToFront(front);
        environment.onShare?.(name, value);
      },
    };
    this.actorThreads = actorSpecs.map((spec) => this.actorThread(spec));
    this.fronts = frontSpecs.map((spec) => this.frontThread(spec));
  }

  /** Starts all threads. Actors continue to load in the background: see `inspect`. */
  async start(): Promise<void> {
    await Promise.all(this.threads.map((thread) => thread.start()));
  }

  private get threads(): SupervisedThread<FrontControl | ActorThreadControl>[] {
    return [...this.actorThreads.map(({ thread }) => thread), ...this.fronts];
  }

  /**
   * Calls every running HTTP thread. One that dies or does not respond within `withinMs` is left
   * out of the results, so that a stuck thread cannot block the caller.
   */
  async eachFront<Result>(
    use: (control: Remote<FrontControl>) => Promise<Result>,
    withinMs = FRONT_TIMEOUT_MS,
  ): Promise<Result[]> {
    const running = this.fronts.filter((front) => front.state === 'running');
    const late = delay(this.environment.clock, withinMs).then(() => {
      throw new CodedError('deadline_exceeded', 'An HTTP thread is not responding.');
    });
    late.catch(() => undefined);
    const results = await Promise.allSettled(
      running.map((front) => Promise.race([front.call(use), late])),
    );
    return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
  }

  /** Announces a new term to every actor thread. One that is down learns of it when it starts. */
  beginTerm(fence: Fence): void {
    for (const { spec, thread } of this.actorThreads) {
      if (thread.state === 'running') this.sendTerm(spec.name, thread, fence);
    }
  }

  /** Resolves when every thread has stopped the term's tasks, or has died. */
  async endTerm(fence: Fence): Promise<void> {
    const ends = this.actorThreads.map(({ thread }) =>
      thread.call((control) => control.endTerm(fence) as Promise<void>).catch(() => undefined),
    );
    await Promise.all(ends);
  }

  private sendTerm(name: string, thread: SupervisedThread<ActorThreadControl>, fence: Fence): void {
    thread
      .call((control) => control.beginTerm(fence) as Promise<void>)
      .catch((error: unknown) => this.report(name, error));
  }

  /** The value that a thread has last shared with the others. */
  get sharedValue(): unknown {
    return this.shared?.value;
  }

  /** Sends the latest shared value, if any. A thread that is down receives it when it starts. */
  private async sendShared(
    thread: SupervisedThread<FrontControl | ActorThreadControl>,
  ): Promise<void> {
    const { shared } = this;
    const { name } = thread.spec;
    if (shared === undefined || thread.state !== 'running') return;
    try {
      await thread.call((control) => control.receiveShared(shared.value as never) as Promise<void>);
      this.sharedNames.set(name, shared.name);
    } catch (error) {
      this.report(name, error);
    }
    this.announceIfSharedWithAll();
  }

  /** An HTTP thread gets its first value last, so that it can rely on every actor having one. */
  private async sendSharedToFront(front: SupervisedThread<FrontControl>): Promise<void> {
    if (!this.sharedNames.has(front.spec.name)) await this.sendingToActors;
    await this.sendShared(front);
  }

  /**
   * Tells the actor threads once every running thread has the latest shared value. A thread that is
   * down does not count, because it receives the value before it serves again.
   */
  private announceIfSharedWithAll(): void {
    const name = this.shared?.name;
    const running = this.threads.filter(({ state }) => state === 'running');
    if (name === undefined || running.some(({ spec }) => this.sharedNames.get(spec.name) !== name))
      return;
    for (const { spec, thread } of this.actorThreads) {
      if (thread.state !== 'running') continue;
      thread
        .call(async (control) => control.noteSharedWithAll(name))
        .catch((error: unknown) => this.report(spec.name, error));
    }
  }

  /** Calls an actor from the main thread. Rejects while the actor's thread is down. */
  async ask(actor: string, kind: string, payload: unknown): Promise<unknown> {
    const hosting = this.actorThreads.find(({ spec }) => spec.actors.includes(actor));
    if (hosting === undefined) throw new RangeError(`Unknown actor ${actor}.`);
    return hosting.thread.call(async (control) => control.ask(actor, kind, payload));
  }

  /** Collects the state of all threads and actors. Storage figures are summed over the threads. */
  async inspect(): Promise<Inspection> {
    const actors: PlacedActor[] = [];
    const store: Record<string, number> = {};
    const problems = this.fronts.flatMap(({ spec: { name }, state }) => {
      if (state !== 'running') return `thread ${name} is ${state}`;
      return this.opened.has(name) ? [] : `thread ${name} is not listening yet`;
    });
    const late: string[] = [];
    await Promise.all(
      this.actorThreads.map(async ({ spec, thread, deaths }) => {
        const placed = { thread: spec.name, threadRestarts: deaths };
        const found = await this.snapshotOf(thread);
        if (!found) late.push(`thread ${spec.name} is not responding`);
        actors.push(...(found?.actors ?? []).map((actor) => ({ ...actor, ...placed })));
        for (const [name, value] of Object.entries(found?.store ?? {})) {
          store[name] = (store[name] ?? 0) + value;
        }
      }),
    );
    problems.push(...late);
    for (const name of this.shared === undefined ? [] : this.opened) {
      if (!this.sharedNames.has(name)) problems.push(`thread ${name} is waiting for its settings`);
    }
    for (const { name, state, problem } of actors) {
      if (state !== 'running') problems.push(`actor ${name} is ${state}`);
      if (problem !== undefined) problems.push(`actor ${name} ${problem}`);
    }
    return { actors, store, sharedNames: Object.fromEntries(this.sharedNames), problems, late };
  }

  private snapshotOf(
    thread: SupervisedThread<ActorThreadControl>,
  ): Promise<ActorThreadSnapshot | undefined> {
    const late = delay(this.environment.clock, SNAPSHOT_TIMEOUT_MS).then(() => undefined);
    const snapshot = thread.call(async (control) => control.snapshots());
    return Promise.race([snapshot.catch(() => undefined), late]);
  }

  /** Resolves when all mailboxes are empty. Threads that are down count as empty. */
  async drained(): Promise<void> {
    await Promise.all(
      this.actorThreads.map(({ thread }) =>
        thread.call((control) => control.drained() as Promise<void>).catch(() => undefined),
      ),
    );
  }

  /** Whether a thread that cannot be terminated is still alive, as after a hung shutdown. */
  get hasUnterminableThread(): boolean {
    return this.fronts.some(({ spec, alive }) => spec.endsItself && alive);
  }

  /** Stops the HTTP threads first, so that no calls arrive, then the actors. Idempotent. */
  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.fronts.map((front) => front.stop()));
    await Promise.all(this.actorThreads.map(({ thread }) => thread.stop()));
  }

  private actorThread(spec: ActorThreadSpec): ActorThread {
    const own: ActorThread = {
      spec,
      deaths: 0,
      thread: new SupervisedThread<ActorThreadControl>(
        spec,
        this.environment,
        () => this.actorThreadStarted(own),
        () => this.actorThreadDied(own),
      ),
    };
    return own;
  }

  private actorThreadStarted(own: ActorThread): void {
    for (const front of this.fronts) if (front.state === 'running') this.connect(front, own);
    for (const peer of this.runningPeers(own)) {
      this.connectPeer(own, peer);
      this.connectPeer(peer, own);
    }
    void this.sendShared(own.thread);
    for (const fence of this.terms()) this.sendTerm(own.spec.name, own.thread, fence);
    own.thread
      .call((control) => control.open() as Promise<void>)
      .catch((error: unknown) => this.report(own.spec.name, error));
  }

  private actorThreadDied(own: ActorThread): void {
    own.deaths += 1;
    this.sharedNames.delete(own.spec.name);
    if (this.stopping) return;
    void this.eachFront(async (control) => control.detach(own.spec.name));
    for (const { spec, thread } of this.runningPeers(own)) {
      thread
        .call(async (control) => control.detachPeer(own.spec.name))
        .catch((error: unknown) => this.report(spec.name, error));
    }
  }

  private runningPeers(own: ActorThread): ActorThread[] {
    return this.actorThreads.filter((peer) => peer !== own && peer.thread.state === 'running');
  }

  /** Lets the actors of one thread call those of another. */
  private connectPeer(caller: ActorThread, callee: ActorThread): void {
    const ports = portPair();
    const { name, actors } = callee.spec;
    const attached = [
      callee.thread.call(async (control) =>
        control.servePeer(SupervisedThread.handOver(ports.actors) as never),
      ),
      caller.thread.call(async (control) =>
        control.attachPeer(name, actors as never, SupervisedThread.handOver(ports.front) as never),
      ),
    ];
    for (const done of attached) done.catch((error: unknown) => this.report(name, error));
  }

  private frontThread(spec: ThreadSpec): SupervisedThread<FrontControl> {
    const front: SupervisedThread<FrontControl> = new SupervisedThread<FrontControl>(
      spec,
      this.environment,
      () => void this.frontStarted(front),
      () => {
        this.sharedNames.delete(spec.name);
        this.opened.delete(spec.name);
      },
    );
    return front;
  }

  private async frontStarted(front: SupervisedThread<FrontControl>): Promise<void> {
    try {
      for (const own of this.actorThreads) {
        if (own.thread.state === 'running') this.connect(front, own);
      }
      await this.sendSharedToFront(front);
      await this.onFrontStarted(front);
      await front.call((control) => control.open() as Promise<void>);
      this.opened.add(front.spec.name);
    } catch (error) {
      this.report(front.spec.name, error);
      if (!this.stopping)
        this.environment.onFatal(`The thread ${front.spec.name} failed to start.`);
    }
  }

  private connect(front: SupervisedThread<FrontControl>, own: ActorThread): void {
    const ports = portPair();
    const { name, actors } = own.spec;
    const attached = [
      own.thread.call(async (control) =>
        control.attach(SupervisedThread.handOver(ports.actors) as never),
      ),
      front.call(async (control) =>
        control.attach(name, actors as never, SupervisedThread.handOver(ports.front) as never),
      ),
    ];
    for (const done of attached) done.catch((error: unknown) => this.report(name, error));
  }

  private report(thread: string, error: unknown): void {
    if (this.stopping) return;
    this.environment.log.warn({ thread, error: describe(error) }, 'Failed to notify a thread.');
  }
}
