/** Onboarding and offboarding through the API, and what an auditor finds afterward. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { editOf } from '#actors/edits/file-edits.js';
import { runHalo } from '#apps/halo/program.js';
import { containing, matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup } from '../../fixtures/programs/new-setup.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const SCIM_TOKEN = 'a-scim-token-for-tests-of-40-characters0';
const ROLES = 'halos/policy/roles.yaml';
const setup = await NewSetup.init(t, ['anthropic']);
const directory = join(setup.home, 'halos/policy');
// A small policy loads faster, and these tests load many.
for (const name of readdirSync(directory)) {
  if (/^(hooks.*\.cedar|requests\.yaml|tests\.yaml)$/.test(name)) rmSync(join(directory, name));
}
writeFileSync(join(setup.home, 'scim'), `okta:${SCIM_TOKEN}`, { mode: 0o600 });
setup.edit('halos/server.env', (text) => `${text}HALO_SCIM_TOKEN_FILE=../scim\n`);
await setup.up();

async function provision(type: string, body: object): Promise<any> {
  const headers = { authorization: `Bearer ${SCIM_TOKEN}`, 'content-type': 'application/json' };
  const sent = { method: 'POST', headers, body: JSON.stringify(body) };
  return (await fetch(`${setup.ready.url}/scim/v2/${type}`, sent)).json();
}

const preview = (change: object) => setup.admin('POST', '/policy/edits/preview', { change });

async function apply(change: object, reason: string): Promise<void> {
  const { digest } = await preview(change);
  const applied = await setup.admin('POST', '/policy/edits', { change, digest, reason });
  if (!applied.inEffect) throw new Error(JSON.stringify(applied));
}

/** The reasons of each change that a search finds, oldest first, once there are that many. */
async function reasonsFound(query: string, count: number): Promise<string[][]> {
  let page: any;
  await eventually(async () => {
    page = await setup.admin('GET', `/audit?tail=50&kind=config.changed&${query}`);
    return page.items.length >= count;
  }, 20_000);
  const requests: any[] = page.requests ?? [];
  return page.items
    .map(({ ref }: any) => requests.filter(({ change }) => change === ref).map((one) => one.reason))
    .reverse();
}

const team = (action: string, name: string, more = {}) => ({ team: { action, name, ...more } });
const role = (action: string, name: string) => ({
  role: { action, role: 'admin', kind: 'user', name },
});

await provision('Users', { userName: 'ann' });
const { id: bob } = await provision('Users', { userName: 'bob.meyer' });
const { id: cy } = await provision('Users', { userName: 'cy' });
await provision('Groups', { displayName: 'okta-red', members: [{ value: bob }, { value: cy }] });

t.test('a preview marks unknown names, and a change that denies every call', async (t) => {
  const users = ['ann', 'bob.mayer', 'new-hire'];
  const { consequences, warnings, denials } = await preview(team('create', 'red', { users }));
  t.equal(consequences[0], 'Joining the team: ann, bob.mayer, new-hire.');
  matches(t, warnings, [containing(': bob.mayer (did you mean bob.meyer?), new-hire.')]);
  t.strictSame(denials, []);
  const stranded = await preview(team('update', 'engineering', { models: ['clade*'] }));
  matches(t, stranded.denials.join('\n'), /No model .* will be allowed for: ann/);
  matches(t, (await preview(role('grant', 'bobb'))).warnings, [/not seen.*: bobb/]);
});

t.test('a team lists its members, and why each belongs', async (t) => {
  const lists = { users: ['ann', 'bob.meyer', 'typo'], groups: ['okta-red'], leads: ['bob.meyer'] };
  await apply(team('create', 'red', lists), 'A new team.');
  const { items } = await setup.admin('GET', '/teams?name=red&with=members');
  const member = (user: string, more: object) => {
    return { user, listedAs: [user], groups: [], payingTeam: 'red', state: 'active', ...more };
  };
  t.strictSame(items[0].members, [
    member('ann', { payingTeam: 'engineering' }),
    member('bob.meyer', { groups: ['okta-red'] }),
    member('cy', { listedAs: [], groups: ['okta-red'] }),
    member('typo', { state: 'unseen' }),
  ]);
  t.equal(items.length, 1);
});

t.test('a search by user or team finds each change, with its own request or none', async (t) => {
  await apply(role('grant', 'bob.meyer'), 'On call.');
  const granted = setup.read(ROLES);
  await apply(role('remove', 'bob.meyer'), 'Off call.');
  await reasonsFound('user=bob.meyer', 3);
  // The same text as before, but no one asked for it this time.
  setup.edit(ROLES, () => granted);
  const expected = [['A new team.'], ['On call.'], ['Off call.'], []];
  t.strictSame(await reasonsFound('user=Bob.Meyer', 4), expected);
  t.strictSame(await reasonsFound('target=bob.meyer', 4), expected);
  t.strictSame(await reasonsFound('target=red', 1), [['A new team.']]);
  t.strictSame(await reasonsFound('target=bob', 0), []);
  const { items } = await setup.admin('GET', '/audit?user=cy');
  matches(t, items, [{ kind: 'user.provisioned' }, { kind: 'directory-group.members-changed' }]);
  const access = ['--url', setup.ready.url, '--token-file', setup.ready.adminTokenFile];
  const { out } = await runInProcess(
    (args, console) => runHalo(args, { ...console, columns: 120 }),
    ['audit', 'tail', '--user', 'bob.meyer', '--kind', 'config.changed', ...access],
  );
  matches(
    t,
    out,
    /admin\.users: added bob\.meyer\n.* requested: Grant the role admin .*: On call\./,
  );
});

t.test('a role that is granted and at once removed is in the audit log', async (t) => {
  const reasons = ['First.', 'Second.', 'Third.', 'Fourth.'];
  for (const [at, reason] of reasons.entries()) {
    await apply(role(at % 2 === 0 ? 'grant' : 'remove', 'brief'), reason);
  }
  t.equal((await reasonsFound('user=brief', reasons.length)).length, reasons.length);
});

t.test('the last of 300 names is found, in any letter case', async (t) => {
  const users = Array.from({ length: 300 }, (_, at) => `Contractor.${at}@Vendor.example`);
  const entry = JSON.stringify({ name: 'outside', users });
  setup.edit('halos/policy/teams.yaml', (text) => `${text}  - ${entry}\n`);
  t.strictSame(await reasonsFound('user=contractor.299@vendor.example', 1), [[]]);
});

t.test('a leaver who is still listed is named until the entries are removed', async (t) => {
  const receipt = await setup.admin('POST', '/users/bob.meyer/deprovision', { reason: 'Left.' });
  t.strictSame(receipt.stillListed, [
    { user: 'bob.meyer', role: 'admin' },
    { user: 'bob.meyer', role: 'lead', team: 'red' },
    { user: 'bob.meyer', role: 'member', team: 'red' },
  ]);
  matches(
    t,
    await setup.must('halo', 'user', 'show', 'bob.meyer'),
    /still listed +as a lead of red/,
  );
  const titles = async (): Promise<string[]> =>
    (await setup.admin('GET', '/overview')).problems
      .filter(({ code }: any) => code === 'leaver_still_listed')
      .map(({ title }: any) => title);
  await eventually(async () => (await titles()).length > 0, 20_000);
  matches(t, await titles(), [/^bob\.meyer .* as an administrator and a lead of red$/]);
  matches(t, (await setup.admin('GET', '/teams?name=red&with=size')).items, [{ size: 3 }]);
  await apply(role('remove', 'bob.meyer'), 'Left.');
  await apply(team('update', 'red', { leads: [] }), 'Left.');
  await eventually(async () => (await titles()).length === 0, 20_000);
  const { stillListed } = await setup.admin('GET', '/users/bob.meyer');
  t.strictSame(stillListed, [{ user: 'bob.meyer', role: 'member', team: 'red' }]);
  const change = team('create', 'green', { users: ['bob.meyer'] });
  const { warnings } = await setup.admin('POST', '/policy/edits/preview', { change });
  t.strictSame(warnings, ['These users are deprovisioned: bob.meyer.']);
});

t.test('Git merges changes to the members of neighboring teams', async (t) => {
  const changed = (text: string, name: string, users: string[], action = 'update') =>
    editOf({ team: { action: action as 'update', name, users } }).apply(text, async () => '');
  const oneLine = 'teams:\n  - {name: a, users: [ann]}\n  - {name: b, users: [bob]}\n';
  const created = await changed(await changed('', 'a', ['ann'], 'create'), 'b', ['bob'], 'create');
  const bases = [created, await changed(oneLine, 'a', ['cy']), await changed(oneLine, 'b', ['cy'])];
  for (const base of bases) {
    const ours = await changed(base, 'a', ['ann', 'cy', 'dee']);
    const theirs = await changed(base, 'b', ['bob', 'cy', 'eve']);
    for (const [name, text] of Object.entries({ base, ours, theirs })) {
      writeFileSync(join(setup.home, name), text);
    }
    const merged = runSync('git', ['merge-file', '-p', 'ours', 'base', 'theirs'], {
      cwd: setup.home,
    });
    t.equal(merged.out, await changed(ours, 'b', ['bob', 'cy', 'eve']));
  }
});
