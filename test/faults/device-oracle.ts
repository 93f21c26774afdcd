/** Devices: a token enrolls only one, enrollments are durable, and revocations are enforced. */

import { visit } from '../fixtures/http/nginx.js';
import type { HaloResponse } from '../fixtures/programs/halo-server.js';
import type { Dice } from '../simulation/dice.js';
import type { Oracle, World } from './oracle.js';
import type { Replica } from './site.js';

/** A device whose enrollment was acknowledged. */
interface KnownDevice {
  readonly id: string;
  /** Unique to this device. */
  readonly user: string;
  readonly credential: string;
  /** `revoking` from the first revocation request, and `revoked` once one is acknowledged. */
  state: 'enrolled' | 'revoking' | 'revoked';
}

/** An enrollment token, and the devices acknowledged for it. There must be at most one. */
interface KnownToken {
  readonly user: string;
  readonly devices: Set<string>;
}

/** Clients use only recent devices. Otherwise they would rarely hit the ones that are changing. */
const RECENT_MAX = 60;
/** How many devices and tokens are checked on every replica after a round. */
const CHECKED_MAX = 8;

const SHARES = { authenticate: 24, enter: 6, enrol: 6, revoke: 1, deprovision: 1, guess: 2 };

export class DeviceOracle implements Oracle {
  readonly name = 'devices';
  private readonly recent: KnownDevice[] = [];
  private tokens: KnownToken[] = [];
  private users = 0;

  async begin(world: World): Promise<void> {
    for (const replica of world.site.replicas) await this.enrol(world, [replica]);
    if (this.recent.length === 0) throw new Error('no device could be enrolled');
  }

  async act(world: World, dice: Dice): Promise<void> {
    const what = dice.weighted(SHARES);
    const device = dice.pick(this.recent);
    const replica = world.any(dice);
    if (what === 'enrol') await this.enrol(world, this.pickEnrollmentReplicas(world, dice));
    else if (what === 'authenticate') await this.authenticate(world, replica, device);
    else if (what === 'enter') await this.enter(world, device);
    else if (what === 'guess') await this.tryInvalidCredential(world, replica);
    // The first device is never revoked, so that every round ends with an active one.
    else if (device !== this.recent[0]) await this.revoke(world, replica, device, what);
  }

  async settled(world: World): Promise<void> {
    const { tokens } = this;
    this.tokens = [];
    for (const token of tokens) {
      if (token.devices.size > 1)
        world.fail(`${token.user}: one token enrolled ${token.devices.size} devices`);
    }
    const devices = [this.recent[0]!, ...this.recent.slice(-CHECKED_MAX)];
    const checkReplica = async (replica: Replica): Promise<void> => {
      for (const token of tokens.slice(-CHECKED_MAX)) await this.checkListed(world, replica, token);
      for (const device of devices) {
        await world.retryUntilAvailable(`${device.id} at ${replica.name}`, () =>
          this.authenticate(world, replica, device),
        );
      }
    };
    await Promise.all(world.site.replicas.map(checkReplica));
  }

  /** Sometimes picks two replicas to race for one token. At most one may succeed. */
  private pickEnrollmentReplicas(world: World, dice: Dice): Replica[] {
    return dice.chance(0.4) ? [world.any(dice), world.any(dice)] : [world.any(dice)];
  }

  private async enrol(world: World, replicas: readonly Replica[]): Promise<void> {
    this.users += 1;
    const user = `user-${world.round}-${this.users}`;
    const path = '/api/v1/enrollment-tokens';
    const minted = await world.admin(replicas[0]!, 'POST', path, { user });
    if (minted?.status !== 201) return;
    const known: KnownToken = { user, devices: new Set() };
    this.tokens.push(known);
    const body = { token: minted.json.token, name: 'laptop', platform: 'linux' };
    await Promise.all(
      replicas.map(async (replica) => {
        const answer = await world.call(replica, 'POST', '/api/v1/enroll', { body });
        if (answer?.status !== 201) return;
        const { device, credential } = answer.json;
        known.devices.add(device.id);
        this.recent.push({ id: device.id, user, credential, state: 'enrolled' });
        if (this.recent.length > RECENT_MAX) this.recent.splice(1, 1);
      }),
    );
  }

  private async authenticate(
    world: World,
    replica: Replica,
    device: KnownDevice,
  ): Promise<HaloResponse | undefined> {
    const before = device.state;
    const answer = await world.call(replica, 'GET', '/api/v1/auth/device', {
      token: device.credential,
    });
    if (answer) this.checkStatus(world, replica.name, device, before, answer.status, answer.text);
    return answer;
  }

  /** Authenticates through nginx, if it is running. */
  private async enter(world: World, device: KnownDevice): Promise<void> {
    const { nginx } = world.site;
    if (nginx === undefined) return;
    const before = device.state;
    try {
      const { status, text } = await visit(nginx, '/', { bearer: device.credential });
      if (![200, 401, 403, 429, 503].includes(status)) world.fail(`nginx: ${status} ${text}`);
      this.checkStatus(world, 'nginx', device, before, status, text);
    } catch (error) {
      world.fail(`nginx did not respond: ${String(error)}`);
    }
  }

  private checkStatus(
    world: World,
    where: string,
    device: KnownDevice,
    before: KnownDevice['state'],
    status: number,
    text: string,
  ): void {
    const { id, state } = device;
    if (status === 200 && before === 'revoked') {
      world.fail(`${where} allowed the revoked device ${id}`, 'revocations are enforced');
    }
    if (status === 403 && state === 'enrolled') world.fail(`${where} denied ${id}: ${text}`);
    if (status === 401 || status === 429) world.fail(`${where} did not recognize ${id}: ${text}`);
  }

  private async tryInvalidCredential(world: World, replica: Replica): Promise<void> {
    const token = 'halo_device_nobody-has-this-credential-which-is-a-guess-000000';
    const answer = await world.call(replica, 'GET', '/api/v1/auth/device', { token });
    if (answer?.status === 200) {
      world.fail(`${replica.name} accepted an invalid credential`, 'revocations are enforced');
    }
    if (answer?.status === 429)
      world.fail(`${replica.name} rate-limited an address with no failures`);
  }

  /** Revokes the device, or deprovisions its user. */
  private async revoke(
    world: World,
    replica: Replica,
    device: KnownDevice,
    what: 'revoke' | 'deprovision',
  ): Promise<void> {
    if (device.state === 'enrolled') device.state = 'revoking';
    const of = what === 'revoke' ? `devices/${device.id}` : `users/${device.user}`;
    const answer = await world.admin(replica, 'POST', `/api/v1/${of}/${what}`, { reason: 'lost' });
    if (answer?.status === 200) device.state = 'revoked';
  }

  /** Checks a replica's device list for the token's user. */
  private async checkListed(world: World, replica: Replica, token: KnownToken): Promise<void> {
    const path = `/api/v1/devices?user=${token.user}`;
    // An enrollment that is acknowledged while the list is on its way need not be in it.
    const acknowledged = [...token.devices];
    const list = await world.retryUntilAvailable(path, () => world.admin(replica, 'GET', path));
    if (list === undefined) return;
    const listed: string[] = list.json.items.map(({ id }: { id: string }) => id);
    if (listed.length > 1) world.fail(`${token.user}: one token enrolled ${listed.length} devices`);
    for (const id of acknowledged) {
      if (!listed.includes(id)) world.fail(`${replica.name} lost the acknowledged device ${id}`);
    }
  }
}
