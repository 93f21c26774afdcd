/** Matching changes of the policy with their requests, in records as release 1.5 wrote them. */
import t from 'tap';
import { partyMatcher } from '#actors/audit-chain/reading/party-filter.js';
import { buildIndex, mayMatch } from '#actors/audit-retention/reading/archive-index.js';
import { textDigest } from '#actors/edits/text-digest.js';
import { changeRequests } from '#apps/server/edits/change-requests.js';
import { changeLines, originLines } from '#policy/changes/setting-changes.js';

const START_MS = Date.parse('2026-03-01T12:04:50Z');
const FILE = 'teams.yaml';

const requested = (edit: string, after: string) => ({
  kind: 'policy.edit-requested',
  by: { type: 'user', id: 'ann' },
  data: {
    edit,
    file: FILE,
    summary: 'Change the team red',
    method: 'pull-request',
    reason: edit,
    after: textDigest(after),
  },
});
const ended = (edit: string, outcome = 'applied') => ({
  kind: 'policy.edit-ended',
  data: { edit, file: FILE, outcome },
});
/** The policy's digest stands for the text of its file. */
const changed = (digest: string, after = '…\nBob@Example.com', team = 'red') => ({
  kind: 'config.changed',
  data: {
    source: 'policy',
    digest,
    commit: 'c0ffee',
    changes: [{ setting: `${FILE}: teams[${team}].users`, before: '…', after }],
  },
});

/** Each event comes with its time in seconds. Returns the reasons found for each change. */
async function reasonsIn(events: readonly (readonly [number, any])[]): Promise<string[][]> {
  const records = events.map(([seconds, event], seq) => {
    const atMs = START_MS + seconds * 1_000;
    const text = JSON.stringify({ seq, ref: `ev_${seq}`, at: new Date(atMs), ...event });
    return { seq, ref: `ev_${seq}`, atMs, kind: event.kind, text };
  });
  const tail = async ({ kind, target, fromMs = 0, untilMs = Infinity, limit }: any) => ({
    records: records
      .filter((one) => one.kind === kind && one.atMs >= fromMs && one.atMs < untilMs)
      .filter(({ text }) => partyMatcher({ target })(text))
      .reverse()
      .slice(0, limit),
  });
  const policy = async (text: string) => [{ name: FILE, text }];
  const context: any = {
    ask: () => ({ tail, policy }),
    clock: { wallMs: () => START_MS, monotonicMs: () => 0 },
  };
  const found = await changeRequests(context, records as any);
  return records
    .filter(({ kind }) => kind === 'config.changed')
    .map(({ ref }) => found.filter(({ change }) => change === ref).map(({ reason }) => reason));
}

t.test('each pull request belongs to the change that deployed it', async (t) => {
  const events = [
    [-86_400, requested('one', 'with one')],
    [-3_600, requested('two', 'with two')],
    [-60, requested('closed', 'by hand')],
    [-30, ended('closed', 'abandoned')],
    [0, changed('with one')],
    [2, ended('one')],
    [20, changed('by hand')],
    [40, ended('two')],
    [41, changed('with one, two and the change by hand')],
  ] as const;
  t.strictSame(await reasonsIn(events), [['one'], [], ['two']]);
});

t.test('pull requests that are deployed together share their change', async (t) => {
  const events = [
    [-20, requested('one', 'with one')],
    [-10, requested('two', 'with two')],
    [0, changed('with both')],
    [1, ended('one')],
    [1, ended('two')],
  ] as const;
  t.strictSame(await reasonsIn(events), [['one', 'two']]);
});

t.test('a change of another team is not taken for the request, however near it is', async (t) => {
  const events = [
    [-20, requested('one', 'with one')],
    [0, changed('by hand', 'bob', 'blue')],
    [8, ended('one')],
    [20, changed('with one and the change by hand')],
  ] as const;
  t.strictSame(await reasonsIn(events), [[], ['one']]);
});

t.test('an archive’s index has the names in a change', async (t) => {
  const index = buildIndex([JSON.stringify(changed('a'))], '');
  const filters = [{ user: 'bob@example.com' }, { target: 'red' }, { target: 'blue' }];
  t.strictSame(
    filters.map((filter) => mayMatch(index, filter)),
    [true, true, false],
  );
});

t.test('a long change is described from the searched name, with its commit', async (t) => {
  const record = changed('a', 'a\nb\nc\nd\nBob');
  t.strictSame(changeLines(record, 'bob'), [
    `${FILE}: teams[red].users: added Bob, a, b and 2 more`,
  ]);
  t.strictSame(originLines(record), ['Git commit c0ffee']);
});
