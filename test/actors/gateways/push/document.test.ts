/** The kill list document for polling clients: consistent, and serialized once per version. */
import t from 'tap';
import { KillListDocument } from '#actors/gateways/push/kill-list-document.js';
import { KillListMirror } from '#actors/gateways/push/kill-list-mirror.js';
import type { KillEntry } from '#actors/kill-list/contract.js';
import { matches, rejectsWith } from '#test/fixtures/match.js';

const EPOCH = '0123456789abcdef';

function entry(id: string): KillEntry {
  return { kind: 'agent', id, reason: 'odd', by: 'root', atMs: 1_790_000_000_000 };
}

function at(version: number, ...ids: string[]) {
  return { epoch: EPOCH, version, asOfMs: 1_790_000_000_000 + version, entries: ids.map(entry) };
}

/** A feed that treats the mirror as up to date. */
function feedOf(mirror: KillListMirror) {
  return { mirror, caughtUp: async () => ({ epoch: EPOCH, version: mirror.version }) };
}

t.test('ETag, version and entries stay consistent when the list changes later', async (t) => {
  const mirror = new KillListMirror();
  mirror.replace(at(1, 'one'));
  const document = new KillListDocument(feedOf(mirror));
  const answer = await document.current();
  mirror.replace(at(2, 'one', 'two'));
  t.equal(answer.entityTag, `"${EPOCH}.1"`);
  matches(t, JSON.parse(answer.body(false).toString()), { version: 1, entries: [{ id: 'one' }] });
  t.equal(JSON.parse(answer.body(false).toString()).entries.length, 1);
  const next = await document.current();
  matches(t, JSON.parse(next.body(false).toString()), {
    version: 2,
    entries: [{ id: 'one' }, { id: 'two' }],
  });
});

t.test('each version is serialized once, with a current asOf', async (t) => {
  const mirror = new KillListMirror();
  mirror.replace(at(1, 'one'));
  let listed = 0;
  const list = mirror.list.bind(mirror);
  mirror.list = () => {
    listed += 1;
    return list();
  };
  const document = new KillListDocument(feedOf(mirror));
  const first = JSON.parse((await document.current()).body(false).toString());
  mirror.applyBroadcast({ type: 'unchanged', epoch: EPOCH, version: 1, asOfMs: 1_790_000_005_000 });
  const second = JSON.parse((await document.current()).body(false).toString());
  t.equal(listed, 1);
  t.equal(first.asOf, '2026-09-21T14:13:20.001Z');
  t.equal(second.asOf, '2026-09-21T14:13:25.000Z');
});

t.test('without a list there is no document', async (t) => {
  await rejectsWith(t, new KillListDocument(feedOf(new KillListMirror())).current(), {
    code: 'store_unavailable',
  });
});
