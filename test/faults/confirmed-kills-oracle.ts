/**
 * No gateway admits a call after `halo kill --wait` has confirmed its kill. Two gateways share a
 * token, reach the replicas through the shipped nginx site, and fail open. One of them is cut off
 * before each kill.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HISTORY_CHANGED, waitForGateways } from '#actors/gateways/kill-wait.js';
import {
  type AckStatus,
  isFullyAcknowledged,
  type ListPosition,
} from '#actors/kill-list/ack-status.js';
import { Api, ApiError } from '#command-line/api/api.js';
import { systemClock } from '#runtime/time/clock.js';
import { call } from '../fixtures/gateway/client.js';
import { spawnGateway, writeGatewayFiles } from '../fixtures/gateway/site.js';
import { StandIn } from '../fixtures/gateway/stand-in.js';
import type { Nginx } from '../fixtures/http/nginx.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { ADMIN_TOKEN, type HaloServer, pause } from '../fixtures/programs/halo-server.js';
import { newGateway } from '../fixtures/programs/push-cluster.js';
import { Dice } from '../simulation/dice.js';
import { startOperatorsSite } from './operators-site.js';
import type { Oracle, World } from './oracle.js';

const CONFIG = { budgets: [], onOutage: { credentials: '1h', budgets: 'allow' } };
/** These calls use a model of their own, so that no other oracle's budget is charged for them. */
export const CONFIRMED_KILLS_RULE =
  '@id("mini") permit (principal, action, resource == Model::"mini");';
/** Long enough for a confirmation, if no gateway is missing. */
const WAIT = { forMs: 3_000, connectedOnly: false };
const RETRY_MS = 250;
/** Many rounds of faults, in each of which a gateway can back off for 15 s. */
const CONFIRMED_WITHIN_MS = 180_000;

interface Pod {
  readonly process: HaloServer;
  readonly link: TcpProxy;
}

export class ConfirmedKillsOracle implements Oracle {
  readonly name = 'confirmed kills';
  private readonly pods: Pod[] = [];
  private readonly dice = new Dice(1);
  private gateway = '';
  private nginx: Nginx | undefined;
  private provider: StandIn | undefined;
  private running: Promise<void> | undefined;
  private confirmedAtMs = performance.now();
  /** What the current turn waits for, to explain a failure. */
  private awaited = '';

  /** `editSite` plants a fault in the nginx site, for the test of this oracle. */
  constructor(private readonly editSite?: (site: string) => string) {}

  async begin(world: World): Promise<void> {
    const { site } = world;
    const { server } = site.replicas[0]!;
    this.provider = await StandIn.start();
    const { id, token } = await newGateway(server);
    this.gateway = id;
    this.nginx = await startOperatorsSite(site, this.editSite);
    const address = { host: '127.0.0.1', port: this.nginx.port };
    for (const link of [await TcpProxy.start(address), await TcpProxy.start(address)]) {
      const files = writeGatewayFiles(site.halo.installation.directory, this.provider.url, CONFIG);
      writeFileSync(join(files, 'token'), token);
      this.pods.push({ link, process: spawnGateway(files, link.url) });
    }
    await Promise.all(this.pods.map(({ process }) => process.ready()));
    const device = await server.enroll('killed-in-turn');
    this.running = this.run(world, device).catch((error: Error) => {
      if (!world.hasEnded) world.abort(`the ${this.name} oracle failed: ${error.stack}`);
    });
  }

  /** Kills span the rounds, so that faults strike in every phase. */
  async settled(world: World): Promise<void> {
    if (performance.now() - this.confirmedAtMs < CONFIRMED_WITHIN_MS) return;
    const failure = `kills are no longer confirmed; waiting for ${this.awaited}`;
    world.fail(failure, 'every request gets a response', true);
  }

  async end(): Promise<void> {
    await Promise.all(this.pods.map(({ process }) => process.stop('SIGKILL')));
    await this.running;
    await Promise.all(this.pods.map(({ link }) => link.stop()));
    await this.nginx?.stop();
    this.provider?.close();
  }

  private async run(
    world: World,
    { id, credential }: { id: string; credential: string },
  ): Promise<void> {
    const path = `/api/v1/kill-list/device/${id}`;
    for (let turn = 0; !world.hasEnded; turn += 1) {
      this.awaited = 'both gateways to admit a call';
      while ((await this.admitting(credential)) < this.pods.length) await pause(RETRY_MS);
      const { link } = this.pods[turn % this.pods.length]!;
      link.refuse();
      const putKill = () => this.change(world, 'PUT', path, { reason: 'r' });
      let kill = await putKill();
      for (;;) {
        const status = await this.ackStatus(kill);
        if (world.hasEnded) return;
        const detail = status instanceof ApiError ? status.message : JSON.stringify(status);
        this.awaited = `kill ${kill.version}: ${detail}`;
        if (status instanceof ApiError) {
          // After a crash of the database, only a repeated kill has a position in the new epoch.
          if (status.message === HISTORY_CHANGED) kill = await putKill();
        } else if (isFullyAcknowledged(status, false)) {
          break;
        } else if (status.laggards.length === 0 && status.notConnected.length === 0) {
          // The gateway stays cut off until nothing else delays the confirmation.
          world.count('kills awaiting a process');
          link.heal();
        }
        await pause(RETRY_MS);
      }
      // A server would reject the call itself, and so hide a gateway that lacks the kill.
      for (const pod of this.pods)
        pod.link.watch((chunk) => (chunk.includes('/admissions') ? 'cut' : 'pass'));
      if ((await this.admitting(credential)) > 0) {
        world.fail(
          `a gateway admitted a call after kill ${kill.version} was confirmed`,
          'revocations are enforced',
        );
      }
      world.count('kills confirmed');
      this.confirmedAtMs = performance.now();
      for (const pod of this.pods) pod.link.heal();
      await this.change(world, 'DELETE', path);
    }
  }

  /** The number of gateways that forward a call. */
  private async admitting(credential: string): Promise<number> {
    await Promise.all(this.pods.map(({ process }) => call(process.url, credential)));
    return this.provider!.calls.splice(0).length;
  }

  private async change(
    world: World,
    method: string,
    path: string,
    body?: object,
  ): Promise<ListPosition> {
    this.awaited = `${method} ${path}`;
    for (;;) {
      const response = await world.admin(world.any(this.dice), method, path, body);
      if (response?.status === 200) return response.json;
      await pause(RETRY_MS);
    }
  }

  /** Returns an error if no replica responds or the epoch has changed. */
  private async ackStatus(kill: ListPosition): Promise<AckStatus | ApiError> {
    const url = `http://127.0.0.1:${this.nginx!.port}`;
    const api = await Api.open({ url, tokenFile: '', token: ADMIN_TOKEN });
    try {
      const status = await waitForGateways(api, kill, WAIT, systemClock);
      // Other oracles have tokens that never connect.
      const isOurs = ({ gateway }: { gateway: string }): boolean => gateway === this.gateway;
      return {
        connected: status.connected,
        laggards: status.laggards.filter(isOurs),
        notConnected: status.notConnected.filter(isOurs),
        awaitedProcesses: status.awaitedProcesses?.filter(isOurs) ?? [],
      };
    } catch (error) {
      if (error instanceof ApiError) return error;
      throw error;
    }
  }
}
