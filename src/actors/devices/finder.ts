/**
 * Filters, sorts and searches the devices in memory, for the API's lists and the console's search.
 * Its indexes are built on first use. A device's ordinal is its number in enrollment order, and
 * serves as the cursor of a page.
 */

import { countWhile, KeyIndex, type PrefixPage } from '#runtime/collections/key-index.js';
import { TEXT_END as END, hasPart } from '#runtime/collections/part-index.js';
import type { Clock } from '#runtime/time/clock.js';
import { userBlockOf } from '../directory/user-block.js';
import { userIn } from '../directory/views/state.js';
import type { DeviceStatus, FoundDevice, ListDevices, UserDeviceStatus } from './contract.js';
import { countUnrevoked, revocationOf } from './generations.js';
import { ID_PREFIX, matchesText } from './text-match.js';
import { type DevicesState, isKilled, type KnownDevice } from './views/state.js';

/** With more matches than this, scanning in enrollment order fills a page faster than sorting. */
const CANDIDATES_MAX = 1_000;
const ORDINAL_DIGITS = 10;

export class DeviceFinder {
  readonly users: KeyIndex;
  private readonly ids: KeyIndex;
  private readonly names: KeyIndex;
  private readonly owners: KeyIndex;
  private readonly platforms: KeyIndex;

  constructor(
    readonly state: DevicesState,
    private readonly clock: Clock,
  ) {
    const indexBy = (field: 'name' | 'user' | 'platform'): KeyIndex =>
      new KeyIndex(state.byId, (id) => {
        const device = state.byId.get(id) as KnownDevice;
        return entryOf(device[field], device.ordinal);
      });
    this.users = new KeyIndex(state.byUser);
    this.ids = new KeyIndex(state.byId);
    this.names = indexBy('name');
    this.owners = indexBy('user');
    this.platforms = indexBy('platform');
  }

  /** One page in the requested order, and the ordinal of the device after which the next begins. */
  async list(page: ListDevices, nowMs: number): Promise<{ found: KnownDevice[]; next?: number }> {
    const found: KnownDevice[] = [];
    let last = page.after;
    for (const ordinal of await this.inOrder(page, nowMs)) {
      const device = this.state.byOrdinal[ordinal];
      if (device === undefined || !this.matches(device, page, nowMs)) continue;
      if (found.length === page.limit) return { found, next: last };
      found.push(device);
      last = ordinal;
    }
    return { found };
  }

  /** Finds devices by a part of the name, and then by the beginning of the ID. */
  async search(page: PrefixPage, nowMs: number): Promise<FoundDevice[]> {
    const { state, clock } = this;
    const { part = '', after, limit } = page;
    // A cursor into the name index contains `END`; a cursor into the ID index does not.
    const isPastNames = after !== '' && !after.includes(END);
    const names = isPastNames ? [] : await this.names.find(page, clock);
    const rest = { prefix: part, after: isPastNames ? after : '', limit: limit - names.length };
    const isNew = (id: string): boolean =>
      !hasPart(state.byId.get(id)?.name.toLowerCase() ?? '', part);
    const ids = part.startsWith(ID_PREFIX) ? await this.ids.find(rest, clock, isNew) : [];
    return [...names, ...ids].flatMap((place) => {
      const device = place.includes(END)
        ? state.byOrdinal[ordinalIn(place)]
        : state.byId.get(place);
      if (device === undefined) return [];
      return { id: device.id, name: device.name, state: statusOf(state, device, nowMs), place };
    });
  }

  /**
   * Finds the devices that a name denotes. Devices choose their own names, so an ID takes
   * precedence, even that of a revoked device.
   */
  async named(name: string, limit: number): Promise<KnownDevice[]> {
    const { state } = this;
    const identified = state.byId.get(name);
    if (identified !== undefined) return [identified];
    const deviceOf = (entry: string) => state.byOrdinal[ordinalIn(entry)] as KnownDevice;
    const page = { prefix: name.toLowerCase() + END, after: '', limit };
    const isUnrevoked = (entry: string) => revocationOf(state, deviceOf(entry)) === undefined;
    return (await this.names.find(page, this.clock, isUnrevoked)).map(deviceOf);
  }

  /** Ordinals after the cursor. They include the page's matches, and the next one if any. */
  private async inOrder(page: ListDevices, nowMs: number): Promise<Iterable<number>> {
    const { byOrdinal } = this.state;
    const { sort = 'enrolled', after, limit } = page;
    const isDescending = sort.startsWith('-');
    const field = sort.replace('-', '') as 'enrolled' | 'name' | 'user';
    const some = await this.candidates(page);
    if (field === 'enrolled') {
      if (some === undefined) return this.all(after, isDescending);
      if (!isDescending)
        return some.slice(countWhile(some.length, (at) => (some[at] ?? 0) <= after));
      return some.filter((ordinal) => after === 0 || ordinal < after).reverse();
    }
    const entryAt = (ordinal: number): string =>
      entryOf(byOrdinal[ordinal]?.[field] ?? '', ordinal);
    const last = after === 0 ? '' : entryAt(after);
    if (some !== undefined) {
      const isLater = (entry: string) =>
        last === '' || (isDescending ? entry < last : entry > last);
      const sorted = some.map(entryAt).filter(isLater).sort().map(ordinalIn);
      return isDescending ? sorted.reverse() : sorted;
    }
    const entries = await (field === 'name' ? this.names : this.owners).find(
      { prefix: '', after: last, limit: limit + 1, isDescending },
      this.clock,
      (entry) => this.matches(byOrdinal[ordinalIn(entry)] as KnownDevice, page, nowMs),
    );
    return entries.map(ordinalIn);
  }

  private *all(after: number, isDescending: boolean): Generator<number> {
    const { nextOrdinal } = this.state;
    if (isDescending) {
      for (let at = Math.min(after || nextOrdinal, nextOrdinal) - 1; at > 0; at -= 1) yield at;
    } else for (let at = after + 1; at < nextOrdinal; at += 1) yield at;
  }

  private matches(device: KnownDevice, page: ListDevices, nowMs: number): boolean {
    const { platform, status } = page;
    if (platform !== undefined && device.platform.toLowerCase() !== platform.toLowerCase())
      return false;
    if (status !== undefined && statusOf(this.state, device, nowMs) !== status) return false;
    return matchesText(device, page);
  }

  /** Sorted ordinals that include the page's matches; undefined if no index narrows them down. */
  private async candidates(page: ListDevices): Promise<readonly number[] | undefined> {
    const { user, prefix = '', part, status } = page;
    return (
      (user === undefined ? undefined : this.state.ordinalsOf(user)) ??
      (prefix || part ? await this.withText(prefix, part) : undefined) ??
      (status === undefined ? undefined : this.withStatus(status)) ??
      (await this.withPlatform(page))
    );
  }

  private async withText(prefix: string, part = ''): Promise<number[] | undefined> {
    const page = { prefix, part: prefix ? '' : part, after: '', limit: CANDIDATES_MAX };
    const names = await this.names.find(page, this.clock);
    if (names.length === CANDIDATES_MAX) return undefined;
    const users = await this.users.find(page, this.clock);
    const idPage = { ...page, prefix: prefix || part, part: '' };
    const ids = idPage.prefix.startsWith(ID_PREFIX) ? await this.ids.find(idPage, this.clock) : [];
    if (users.length === CANDIDATES_MAX || ids.length === CANDIDATES_MAX) return undefined;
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
    const { platform, status, prefix, part, sort = 'enrolled' } = page;
    if (platform === undefined) return undefined;
    const isInOrder = sort === 'enrolled';
    const isOnlyFilter = isInOrder && status === undefined && !prefix && !part;
    const limit = isOnlyFilter ? page.limit + 1 : CANDIDATES_MAX;
    const range = {
      prefix: platform.toLowerCase() + END,
      after: entryOf(platform, isInOrder ? page.after : 0),
    };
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

/**
 * Builds an index entry from a text and the device's ordinal, so that equal texts sort in
 * enrollment order.
 */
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

/** Returns a user's status and number of devices. `nowMs` is the storage clock. */
export function standingOf(state: DevicesState, user: string, nowMs: number): UserDeviceStatus {
  const { isProvisioned } = userIn(state.directory, user);
  return {
    state: userBlockOf(state, user, nowMs)?.cause ?? 'active',
    provisioned: isProvisioned,
    devices: countUnrevoked(state, user),
  };
}
