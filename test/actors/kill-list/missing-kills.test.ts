import t from 'tap';
import { missingKills } from '#actors/kill-list/decide.js';
import { KILL_LIST_ENTRIES_MAX } from '#actors/kill-list/draft.js';
import { LinkedKillList, targetKey } from '#actors/kill-list/views/state.js';

/** The kills that a list of this size lacks, if its killed user has three more names. */
function missingAt(size: number): string[] {
  const links = { hasLinks: true, namesOf: () => ['ann', 'ann.b', 'ann.c', 'ann.d'] };
  const state = new LinkedKillList(links as never);
  for (let at = 0; at < size; at += 1) {
    const target = at === 0 ? { kind: 'user', id: 'ann' } : { kind: 'agent', id: String(at) };
    state.entries.set(targetKey(target), { ...target, reason: 'A leak.', by: 'ops', atMs: 1 });
  }
  return missingKills(state, 2).map(({ id }) => id);
}

t.test('kills follow a user’s other names only up to the list’s limit', async (t) => {
  t.strictSame(missingAt(1), ['ann.b', 'ann.c', 'ann.d']);
  t.strictSame(missingAt(KILL_LIST_ENTRIES_MAX - 1), ['ann.b']);
  t.strictSame(missingAt(KILL_LIST_ENTRIES_MAX + 1), [], 'repeated kills can exceed the limit');
});
