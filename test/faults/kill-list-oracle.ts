/** The kill list: killed devices are denied, and all gateways converge on the same list. */
import {
  eventually,
  type HaloResponse,
  type HaloServer,
} from '../fixtures/programs/halo-server.js';
import { Follower, newGateway } from '../fixtures/programs/push-cluster.js';
import type { Dice } from '../simulation/dice.js';
import type { Oracle, World } from './oracle.js';
import type { Replica } from './site.js';

/** A device whose kill is issued and lifted by one client at a time. */
interface Target {
  readonly id: string;
  readonly credential: string;
  /** `unknown` while a change is in flight, and after one that was not acknowledged. */
  state: 'killed' | 'lifted' | 'unknown';
  busy: boolean;
  /** The number of changes started. */
  changes: number;
  /** The most recent changes, for failure messages. */
  last: readonly string[];
}

const TARGETS = 6;
const CHANGES_SHOWN = 5;
const FOLLOWERS = 8;
const LIST = '/api/v1/kill-list';
/** A gateway reconnects within seconds of its replica's recovery, plus any backoff. */
const CONVERGE_WITHIN_MS = 20_000;
const SHARES = { authenticate: 6, change: 2 };

export class KillListOracle implements Oracle {
  readonly name = 'kill list';
  private readonly targets: Target[] = [];
  private followers: Follower[] = [];

  async begin(world: World): Promise<void> {
    const { replicas } = world.site;
    const { server } = replicas[0]!;
    for (let index = 0; index < TARGETS; index += 1) {
      const device = await server.enroll(`target-${index}`);
      this.targets.push({ ...device, state: 'lifted', busy: false, changes: 0, last: [] });
    }
    const { token } = await newGateway(server);
    this.followers = Array.from({ length: FOLLOWERS }, (_, index) => {
      let turn = index;
      const next = (): HaloServer => {
        turn += 1;
        return replicas[turn % replicas.length]!.server;
      };
      return new Follower(token, next);
    });
  }

  async act(world: World, dice: Dice): Promise<void> {
    const target = dice.pick(this.targets);
    const replica = world.any(dice);
    if (dice.weighted(SHARES) === 'authenticate') await this.authenticate(world, replica, target);
    else if (!target.busy) await this.change(world, replica, target, dice.chance(0.5));
    if (dice.chance(0.01)) dice.pick(this.followers).move();
  }

  async settled(world: World, dice: Dice): Promise<void> {
    for (const target of this.targets) {
      for (const replica of world.site.replicas) {
        await world.retryUntilAvailable(`${target.id} at ${replica.name}`, () =>
          this.authenticate(world, replica, target),
        );
      }
    }
    await this.converged(world, dice);
  }

  async end(): Promise<void> {
    for (const follower of this.followers) follower.stop();
  }

  private async authenticate(
    world: World,
    replica: Replica,
    target: Target,
  ): Promise<HaloResponse | undefined> {
    const { state, changes } = target;
    const answer = await world.call(replica, 'GET', '/api/v1/auth/device', {
      token: target.credential,
    });
    const isSure = changes === target.changes;
    const { status = 503, text = '' } = answer ?? {};
    const known = `${state} (${target.last.join('; ')})`;
    const what = `${replica.name}: ${target.id} is ${known}, but got ${status} ${text}`;
    if (status === 200 && state === 'killed' && isSure) {
      world.fail(what, 'revocations are enforced');
    }
    if (status === 403 && state === 'lifted' && isSure) world.fail(what);
    if (status === 401 || status === 429) world.fail(what);
    return answer;
  }

  private async change(
    world: World,
    replica: Replica,
    target: Target,
    kills: boolean,
  ): Promise<void> {
    target.busy = true;
    target.changes += 1;
    target.state = 'unknown';
    const path = `${LIST}/device/${target.id}`;
    const answer = await (kills
      ? world.admin(replica, 'PUT', path, { reason: 'r' })
      : world.admin(replica, 'DELETE', path));
    if (answer?.status === 200) target.state = kills ? 'killed' : 'lifted';
    const outcome = answer?.json.code ?? answer?.status ?? 'lost';
    const change = `${kills ? 'kill' : 'lift'} at ${replica.name}: ${outcome}`;
    target.last = [...target.last, change].slice(-CHANGES_SHOWN);
    target.busy = false;
  }

  /** Checks that every gateway reaches the newest version and never saw an invalid frame. */
  private async converged(world: World, dice: Dice): Promise<void> {
    const path = `${LIST}/agent/round-${world.round}`;
    const marked = await world.retryUntilAvailable(path, () =>
      world.admin(world.any(dice), 'PUT', path, { reason: 'r' }),
    );
    const { version } = marked?.json ?? { version: 0 };
    const late = (): Follower[] => this.followers.filter(({ list }) => list.version < version);
    await eventually(() => late().length === 0, CONVERGE_WITHIN_MS).catch(() => {
      world.fail(`${late().length} of ${FOLLOWERS} gateways did not reach version ${version}`);
    });
    const name = `agent/round-${world.round}`;
    for (const { list } of this.followers) {
      if (list.version >= version && !list.entries.has(name)) world.fail(`${name} was lost`);
      for (const fault of list.faults.splice(0)) world.fail(`a gateway saw a ${fault}`);
    }
    for (const replica of world.site.replicas) {
      const list = await world.retryUntilAvailable(LIST, () => world.admin(replica, 'GET', LIST));
      if (list && list.json.version < version)
        world.fail(`${replica.name} lost version ${version}`);
    }
  }
}
