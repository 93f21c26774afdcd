/** Contract: leases, and units of work that are fenced by a term. */
import t from 'tap';
import type { ClaimedLease, Fence, LeaseStore } from '#runtime/leases/lease.js';
import { seededRandom } from '#runtime/random.js';
import { STEP_DOWN_PREFIX } from '#storage/lease-table.js';
import { matches } from '../../fixtures/match.js';
import { putValue } from '../../fixtures/stored-values.js';
import type { ContractBackend } from '../contract.js';
import { BRIEF_MS, body, codeOf, LIFE_MS, outlive, pass, unkeyed, View } from './view.js';

const LONG_MS = 60_000;

async function claim(
  leases: LeaseStore,
  holder: string,
  ttlMs = LONG_MS,
  lease = 'l',
): Promise<ClaimedLease> {
  const [answer] = await leases.claim([{ lease, holder }], ttlMs);
  if (answer === undefined) throw new Error('a claim was not answered');
  return answer;
}

export function registerLeases(backend: ContractBackend): void {
  registerClaims(backend);
  registerTakeovers(backend);
  registerFences(backend);
  registerFencedInterleavings(backend);
}

function registerClaims(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: a live lease is exclusive and keeps its token`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const one = opened.leases();
    const other = opened.leases();
    const first = await claim(one, 'a');
    matches(t, first, { lease: 'l', granted: true, holder: 'a', stepDownToken: null });
    t.ok(first.token >= 1 && first.remainingMs > LONG_MS - 5_000 && first.remainingMs <= LONG_MS);
    const denied = await claim(other, 'b');
    matches(t, denied, { granted: false, holder: 'a', token: first.token });
    t.ok(denied.remainingMs > LONG_MS - 10_000, 'reports the remaining time');
    const renewed = await claim(other, 'a', 2 * LONG_MS);
    matches(t, renewed, { granted: true, holder: 'a', token: first.token });
    const [row] = await opened.store.leases();
    matches(t, row, { lease: 'l', holder: 'a', token: first.token });
    t.ok((row?.remainingMs ?? 0) > LONG_MS, 'a renewal lengthens it');
  });

  t.test(`${name}: a claim for many leases returns its results in order`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const leases = opened.leases();
    await claim(leases, 'other', LONG_MS, 'm07');
    const names = Array.from({ length: 50 }, (_, i) => `m${String((i * 7) % 50).padStart(2, '0')}`);
    const claims = names.map((lease) => ({ lease, holder: `h-${lease}` }));
    const answers = await leases.claim(claims, LONG_MS);
    t.strictSame(
      answers.map(({ lease }) => lease),
      names,
    );
    for (const { lease, granted, holder } of answers) {
      t.strictSame([granted, holder], lease === 'm07' ? [false, 'other'] : [true, `h-${lease}`]);
    }
    const rows = await opened.store.leases();
    t.strictSame(
      rows.map(({ lease }) => lease),
      [...names].sort(),
    );
    t.strictSame(await leases.claim([], LONG_MS), []);
  });

  t.test(`${name}: exactly one of twenty concurrent candidates gets a lease`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const candidates = Array.from({ length: 20 }, (_, i) => `c${i}`);
    const stores = candidates.map(() => opened.leases());
    const answers = await Promise.all(candidates.map((who, i) => claim(stores[i]!, who)));
    t.equal(answers.filter(({ granted }) => granted).length, 1);
  });

  t.test(`${name}: a step-down request is returned with the next claim`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const leases = opened.leases();
    const { token } = await claim(leases, 'a');
    await putValue(opened.store, `${STEP_DOWN_PREFIX}l`, String(token), LIFE_MS);
    t.equal((await claim(leases, 'a')).stepDownToken, token);
    t.equal((await claim(leases, 'a', LONG_MS, 'm')).stepDownToken, null, 'of that lease only');
    await outlive(opened);
    t.equal((await claim(leases, 'a')).stepDownToken, null, 'until it expires');
  });
}

function registerTakeovers(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: an expired lease is taken over with a greater token`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const leases = opened.leases();
    const first = await claim(leases, 'a', BRIEF_MS);
    await pass(opened, BRIEF_MS + 50);
    const [row] = await opened.store.leases();
    t.ok((row?.remainingMs ?? 1) <= 0, 'it is listed as expired');
    const second = await claim(leases, 'b', LIFE_MS);
    matches(t, second, { granted: true, holder: 'b' });
    t.ok(second.token > first.token);
    matches(t, await claim(leases, 'a'), { granted: false, holder: 'b', token: second.token });
    await outlive(opened);
    const third = await claim(leases, 'b');
    t.ok(third.granted && third.token > second.token, 'the same holder gets a new term');
  });

  t.test(
    `${name}: a released lease is free immediately; an old term releases nothing`,
    async (t) => {
      const opened = await backend.open();
      t.teardown(() => opened.close());
      const leases = opened.leases();
      const first = await claim(leases, 'a');
      await leases.release([{ ...first, token: first.token + 1 }]);
      await leases.release([{ ...first, holder: 'b' }]);
      matches(t, await claim(leases, 'b'), { granted: false }, 'the term is still active');
      await leases.release([first]);
      const second = await claim(leases, 'b');
      t.ok(second.granted && second.token > first.token);
      await leases.release([first]);
      matches(t, await claim(leases, 'c'), { granted: false, holder: 'b' });
      await leases.release([]);
    },
  );
}

function registerFences(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: a fenced commit succeeds only during its term`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const leases = opened.leases();
    const view = await View.replay(opened.store, ['s']);
    const write = (fence: Fence, value: number): Promise<string | undefined> =>
      codeOf(() =>
        view.commit({ fence }, () => ({
          appends: [unkeyed('s', value)],
          kv: [{ op: 'put', key: `k${value}`, value: 'v', expiresAtMs: null }],
        })),
      );
    const fence = await claim(leases, 'a', LIFE_MS);
    t.equal(await write(fence, 1), undefined);
    t.equal(await write({ ...fence, token: fence.token + 1 }, 2), 'fenced');
    t.equal(await write({ ...fence, holder: 'b' }, 3), 'fenced');
    t.equal(await write({ ...fence, lease: 'never claimed' }, 4), 'fenced');
    await outlive(opened);
    t.equal(await write(fence, 5), 'fenced', 'expired, though unclaimed');
    const next = await claim(leases, 'b');
    t.equal(await write(fence, 6), 'fenced');
    t.equal(await write(next, 7), undefined);
    await leases.release([next]);
    t.equal(await write(next, 8), 'fenced', 'it was released');
    await view.catchUp();
    t.strictSame(view.bodies('s'), [body(1), body(7)], 'fenced writes stored nothing');
    const keys = Array.from({ length: 8 }, (_, i) => `k${i + 1}`);
    t.strictSame([...(await opened.store.kv.get(keys)).keys()].sort(), ['k1', 'k7']);
  });
}

/** The TTL in the random schedule: about as long as a few commits. */
const SHORT_TTL_MS = 40;
const STEPS = 60;

function registerFencedInterleavings(backend: ContractBackend): void {
  t.test(
    `${backend.name}: tokens of fenced writes never decrease in any interleaving`,
    async (t) => {
      const opened = await backend.open();
      t.teardown(() => opened.close());
      const seed = Number(process.env.SEED ?? Math.floor(Math.random() * 1e9));
      const random = seededRandom(seed);
      const writer = async (who: string): Promise<number> => {
        const store = await opened.another();
        const leases = opened.leases();
        const view = await View.replay(store, ['s']);
        let written = 0;
        let term: Fence | undefined;
        for (let step = 0; step < STEPS; step += 1) {
          if (term === undefined || random.fraction() < 0.3) {
            const answer = await claim(leases, who, SHORT_TTL_MS);
            // After a denied claim, keep using the old term: the fence must stop those writes.
            if (answer.granted) term = answer;
          }
          if (random.fraction() < 0.3) await pass(opened, random.fraction() * SHORT_TTL_MS);
          if (term === undefined) continue;
          const fence = term;
          const append = unkeyed('s', fence.token);
          const code = await codeOf(() => view.commit({ fence }, () => ({ appends: [append] })));
          if (code === undefined) written += 1;
          else if (code !== 'fenced') throw new Error(`seed ${seed}: ${code}`);
        }
        return written;
      };
      const written = await Promise.all(['a', 'b', 'c'].map(writer));
      const view = await View.replay(opened.store, ['s']);
      // On a busy machine every short term can expire before its first write.
      await pass(opened, SHORT_TTL_MS + 50);
      const leases = opened.leases();
      for (const who of ['d', 'e']) {
        const fence = await claim(leases, who);
        await view.commit({ fence }, () => ({ appends: [unkeyed('s', fence.token)] }));
        await leases.release([fence]);
        written.push(1);
      }
      const tokens = view.applied.map((record) => JSON.parse(record.body)[2] as number);
      t.equal(
        tokens.length,
        written.reduce((sum, one) => sum + one, 0),
        `seed ${seed}`,
      );
      t.strictSame(
        tokens,
        [...tokens].sort((a, b) => a - b),
        `seed ${seed}`,
      );
      t.ok(new Set(tokens).size > 1, `seed ${seed}: there was more than one term`);
    },
  );
}
