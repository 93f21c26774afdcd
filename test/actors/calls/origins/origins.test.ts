/** Spend by repository and client gives the same results on both backends. */
import root from 'tap';
import { calls, type RecordedCall } from '#actors/calls/contract.js';
import { CallDocuments } from '#actors/calls/records/call-documents.js';
import type { Grouping } from '#actors/calls/records/call-store.js';
import { repositoriesFile } from '#actors/calls/settings.js';
import { dailyTotals } from '#actors/calls/state.js';
import { Days } from '#actors/calls/totals/days.js';
import { readSettings } from '#policy/files/settings-file.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import { matches } from '#test/fixtures/match.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';

const WANTED = {
  actors: ['calls'],
  policy: { 'repositories.yaml': 'organizations: [GitHub.com/Acme, git.example.com]' },
} as const;
const NOW_MS = systemClock.wallMs();
const SHOP = 'github.com/acme/shop';

let made = 0;
function call(more: object = {}): RecordedCall {
  made += 1;
  const usage = { model: 'mini', inputTokens: 10, cachedTokens: 4, outputTokens: 2, microusd: 100 };
  const requestId = `req_${String(made).padStart(6, '0')}`;
  return { requestId, atMs: NOW_MS, kind: 'model', outcome: 'ok', user: 'ann', ...usage, ...more };
}

const add = ({ ask }: BackendReplica, ...records: RecordedCall[]) =>
  ask(calls).add({ batchId: records[0]!.requestId, records });

/** The number of calls for each value. */
async function counts({ ask }: BackendReplica, by: 'repository' | 'client', filter = {}) {
  const { items } = await ask(calls).spend({ by: [by], filter });
  return Object.fromEntries(items.map((item) => [item[by] ?? 'none', item.calls]));
}

root.test('an organization is a host with or without a path, in any spelling', async (t) => {
  const read = (text: string) => {
    const issues: PolicyIssue[] = [];
    const { name } = repositoriesFile;
    const found = readSettings([{ name, text }], [repositoriesFile], issues)[name];
    return found ?? issues.map(({ message }) => message);
  };
  for (const written of [
    'github.com/acme',
    'https://GitHub.com/Acme/',
    'git@github.com:acme',
    'github.com/acme/*',
  ]) {
    t.strictSame(read(`organizations: ["${written}"]`), { prefixes: ['github.com/acme/'] });
  }
  for (const text of ['organizations:\n  # - github.com/acme\n', '# nothing\n']) {
    t.strictSame(read(text), { prefixes: [] });
  }
  matches(t, read('organizations: [acme]'), [/a host and path such as github.com\/acme/]);
  matches(t, read(`organizations: [${'a.com,'.repeat(201)}]`), [/at most 200/]);
});

onEachBackend('only configured organizations are named', WANTED, async (one, _, t) => {
  const repositories = [
    SHOP,
    'https://ann:secret@github.com/ACME/Shop.git?token=secret',
    'git.example.com/a/b/c',
    'github.com/acme-secret/shop',
    'github.com/acme/../secret/shop',
    'git.example.com.secret.org/a',
    '=secret()',
    undefined,
  ];
  await add(one, ...repositories.map((repository) => call({ repository })));
  t.strictSame(await counts(one, 'repository'), {
    other: 4,
    [SHOP]: 2,
    'git.example.com/a/b/c': 1,
    none: 1,
  });
  t.notMatch(JSON.stringify(await one.ask(calls).list({ filter: {}, limit: 10 })), /secret/);
});

onEachBackend('a prompt counts once, on any replica', WANTED, async (one, two, t) => {
  const second = one.store.isShared ? two : one;
  const of = (promptId?: string, more = {}) => call({ repository: SHOP, promptId, ...more });
  await Promise.all([
    add(one, of('a'), of('b'), of('a', { model: 'large' })),
    add(second, of('b', { model: 'large' }), of('a')),
  ]);
  const restarted = await one.another();
  const denied = of('c', { inputTokens: 0, cachedTokens: 0, outputTokens: 0, microusd: 0 });
  await add(restarted, of('a'), of('a', { user: 'bob' }), of(undefined), denied);
  const report = (by: Grouping[], filter = {}) => restarted.ask(calls).spend({ by, filter });
  const expected = { microusd: 800, prompts: 3, promptMicrousd: 700, microusdPerPrompt: 233 };
  matches(t, await report(['repository']), {
    items: [{ repository: SHOP, ...expected, cachedShare: 0.4 }],
    total: expected,
  });
  matches(t, (await report(['user'], { repository: SHOP })).items, [
    { user: 'ann', prompts: 2, microusdPerPrompt: 300 },
    { user: 'bob', prompts: 1, microusdPerPrompt: 100 },
  ]);
  matches(t, (await report([])).total, { microusd: 800, prompts: undefined });
});

onEachBackend('a session’s repository labels its user’s calls', WANTED, async (one, two, t) => {
  const set = (session: string, repository?: string) =>
    two.ask(calls).setRepository({ user: 'ann', session, repository });
  const of = (session: string, more = {}) => call({ session, client: 'claude-code', ...more });
  await set('s', SHOP);
  await set('hobby', 'github.com/ann/secret');
  const own = of('s', { repository: 'github.com/acme/web' });
  await add(one, of('s'), of('s', { user: 'bob' }), of('hobby'), of('unknown'), own);
  const expected = { [SHOP]: 1, 'github.com/acme/web': 1, other: 1, none: 2 };
  t.strictSame(await counts(one, 'repository'), expected);
  await set('s');
  await add(one, of('s'));
  t.strictSame(await counts(one, 'repository'), { ...expected, none: 3 }, 'it left the repository');
  for (let at = 0; at < 60; at += 1) await set(`s${at}`, 'github.com/ann/secret');
  const [stored] = await one.store.documents([{ kind: 'call-sessions', id: 'ann' }]);
  t.equal(JSON.parse(stored!.body).length, 50);
  t.notMatch(stored!.body, /secret/);
});

onEachBackend(
  'a session that outlives its client’s version is apart',
  WANTED,
  async (one, _, t) => {
    const of = (session: string, version: number) =>
      call({ session, client: `codex/${version}`, atMs: NOW_MS - 1_000 + made });
    await add(one, of('a', 1), of('b', 1), of('a', 2));
    const restarted = await one.another();
    await add(restarted, of('a', 2), of('b', 2), of('c', 2), of('c', 2));
    t.strictSame(await counts(restarted, 'client'), {
      'codex/1': 2,
      'codex/2 (resumed)': 3,
      'codex/2': 2,
    });
  },
);

onEachBackend('callers cannot create values without bound', WANTED, async (one, _, t) => {
  const many = (user: string, length: number, more = {}) =>
    Array.from({ length }, () =>
      call({ user, repository: `${SHOP}${made}`, client: `codex/${made}`, ...more }),
    );
  const first = many('ann', 30);
  await add(one, ...first);
  const restarted = await one.another();
  await add(restarted, ...many('ann', 5), call({ repository: first[0]!.repository }));
  const repositories = await counts(restarted, 'repository');
  matches(t, repositories, { other: 10, [first[0]!.repository!]: 2 });
  t.equal(Object.keys(repositories).length, 25 + 1);
  t.equal((await counts(restarted, 'client'))['other'], 25);
  await add(restarted, ...Array.from({ length: 45 }, (_, at) => many(`user-${at}`, 25)).flat());
  t.equal(Object.keys(await counts(restarted, 'repository')).length, 1_000 + 1);
  t.equal(Object.keys(await counts(restarted, 'client')).length, 100 + 2);
  await add(restarted, ...many('ann', 1, { atMs: NOW_MS - DAY_MS, client: 'yesterday' }));
  t.equal((await counts(restarted, 'client'))['yesterday'], 1, 'each day has its own limit');
});

onEachBackend('nearly full totals keep every call’s cost', WANTED, async ({ store }, _, t) => {
  const documents = new CallDocuments(store, systemClock, 1);
  const days = new Days('UTC');
  for (const clients of [['a'], ['a', 'b', 'c'], ['d']]) {
    const records = clients.map((client) => call({ client }));
    await documents.add({ batchId: undefined, records: [], totals: dailyTotals(records, days) });
  }
  const day = days.at(NOW_MS);
  matches(t, await documents.spend({ from: day, to: day, by: ['client'], filter: {}, limit: 9 }), [
    { group: ['a'], microusd: 200 },
    { group: [''], microusd: 300 },
  ]);
});
