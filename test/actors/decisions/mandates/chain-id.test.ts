/** A mandate's audience stays the same when the start of the audit log is archived. */
import t from 'tap';
import { chainIdOf } from '#actors/decisions/mandates/reads.js';
import type { EvidenceStore } from '#storage/evidence-store.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { rejectsWith } from '#test/fixtures/match.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';
import { audienceOf, BY_ROOT, WANTED } from './fixtures/replicas.js';

keepAlive(t);

onEachBackend('a checkpoint supplies the chain ID', WANTED, async (one, _, t) => {
  const audience = await audienceOf(one);
  const { evidence } = one.store;
  const withoutFirst = {
    page: (after: number, limit: number) => evidence.page(Math.max(after, 0), limit),
    head: () => evidence.head(),
    search: (search) => evidence.search(search),
  } as EvidenceStore;
  await rejectsWith(t, chainIdOf(withoutFirst), { code: 'store_unavailable' });
  await evidence.append({ kind: 'checkpoint', by: BY_ROOT.by });
  t.equal(await chainIdOf(withoutFirst), audience);
});
