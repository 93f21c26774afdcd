import { hash } from 'node:crypto';
import { secretFindings } from '#actors/findings/contract.js';
import { findingIdOf } from '#actors/findings/ids.js';
import type { FindingReport } from '#client/secret-findings.js';
import { openPage, signIn } from '../../fixtures/identity/signed-in.js';
import { matches } from '../../fixtures/match.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

const ACTORS = ['findings', 'sessions'] as const;
const WANTED = { actors: ACTORS };
const OLD_KEY = Buffer.from('old');
const NEW_KEY = Buffer.from('new');

function note(
  { ask }: BackendReplica,
  user: string,
  secret: string,
  keys = [OLD_KEY],
  hidden?: true,
) {
  const kept = { kind: 'npm token', user, provider: 'anthropic', hidden };
  const report: FindingReport = { ...kept, digest: hash('sha256', secret) };
  const ids = keys.map((key) => findingIdOf(report, key)) as [string];
  return ask(secretFindings).note({
    ...kept,
    ids,
    sealedFingerprints: 'unreadable',
    by: { type: 'gateway', id: 'gw_1' },
  });
}

function list({ ask }: BackendReplica, user?: string, after = '', limit = 200) {
  return ask(secretFindings).list({ user, after, limit });
}

onEachBackend(
  'a user has one finding per secret, across replicas and a key rotation',
  WANTED,
  async (one, two, t) => {
    const first = await Promise.all([note(one, 'ann', 'a'), note(two, 'ann', 'a')]);
    t.strictSame(first.sort(), ['known', 'new']);
    t.equal(await note(two, 'ann', 'a', [NEW_KEY, OLD_KEY]), 'known');
    t.equal(await note(two, 'bob', 'a'), 'new');
    t.equal((await list(one)).length, 2);
  },
);

onEachBackend(
  'a full list says so until it is empty, and pages omit no finding',
  WANTED,
  async (one, two, t) => {
    for (let index = 0; index < 100; index += 1) await note(one, 'ann', `${index}`);
    t.equal(await note(two, 'ann', 'late'), 'full');
    for (const user of ['bob', 'cy', 'di']) await note(one, user, 'a');
    const own = await list(two, 'ann');
    t.strictSame([own.length, own.filter(({ hasMore }) => hasMore).length], [100, 1]);
    const paged = [];
    for (let page = await list(two, undefined, '', 2); page.length > 0;) {
      paged.push(...page);
      page = await list(two, undefined, page.at(-1)!.id, 2);
    }
    t.equal(paged.length, 103);
    t.strictSame(paged, await list(two));
    const { id } = own.find(({ hasMore }) => hasMore)!;
    await one
      .ask(secretFindings)
      .close({ id, resolution: 'harmless', isForEveryone: false, by: { type: 'admin', id: 'a' } });
    t.equal((await list(two, 'ann')).filter(({ hasMore }) => hasMore).length, 1);
    t.equal(await note(two, 'ann', 'late'), 'new');
  },
);

onEachBackend(
  'a user sees and closes only their own, and it stays closed',
  WANTED,
  async (one, two, t) => {
    const send = await openPage(t, two, ACTORS);
    const { secret } = await signIn(two, 'ann');
    await Promise.all([note(one, 'ann', 'a'), note(one, 'bob', 'b')]);
    const path = '/api/v1/secret-findings';
    const { items } = (await send(secret, 'GET', path)).json;
    matches(t, items, [{ user: 'ann', kind: 'npm token' }]);
    t.equal((await send(secret, 'GET', `${path}?user=bob`)).status, 403);
    const close = async (id: string) =>
      (await send(secret, 'POST', `${path}/${id}/close`, { resolution: 'rotated' })).status;
    const [ofBob] = await list(one, 'bob');
    t.strictSame([await close(ofBob!.id), await close(items[0].id)], [404, 200]);
    t.equal(await note(one, 'ann', 'a'), 'known');
    t.strictSame(await list(one), [ofBob]);
    await note(one, 'ann', 'a', [OLD_KEY], true);
    const hidden = (await send(secret, 'GET', `${path}?state=hidden`)).json.items;
    matches(t, hidden, [{ id: items[0].id }], 'if it is hidden later, it can still be marked');
  },
);

onEachBackend(
  'hidden secrets leave the open ones all their capacity',
  WANTED,
  async (one, two, t) => {
    const hide = (secret: string) => note(one, 'ann', secret, [OLD_KEY], true);
    const hidden = () => two.ask(secretFindings).listHidden({ user: 'ann', after: '', limit: 500 });
    for (let index = 0; index < 102; index += 1) await hide(`${index}`);
    t.strictSame([await hide('0'), await note(two, 'ann', 'leaked')], ['known', 'new']);
    t.equal(await note(two, 'ann', '0'), 'new');
    t.strictSame([(await list(two)).length, (await hidden()).length], [2, 101]);
  },
);

onEachBackend(
  'a user marks only their own values, and only for their own calls',
  WANTED,
  async (one, two, t) => {
    const send = await openPage(t, two, ACTORS);
    const { secret } = await signIn(two, 'ann');
    const findings = one.ask(secretFindings);
    const { version } = await findings.createFingerprintKey('key');
    await Promise.all([note(one, 'ann', 'a', [OLD_KEY], true), note(one, 'bob', 'b')]);
    const page = { after: '', limit: 9 };
    const [own] = await findings.listHidden(page);
    const [ofBob] = await list(one);
    const pathOf = (finding: any, end: string) => `/api/v1/secret-findings/${finding.id}/${end}`;
    const close = async (finding: any, everyone?: boolean) =>
      (await send(secret, 'POST', pathOf(finding, 'close'), { resolution: 'harmless', everyone }))
        .status;
    t.strictSame([await close(ofBob), await close(own, true)], [404, 403]);
    t.equal(await close(own), 409, 'a value without a readable fingerprint is not called marked');

    const mark = ({ id }: any, isForEveryone: boolean) => {
      const fingerprints = { own: `own ${id}`, shared: `shared ${id}` };
      const by = { type: 'admin', id: 'a' };
      return findings.close({ id, resolution: 'harmless', fingerprints, isForEveryone, by });
    };
    const unmark = async (finding: any) =>
      (await send(secret, 'DELETE', pathOf(finding, 'harmless'))).status;
    await Promise.all([mark(own, false), mark(ofBob, false)]);
    t.not((await two.ask(secretFindings).fingerprintKey())?.version, version);
    t.strictSame([await unmark(ofBob), await unmark(own), await unmark(own)], [404, 200, 404]);
    matches(t, await list(two, 'ann'), [{ id: own!.id, harmless: undefined }], 'it is open');
    await mark(own, true);
    await mark(own, false);
    t.equal(await unmark(own), 404, 'a mark for everyone is an administrator’s');
    t.strictSame((await two.ask(secretFindings).harmlessFingerprints()).toSorted(), [
      `own ${ofBob!.id}`,
      `shared ${own!.id}`,
    ]);
  },
);

onEachBackend(
  'replicas that create the key concurrently agree on it',
  WANTED,
  async (one, two, t) => {
    const create = ({ ask }: BackendReplica, key: string) =>
      ask(secretFindings).createFingerprintKey(key);
    const [first, second] = await Promise.all([create(one, 'first'), create(two, 'second')]);
    t.strictSame(first, second);
  },
);
