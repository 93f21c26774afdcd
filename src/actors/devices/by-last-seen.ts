/**
 * Lists devices by last use. Those times change all day and have no index, so each page reads them
 * for every matching device. The cursor holds a time, so a device that moves displaces no other.
 */
import { problemError } from '#runtime/problem.js';
import type { ListDevices } from './contract.js';
import type { DeviceFinder } from './finder.js';
import type { LastSeenTracker } from './last-seen-tracker.js';
import { deviceProblems } from './problems.js';
import type { KnownDevice } from './views/state.js';

/**
 * The maximum number of devices that are sorted. It takes milliseconds, on the thread that
 * authenticates them.
 */
const SORTED_MAX = 10_000;

interface Position {
  readonly seenMs: number;
  readonly ordinal: number;
}

/** Returns one page. A device that was never seen counts as the one that has been idle longest. */
export async function listByLastSeen(
  finder: DeviceFinder,
  lastSeen: Pick<LastSeenTracker, 'lastSeenMs'>,
  page: ListDevices,
  nowMs: number,
): Promise<{ found: KnownDevice[]; next?: number; nextSeenMs?: number }> {
  const all = await finder.list({ ...page, sort: 'enrolled', after: 0, limit: SORTED_MAX }, nowMs);
  if (all.next !== undefined) {
    throw problemError(deviceProblems.devices_too_many_to_sort);
  }
  const times = await lastSeen.lastSeenMs(all.found.map(({ id }) => id));
  const sign = page.sort === '-seen' ? -1 : 1;
  const compare = (one: Position, other: Position): number =>
    sign * (one.seenMs - other.seenMs || one.ordinal - other.ordinal);
  const cursor = { seenMs: page.afterSeenMs ?? 0, ordinal: page.after };
  const later = all.found
    .map((device) => ({ device, seenMs: times.get(device.id) ?? 0, ordinal: device.ordinal }))
    .filter((one) => page.after === 0 || compare(one, cursor) > 0)
    .sort(compare);
  const shown = later.slice(0, page.limit);
  const found = shown.map(({ device }) => device);
  const last = later.length > page.limit ? shown.at(-1) : undefined;
  return last === undefined ? { found } : { found, next: last.ordinal, nextSeenMs: last.seenMs };
}
