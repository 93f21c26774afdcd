/** Filters and searches devices through indexes that are built on first use. */

import { countWhile, KeyIndex, type PrefixPage } from '#runtime/collections/key-index.js';
import type { Clock } from '#runtime/time/clock.js';
import { userIn } from '../directory/state.js';
import { userBlockOf } from '../directory/user-block.js';
import type { DeviceStatus, FoundDevice, ListDevices, UserDeviceStatus } from './contract.js';
import { countUnrevoked, revocationOf } from './generations.js';
import { type DevicesState, isKilled, type KnownDevice } from './state.js';

/** With more matches than this, scanning in enrollment order fills a page faster than sorting. */
const CANDIDATES_MAX = 1_000;
const ID_PREFIX = 'dev_';
/** Separates an entry's text from its ordinal; names contain no control characters. */
const END = '\0';
const ORDINAL_DIGITS = 10;

export class DeviceFinder {
  readonly users: KeyIndex;
  private readonly ids: KeyIndex;
  private readonly names: KeyIndex;
  private readonly platforms: KeyIndex;

  constructor(
    readonly state: DevicesState,
    private readonly clock: Clock,
  ) {
    const indexBy = (field: 'name' | 'platform'): KeyIndex =>
      new KeyIndex(state.byId, (id) => {
        const device = state.byId.get(id) as KnownDevice;
        return entryOf(device[field], device.ordinal);
      });
    this.users = new KeyIndex(state.byUser);
    this.ids = new KeyIndex(state.byId);
    this.names = indexBy('name');
    this.platforms = indexBy('platform');
  }

  /** One page in enrollment order, and the ordinal after which the next page begins. */
  async list(page: ListDevices, nowMs: number): Promise<{ found: KnownDevice[]; next?: number }> {
    const found: KnownDevice[] = [];
    let last = page.after;
    for (const ordinal of (await this.candidates(page)) ?? this.all(page.after)) {
      const device = this.state.byOrdinal[ordinal];
      if (device === undefined || !this.matches(device, page, nowMs)) continue;
      if (found.length === page.limit) return { found, next: last };
      found.push(device);
      last = ordinal;
    }
    return { found };
  }

  async search({ prefix, after, limit }: PrefixPage, nowMs: number): Promise<FoundDevice[]> {
    const { state, clock } = this;
    // A cursor into the name index contains `END`; a cursor into the ID index does not.
    const isPastNames = after !== '' && !after.includes(END);
    const names = isPastNames ? [] : await this.names.find({ prefix, after, limit }, clock);
    const rest = { prefix, after: isPastNames ? after : '', limit: limit - names.length };
    const isNew = (id: string): boolean =>
      !state.byId.get(id)?.name.toLowerCase().startsWith(prefix);
    const ids = prefix.startsWith(ID_PREFIX) ? await this.ids.find(rest, clock, isNew) : [];
    return [...names, ...ids].flatMap((place) => {
      const device = place.includes(END)
        ? state.byOrdinal[ordinalIn(place)]
        : state.byId.get(place);
      if (device === undefined) return [];
      return { id: device.id, name: device.name, state: statusOf(state, device, nowMs), place };
    });
  }

  /** Devices choose their own names, so an ID takes precedence, even that of a revoked device. */
  async named(name: string, limit: number): Promise<KnownDevice[]> {
    const { state } = this;
    const identified = state.byId.get(name);
    if (identified !== undefined) return [identified];
    const deviceOf = (entry: string) => state.byOrdinal[ordinalIn(entry)] as KnownDevice;
    const page = { prefix: name.toLowerCase() + END, after: '', limit };
    const isUnrevoked = (entry: string) => revocationOf(state, deviceOf(entry)) === undefined;
    return (await this.names.find(page, this.clock, isUnrevoked)).map(deviceOf);
  }

  private *all(after: number): Generator<number> {
    for (let ordinal = after + 1; ordinal < this.state.nextOrdinal; ordinal += 1) yield ordinal;
  }

  private matches(device: KnownDevice, page: ListDevices, nowMs: number): boolean {
    const { platform, status, prefix } = page;
    if (platform !== undefined && device.platform.toLowerCase() !== platform.toLowerCase())
      return false;
    if (status !== undefined && statusOf(this.state, device, nowMs) !== status) return false;
    if (prefix === undefined || device.user.startsWith(prefix)) return true;
    const isId = prefix.startsWith(ID_PREFIX) && device.id.startsWith(prefix);
    return isId || device.name.toLowerCase().startsWith(prefix);
  }

  /** Sorted ordinals that include the page's matches; undefined if no index narrows them down. */
  private async candidates(page: ListDevices): Promise<readonly number[] | undefined> {
    const { user, prefix, status, after } = page;
    const some =
      (user === undefined ? undefined : this.state.ordinalsOf(user)) ??
      (prefix === undefined ? undefined : await this.withPrefix(prefix)) ??
      (status === undefined ? undefined : this.withStatus(status)) ??
      (await this.withPlatform(page));
    return some?.slice(countWhile(some.length, (at) => (some[at] ?? 0) <= after));
  }

  private async withPrefix(prefix: string): Promise<number[] | undefined> {
    const { clock } = this;
    const page = { prefix, after: '', limit: CANDIDATES_MAX };
    const names = await this.names.find(page, clock);
    const users = await this.users.find(page, clock);
    const ids = prefix.startsWith(ID_PREFIX) ? await this.ids.find(page, clock) : [];
    if ([names, users, ids].some(({ length }) => length === CANDIDATES_MAX)) return undefined;
    return this.ordinals(ids, users, names.map(ordinalIn));
  }

  private withStatus(status: DeviceStatus): number[] | undefined {
    const { revocations, kills, unsettled, directory } = this.state;
    if (status === 'killed') {
      const entries = [...kills.entries.values()];
      const killed = (kind: string): string[] =>
        entries.filter((one) => one.kind === kind).map(({ id }) => id);
      return this.ordinals(killed('device'), killed('user'));
    }
    // Required SCIM provisioning blocks devices without writing revocations.
    if (status === 'active' || directory.isRequired || revocations.size > CANDIDATES_MAX)
      return undefined;
    return this.ordinals([...revocations.keys()], [...unsettled]);
  }

  private async withPlatform(page: ListDevices): Promise<number[] | undefined> {
    const { platform, status, prefix } = page;
    if (platform === undefined) return undefined;
    const isOnlyFilter = status === undefined && prefix === undefined;
    const limit = isOnlyFilter ? page.limit + 1 : CANDIDATES_MAX;
    const range = { prefix: platform.toLowerCase() + END, after: entryOf(platform, page.after) };
    const entries = await this.platforms.find({ ...range, limit }, this.clock);
    return isOnlyFilter || entries.length < limit ? entries.map(ordinalIn) : undefined;
  }

  private ordinals(
    ids: readonly string[],
    users: readonly string[],
    more: readonly number[] = [],
  ): number[] {
    const ofIds = ids.flatMap((id) => this.state.byId.get(id)?.ordinal ?? []);
    const ofUsers = users.flatMap((user) => this.state.ordinalsOf(user));
    return [...new Set([...ofIds, ...ofUsers, ...more])].sort((one, other) => one - other);
  }
}

/** Entries with the same text sort in enrollment order. */
function entryOf(text: string, ordinal: number): string {
  return text.toLowerCase() + END + String(ordinal).padStart(ORDINAL_DIGITS, '0');
}

function ordinalIn(entry: string): number {
  return Number(entry.slice(-ORDINAL_DIGITS));
}

function statusOf(state: DevicesState, device: KnownDevice, nowMs: number): DeviceStatus {
  if (revocationOf(state, device) !== undefined) return 'revoked';
  return isKilled(state, device, nowMs) ? 'killed' : 'active';
}

/** `nowMs` is the storage clock. */
export function standingOf(state: DevicesState, user: string, nowMs: number): UserDeviceStatus {
  const { isProvisioned } = userIn(state.directory, user);
  return {
    state: userBlockOf(state, user, nowMs)?.cause ?? 'active',
    provisioned: isProvisioned,
    devices: countUnrevoked(state, user),
  };
}
