/** Devices in the order of their last use. */
import t from 'tap';
import { listByLastSeen } from '#actors/devices/by-last-seen.js';
import type { ListDevices } from '#actors/devices/contract.js';
import { DeviceFinder } from '#actors/devices/finder.js';
import type { DevicesState } from '#actors/devices/views/state.js';
import { systemClock } from '#runtime/time/clock.js';
import { rejectsWith } from '#test/fixtures/match.js';

function finderOf(count: number): DeviceFinder {
  const all = Array.from({ length: count }, (_, at) => ({ ordinal: at + 1, id: `dev_${at + 1}` }));
  const state = { byOrdinal: [undefined, ...all], nextOrdinal: count + 1 };
  return new DeviceFinder(state as unknown as DevicesState, systemClock);
}

t.test('a device that is used between two pages repeats no other', async (t) => {
  const times = new Map([
    ['dev_1', 30],
    ['dev_2', 10],
    ['dev_4', 30],
    ['dev_5', 20],
  ]);
  const list = (page: Omit<ListDevices, 'limit'>) =>
    listByLastSeen(finderOf(5), { lastSeenMs: async () => times }, { limit: 3, ...page }, 0);
  const ordinals = ({ found }: Awaited<ReturnType<typeof list>>) => found.map((one) => one.ordinal);
  t.strictSame(ordinals(await list({ sort: 'seen', after: 0 })), [3, 2, 5]);
  const first = await list({ sort: '-seen', after: 0 });
  t.strictSame(ordinals(first), [4, 1, 5]);
  times.set('dev_5', 99);
  const second = await list({ sort: '-seen', after: first.next!, afterSeenMs: first.nextSeenMs });
  t.strictSame([ordinals(second), second.next], [[2, 3], undefined]);
});

t.test('too many devices are rejected before storage is read', async (t) => {
  const lastSeen = { lastSeenMs: () => Promise.reject(new Error('read')) };
  const page = { sort: 'seen', after: 0, limit: 1 } as const;
  await rejectsWith(t, listByLastSeen(finderOf(10_001), lastSeen, page, 0), {
    code: 'devices_too_many_to_sort',
  });
});
