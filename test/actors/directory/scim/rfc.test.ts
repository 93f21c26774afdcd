/** Filters and PATCH requests do what RFC 7644 §3.4.2.2 and §3.5.2 specify, or are rejected. */
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { SCIM_TOKEN, startFront } from '#test/fixtures/http/http-front.js';
import { filterBy, type Scim, scimAt } from '#test/fixtures/http/scim-client.js';
import { matches } from '#test/fixtures/match.js';

const ENTERPRISE = 'urn:ietf:params:scim:schemas:extension:enterprise:2.0:User';
const WORK = { value: 'w@example.com', type: 'work', display: 'Work', primary: true };
const HOME = { value: 'h@example.com', type: 'home' };
const PROFILE = {
  title: 'Dr.',
  externalId: 'x',
  name: { givenName: 'Ann', familyName: 'Lee' },
  emails: [WORK, HOME],
  addresses: [{ locality: 'Oslo' }, { locality: 'Rome' }],
  [ENTERPRISE]: { department: 'IT' },
};

let scim: Scim;
t.before(async () => {
  const front = await startFront();
  t.teardown(() => front.close());
  scim = scimAt(front.url, SCIM_TOKEN);
});

let created = 0;

async function create(kind: 'Users' | 'Groups', fields: object = {}): Promise<any> {
  created += 1;
  const name = { [kind === 'Users' ? 'userName' : 'displayName']: `name-${created}` };
  const externalId = 'externalId' in fields ? { externalId: `id-${created}` } : {};
  const { status, json } = await scim('POST', `/${kind}`, { ...name, ...fields, ...externalId });
  if (status !== 201) throw new Error(JSON.stringify(json));
  return json;
}

function pathOf({ id, meta }: any): string {
  return `/${meta.resourceType}s/${id}`;
}

function patch(resource: object, ...Operations: readonly unknown[]): ReturnType<Scim> {
  return scim('PATCH', pathOf(resource), { Operations });
}

async function read(resource: object): Promise<any> {
  return (await scim('GET', pathOf(resource))).json;
}

t.test('strings in a filter are JSON strings', async (t) => {
  for (const literal of [
    String.raw`"CORP\\ann"`,
    String.raw`"zo\u00eb"`,
    String.raw`"a\/b \"c\" \\"`,
    '"((((((((((((x] and y[.z"',
  ]) {
    const { id } = await create('Users', { userName: JSON.parse(literal) });
    const { json } = await scim('GET', `/Users?${filterBy(`userName eq ${literal} and id pr`)}`);
    matches(t, json, { totalResults: 1, Resources: [{ id }] }, literal);
  }
  const user = await create('Users', { emails: [{ value: 'a\\b&c' }, HOME] });
  const path = String.raw`emails[value eq "a\\b\u0026c"]`;
  t.strictSame((await patch(user, { op: 'remove', path })).json.emails, [HOME]);
});

t.test('every condition of a filter counts, or the filter is rejected', async (t) => {
  const emails = [
    { value: 'one@f.example', type: 'work' },
    { value: 'two@f.example', type: 'home' },
  ];
  await create('Users', { userName: 'null', emails });
  for (const [filter, expected] of [
    ['emails[type eq "work"].value eq "one@f.example"', 1],
    ['emails[type eq "work"].value eq "two@f.example"', 0],
    ['emails[type eq "HOME" and value eq "two@f.example"]', 1],
    ['emails[value eq "one@f.example" and value eq "two@f.example"]', 0],
    ['emails.type eq "work" and emails.value eq "two@f.example"', 1],
    ['emails.type eq "other" and emails.value eq "two@f.example"', 0],
    ['emails[type eq "work"]', 'invalidFilter'],
    ['emails.type pr', 'invalidFilter'],
    ['emails[nothing eq "x" and value eq "one@f.example"]', 'invalidFilter'],
    ['userName eq null', 'invalidFilter'],
    ['userName eq 1e3', 'invalidFilter'],
    ['active eq "maybe"', 'invalidFilter'],
    [String.raw`userName eq "a\q"`, 'invalidFilter'],
    ['userName eq "a" or userName eq "b"', 'invalidFilter'],
  ] as const) {
    const { json } = await scim('GET', `/Users?${filterBy(filter)}`);
    t.equal(json.totalResults ?? json.scimType, expected, filter);
  }
});

t.test('a PATCH changes exactly its target', async (t) => {
  const work = 'emails[type eq "work"]';
  const fresh = { value: 'n@example.com', type: 'work' };
  const phone = { type: 'work', value: '1' };
  const cases: ReadonlyArray<[op: string, path: string, value: unknown, changed: object]> = [
    ['remove', 'title', 'Prof.', { title: undefined }],
    ['remove', 'name', { givenName: 'Bo' }, { name: undefined }],
    ['replace', 'name', { givenName: null }, { name: { familyName: 'Lee' } }],
    ['replace', 'name', {}, {}],
    ['add', 'name', { unknown: 'x' }, {}],
    ['replace', work, fresh, { emails: [fresh, HOME] }],
    ['replace', work, null, { emails: [HOME] }],
    ['add', 'emails', [{ value: WORK.value, type: 'work' }], {}],
    ['add', 'emails', [fresh, fresh], { emails: [WORK, HOME, fresh] }],
    ['remove', 'emails', [{}], {}],
    ['remove', 'addresses', [{ locality: 'Oslo' }], { addresses: [{ locality: 'Rome' }] }],
    ['remove', 'addresses.locality', undefined, { addresses: undefined }],
    ['replace', 'phoneNumbers[type eq "work"].value', '1', { phoneNumbers: [phone] }],
    ['replace', ENTERPRISE, null, { [ENTERPRISE]: undefined }],
  ];
  for (const [op, path, value, changed] of cases) {
    const user = await create('Users', PROFILE);
    const { json } = await patch(user, { op, path, value });
    const expected = JSON.stringify({ ...user, ...changed, meta: 0, schemas: 0 });
    const label = `${op} ${path} ${JSON.stringify(value)}`;
    t.strictSame({ ...json, meta: 0, schemas: 0 }, JSON.parse(expected), label);
  }
});

t.test('a PATCH that cannot do what the RFC specifies changes nothing', async (t) => {
  const user = await create('Users', PROFILE);
  const other = await create('Users');
  const group = await create('Groups', { members: [{ value: user.id }] });
  const member = `members[value eq "${other.id}"]`;
  const twoPrimary = [WORK, { ...HOME, primary: true }];
  const cases: ReadonlyArray<[object, string, string | undefined, unknown, string]> = [
    [user, 'add', 'title', undefined, 'invalidValue'],
    [user, 'replace', 'externalId', undefined, 'invalidValue'],
    [user, 'replace', 'emails', twoPrimary, 'invalidValue'],
    [user, 'replace', ENTERPRISE, 'text', 'invalidValue'],
    [user, 'replace', 'emails[type eq "other"].value', 'x', 'noTarget'],
    [user, 'remove', undefined, undefined, 'noTarget'],
    [user, 'remove', 'userName', 'renamed', 'mutability'],
    [user, 'remove', 'active', undefined, 'mutability'],
    [user, 'replace', 'userName.first', 'renamed', 'invalidPath'],
    [group, 'add', 'members', [{ value: other.id, operation: 'delete' }], 'invalidValue'],
    [user, 'replace', 'title.short', 'x', 'invalidPath'],
    [user, 'remove', 'externalId[value eq "other"]', undefined, 'invalidPath'],
    [user, 'remove', 'emails[type eq "work" and type eq "home"]', undefined, 'invalidPath'],
    [group, 'replace', 'members', undefined, 'invalidValue'],
    [group, 'replace', member, { value: user.id }, 'invalidPath'],
    [group, 'add', member, { value: user.id }, 'invalidPath'],
    [group, 'remove', 'displayName', 'renamed', 'mutability'],
    [group, 'replace', 'displayName.x', 'renamed', 'invalidPath'],
  ];
  for (const [resource, op, path, value, scimType] of cases) {
    const before = await read(resource);
    const response = await patch(resource, { op, path, value });
    matches(t, response, { status: 400, json: { scimType } }, `${op} ${path}`);
    t.strictSame(await read(resource), before);
  }
});

t.test('adding what is already there keeps lastModified', async (t) => {
  const user = await create('Users', PROFILE);
  const members = [{ value: user.id }];
  const group = await create('Groups', { members });
  await sleep(5);
  await patch(user, { op: 'add', value: { title: 'Dr.', name: { givenName: 'Ann' } } });
  await patch(group, { op: 'add', path: 'members', value: members });
  t.strictSame([(await read(user)).meta, (await read(group)).meta], [user.meta, group.meta]);
  await patch(user, { op: 'replace', path: 'active', value: false });
  await patch(group, { op: 'remove', path: 'members' });
  for (const one of [user, group])
    t.not((await read(one)).meta.lastModified, one.meta.lastModified);
});

t.test('a group PATCH that requests attributes returns them', async (t) => {
  const group = await create('Groups');
  const Operations = [{ op: 'replace', path: 'displayName', value: 'Renamed' }];
  const response = await scim('PATCH', `${pathOf(group)}?attributes=displayName`, { Operations });
  matches(t, response, { status: 200, json: { displayName: 'Renamed', members: undefined } });
});

t.test('an entry that cannot be resolved does not keep a member in a group', async (t) => {
  const ann = await create('Users');
  const bob = await create('Users');
  const eve = await create('Users');
  const taken = (await create('Groups')).displayName;
  const list = (...ids: string[]): object[] => ids.map((value) => ({ value }));
  const remove = { op: 'remove', path: `members[value eq "${ann.id}"]` };
  const add = (value: unknown): object => ({ op: 'add', path: 'members', value });
  const cases: ReadonlyArray<[label: string, body: object, status: number, left: any[]]> = [
    ['unknown id', { Operations: [add(list('nested', eve.id)), remove] }, 204, [bob, eve]],
    ['unknown id in a PUT', { members: list(bob.id, 'nested') }, 200, [bob]],
    ['malformed member', { Operations: [add([{}, ...list(eve.id)]), remove] }, 400, [bob]],
    ['malformed member in a PUT', { members: [null, ...list(bob.id, eve.id)] }, 400, [bob]],
    ['malformed operation', { Operations: [{ op: 'move' }, remove] }, 400, [bob]],
    ['name conflict', { displayName: taken, members: list(bob.id) }, 409, [bob]],
    ['removed and added again', { Operations: [remove, add(list(ann.id)), 7] }, 400, [ann, bob]],
    ['no readable member', { members: [{ id: ann.id }] }, 400, [ann, bob]],
  ];
  for (const [label, body, status, left] of cases) {
    const group = await create('Groups', { members: list(ann.id, bob.id) });
    const method = 'Operations' in body ? 'PATCH' : 'PUT';
    const sent = { displayName: group.displayName, ...body };
    t.equal((await scim(method, pathOf(group), sent)).status, status, label);
    const ids = (await read(group)).members.map(({ value }: any) => value);
    t.strictSame(ids.sort(), left.map(({ id }) => id).sort(), label);
  }
});

t.test('an invalid attribute does not keep a user active', async (t) => {
  const off = { op: 'replace', path: 'active', value: 'False' };
  const taken = (await create('Users')).userName;
  for (const [body, status] of [
    [{ Operations: [{ op: 'replace', path: 'emails[type eq "x"].value', value: 'y' }, off] }, 400],
    [{ Operations: [{ op: 'replace', value: { 'a[': 1, 'b[c]': 1, active: false } }] }, 400],
    [{ userName: 'valid', title: 'Prof.', name: 7, active: false }, 400],
    [{ userName: taken, title: 'Prof.', active: false }, 409],
  ] as const) {
    const user = await create('Users', PROFILE);
    const response = await scim('Operations' in body ? 'PATCH' : 'PUT', pathOf(user), body);
    matches(t, response, { status, json: { detail: /removals in this request were applied/ } });
    matches(t, await read(user), { active: false, title: 'Dr.', userName: user.userName });
  }
  const user = await create('Users');
  t.equal((await patch(user, off, { ...off, value: true }, 7)).status, 400);
  t.equal((await read(user)).active, true, 'the last value in the request counts');
});
