/** Actors of one thread share a view: one replay, one copy, and no weaker freshness. */
import t from 'tap';
import { type ActorContext, MustReopen } from '#runtime/actors/actor.js';
import { CodedError } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import type { SharedStreams } from '#runtime/streams/shared-view.js';
import { StreamHandlers } from '#runtime/streams/stream-handlers.js';
import { systemClock } from '#runtime/time/clock.js';
import { rejectsWith } from '../fixtures/match.js';

interface Entry {
  readonly stream: string;
  readonly id: number;
  readonly key: string;
}

/** A keyed journal whose catch-ups are read when they are requested and delivered by the test. */
class Journal {
  readonly isShared = true;
  epoch = 'first';
  pageMax = 100;
  isManual = false;
  readonly replayed: string[] = [];
  readonly deliveries: Array<() => void> = [];
  fetched = 0;
  private entries: Entry[] = [];
  private lastId = 0;

  append(...keys: string[]): void {
    for (const key of keys) {
      this.lastId += 1;
      const others = this.entries.filter((entry) => entry.key !== key);
      this.entries = [...others, { stream: 'users', id: this.lastId, key }];
    }
  }

  async replay(streams: readonly string[], onRecords: (records: readonly Entry[]) => void) {
    this.replayed.push(...streams);
    if (streams.includes('users')) onRecords(this.entries);
    const cursors = streams.map((name) => [name, { id: name === 'users' ? this.lastId : 0 }]);
    return { epoch: this.epoch, cursors: Object.fromEntries(cursors) };
  }

  async catchUp(position: any) {
    if (position.epoch !== this.epoch) throw new CodedError('history_changed', 'Restored.');
    const newer = this.entries.filter(({ id }) => id > position.cursors.users.id);
    const records = newer.slice(0, this.pageMax);
    this.fetched += records.length;
    const users = { id: records.at(-1)?.id ?? position.cursors.users.id };
    if (this.isManual) await new Promise<void>((resolve) => this.deliveries.push(resolve));
    const reached = { ...position, cursors: { ...position.cursors, users } };
    return { position: reached, records, storeTimeMs: 1, more: newer.length > records.length };
  }

  /** Like an optimistic commit: decides without reading, and then fails. */
  async commit({ position }: any, decide: (locked: any) => unknown): Promise<never> {
    decide({ records: [], position });
    throw new CodedError('store_unavailable', 'Nothing is written here.');
  }

  async replaceEpoch(): Promise<void> {}
}

const usersView: SharedStreams<Set<string>, string, Entry> = {
  streams: ['users'],
  emptyState: () => new Set(),
  apply: (users, { key }) => {
    if (key === 'unknown') throw new CodedError('incompatible', 'An unknown record.');
    users.add(key);
    return key;
  },
};

async function openActor(journal: Journal, shares = [usersView]) {
  const notified: string[] = [];
  const context = { clock: systemClock, publish: () => undefined } as unknown as ActorContext;
  const behavior: any = {
    follows: [],
    writes: [],
    shares,
    inspect: () => ({}),
    emptyState: (views: any) => views.use(usersView, (key: string) => notified.push(key)),
    read: (users: Set<string>) => users,
    needs: () => ({}),
    overlay: () => ({ changes: () => ({}) }),
  };
  const actor = new StreamHandlers<Set<string>, any>('test', behavior, journal, silentLog, context);
  await actor.open();
  const read = async (): Promise<string[]> => {
    await actor.refresh();
    return [...(actor.read('users', undefined) as Set<string>)].sort();
  };
  return { actor, notified, read };
}

t.test('a shared view is replayed once, and each record is fetched and applied once', async (t) => {
  const journal = new Journal();
  journal.append('ann');
  const [one, two] = await Promise.all([openActor(journal), openActor(journal)]);
  t.strictSame(journal.replayed, ['users']);
  t.equal(one.actor.read('users', undefined), two.actor.read('users', undefined));
  journal.append('bob');
  t.strictSame([await one.read(), await two.read()], Array(2).fill(['ann', 'bob']));
  t.equal(journal.fetched, 1);
  journal.append('cy');
  await Promise.all([one.read(), two.read()]);
  t.strictSame(
    [one.notified, two.notified],
    Array(2).fill(['bob', 'cy']),
    'also after concurrent catch-ups',
  );
});

t.test('no actor reads a shared view while another is between two pages', async (t) => {
  const journal = new Journal();
  const [one, two] = await Promise.all([openActor(journal), openActor(journal)]);
  journal.isManual = true;
  journal.append('revoked');
  const slow = two.read();
  // Rewriting the key moves its record to the second page, while the first page's cursor passes its
  // old ID.
  journal.append('a', 'b', 'revoked');
  journal.pageMax = 2;
  const paging = one.read();
  journal.deliveries[1]!();
  await new Promise(setImmediate);
  journal.isManual = false;
  journal.deliveries[0]!();
  t.strictSame(await slow, ['a', 'b', 'revoked']);
  journal.deliveries[2]!();
  t.strictSame(await paging, ['a', 'b', 'revoked']);
});

t.test('a commit that reads nothing does not mark a partial view as complete', async (t) => {
  const journal = new Journal();
  const [one, two] = await Promise.all([openActor(journal), openActor(journal)]);
  const writer = await openActor(journal);
  journal.isManual = true;
  journal.append('revoked');
  const slow = two.read();
  journal.append('a', 'b', 'revoked');
  journal.pageMax = 2;
  const paging = one.read();
  journal.deliveries[1]!();
  await new Promise(setImmediate);
  journal.isManual = false;
  await writer.actor.write([]);
  journal.deliveries[0]!();
  t.strictSame(await slow, ['a', 'b', 'revoked']);
  journal.deliveries[2]!();
  await paging;
});

t.test('a shared view outlives one actor, and is dropped with the last', async (t) => {
  const journal = new Journal();
  const [one, two] = await Promise.all([openActor(journal), openActor(journal)]);
  await one.actor.close();
  const three = await openActor(journal);
  journal.append('ann');
  t.strictSame([await three.read(), one.notified, journal.replayed], [['ann'], [], ['users']]);
  await Promise.all([two.actor.close(), three.actor.close()]);
  await openActor(journal);
  t.strictSame(journal.replayed, ['users', 'users']);
});

t.test('an actor that starts after a restore does not get the old shared view', async (t) => {
  const journal = new Journal();
  const old = await openActor(journal);
  journal.epoch = 'second';
  await rejectsWith(t, openActor(journal), { code: 'store_unavailable' });
  t.strictSame(await (await openActor(journal)).read(), []);
  await rejectsWith(t, old.read(), MustReopen);
});

t.test('a record that a shared view cannot apply stops every actor that uses it', async (t) => {
  const journal = new Journal();
  const [one, two] = await Promise.all([openActor(journal), openActor(journal)]);
  journal.isManual = true;
  const early = two.read();
  journal.isManual = false;
  journal.append('unknown');
  await rejectsWith(t, one.read(), MustReopen);
  journal.deliveries[0]!();
  await rejectsWith(t, early, MustReopen);
});

t.test('an actor cannot share two views of one stream, which have only one cursor', async (t) => {
  const opening = openActor(new Journal(), [usersView, { ...usersView }]);
  await rejectsWith(t, opening, { message: 'An actor follows users twice.' });
});

t.test('inspecting an actor during its replay leaves it the real views', async (t) => {
  const journal = new Journal();
  journal.append('ann');
  let kept = new Set<string>();
  const behavior: any = {
    follows: [],
    writes: [],
    shares: [usersView],
    inspect: () => ({}),
    emptyState: (views: any) => {
      kept = views.use(usersView);
      return {};
    },
  };
  const context = { clock: systemClock, publish: () => undefined } as unknown as ActorContext;
  const actor = new StreamHandlers<object, any>('test', behavior, journal, silentLog, context);
  const replay = journal.replay.bind(journal);
  journal.replay = (...args) => {
    actor.inspect();
    return replay(...args);
  };
  await actor.open();
  t.strictSame([...kept], ['ann']);
});
