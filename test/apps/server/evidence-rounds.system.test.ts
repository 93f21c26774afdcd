/**
 * Three replicas make decisions while a seeded schedule kills, pauses or partitions one of them.
 * Every acknowledged decision is in the audit log exactly once, and the log verifies.
 *
 *   SEED=1 ROUNDS=100 TAP_TIMEOUT=3600 node dist/test/run.js server/evidence-rounds
 */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { type Random, seededRandom } from '#runtime/random.js';
import { TcpProxy } from '../../fixtures/http/tcp-proxy.js';
import { policyFiles } from '../../fixtures/policy-files.js';
import { type Replicas, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { type HaloServer, pause } from '../../fixtures/programs/halo-server.js';
import { AnsweredRefs } from './fixtures/answered-refs.js';

const SEED = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1_000_000));
const ROUNDS = Number(process.env['ROUNDS'] ?? 4);
const REPLICAS = 3;
/** Concurrent clients: more than replicas, so that each replica has requests in flight. */
const CLIENTS = 12;
const LOAD_MS = 1_200;
/** Longer than a paused replica can hold a lock. */
const STOPPED_MAX_MS = 3_000;
/** A round lasts until more than this many decisions were answered. */
const ANSWERS_MIN = 10;

interface Replica {
  server: HaloServer;
  readonly proxy: TcpProxy;
  readonly url: string;
}

/** The cluster, each replica behind a proxy of its own. */
class Site {
  readonly replicas: Replica[] = [];
  readonly answered: AnsweredRefs;

  constructor(
    readonly halo: Replicas,
    readonly random: Random,
    readonly policy: string,
  ) {
    this.answered = new AnsweredRefs(t, halo);
  }

  async open(): Promise<void> {
    for (let n = 0; n < REPLICAS; n += 1) {
      const url = new URL(this.halo.database.url);
      const proxy = await TcpProxy.start({ host: url.hostname, port: Number(url.port) });
      t.teardown(() => proxy.stop());
      url.port = String(proxy.port);
      url.hostname = '127.0.0.1';
      const server = await this.start(url.href);
      this.replicas.push({ server, proxy, url: url.href });
    }
  }

  start(url: string): Promise<HaloServer> {
    return this.halo.add(['--policy-dir', this.policy], url);
  }

  pick<T>(from: readonly T[]): T {
    return from[Math.floor(this.random.fraction() * from.length)] as T;
  }

  /** Runs one client for a round. Every ref that it receives must be durable. */
  ask(): Promise<void> {
    const untilMs = Date.now() + LOAD_MS;
    const wanted = this.answered.answers + ANSWERS_MIN;
    return this.answered.ask(
      () => Date.now() >= untilMs && this.answered.answers > wanted,
      () => ({
        server: this.pick(this.replicas).server,
        amount: this.random.fraction() < 0.2 ? 500 : 5,
      }),
    );
  }

  async fault(): Promise<string> {
    const replica = this.pick(this.replicas);
    await pause(this.random.fraction() * 300);
    const what = this.pick(['kill', 'stop', 'cut', 'silence'] as const);
    switch (what) {
      case 'kill':
        await replica.server.stop('SIGKILL');
        this.halo.servers.splice(this.halo.servers.indexOf(replica.server), 1);
        replica.server = await this.start(replica.url);
        break;
      case 'stop':
        replica.server.signal('SIGSTOP');
        await pause(this.random.fraction() * STOPPED_MAX_MS);
        replica.server.signal('SIGCONT');
        break;
      case 'cut':
        replica.proxy.cut();
        break;
      case 'silence':
        replica.proxy.goSilent();
        await pause(500 + this.random.fraction() * 1_500);
        replica.proxy.heal();
        break;
    }
    return what;
  }
}

t.test(
  `no acknowledged decision is lost in ${ROUNDS} rounds of faults, seed ${SEED}`,
  async (t) => {
    t.comment(`SEED=${SEED}`);
    const policy = mkdtempSync(join(tmpdir(), 'halo-policy-'));
    for (const { name, text } of policyFiles()) writeFileSync(join(policy, name), text);
    const halo = await startReplicas(0);
    t.teardown(() => halo.stop());
    const site = new Site(halo, seededRandom(SEED), policy);
    await site.open();
    for (let round = 1; round <= ROUNDS; round += 1) {
      const clients = Array.from({ length: CLIENTS }, () => site.ask());
      const what = await site.fault();
      await Promise.all(clients);
      const { answers, rejected } = site.answered;
      t.comment(`round ${round}: ${what}; ${answers} answers, ${rejected} rejected`);
      await site.answered.check();
    }
  },
);
