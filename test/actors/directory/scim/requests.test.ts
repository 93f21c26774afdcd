/** Individual requests that identity providers send in practice. */
import t from 'tap';
import { ADMIN_TOKEN, SCIM_TOKEN, startFront } from '#test/fixtures/http/http-front.js';
import { filterBy, type Scim, scimAt } from '#test/fixtures/http/scim-client.js';
import { matches } from '#test/fixtures/match.js';

const CORE = 'urn:ietf:params:scim:schemas:core:2.0:User';
const ENTERPRISE = 'urn:ietf:params:scim:schemas:extension:enterprise:2.0:User';
const ERROR = 'urn:ietf:params:scim:api:messages:2.0:Error';

let url = '';
let scim: Scim;
t.before(async () => {
  const front = await startFront();
  t.teardown(() => front.close());
  url = front.url;
  scim = scimAt(url, SCIM_TOKEN);
});

let people = 0;

async function person(more: object = {}): Promise<any> {
  people += 1;
  const userName = `ann-${people}@example.com`;
  const created = await scim('POST', '/Users', { schemas: [CORE], userName, ...more });
  if (created.status !== 201) throw new Error(JSON.stringify(created.json));
  return created.json;
}

function patch(path: string, ...Operations: readonly object[]): ReturnType<Scim> {
  return scim('PATCH', path, { Operations });
}

/** The user as the admin API returns it. */
async function userStatus(userName: string): Promise<any> {
  const headers = { authorization: `Bearer ${ADMIN_TOKEN}` };
  const response = await fetch(`${url}/api/v1/users/${encodeURIComponent(userName)}`, { headers });
  return response.json();
}

t.test('all ways to deactivate a user are equivalent, and show in the user’s status', async (t) => {
  const ways: Readonly<Record<string, (one: any) => ReturnType<Scim>>> = {
    'Entra’s text': ({ id }) =>
      patch(`/Users/${id}`, { op: 'Replace', path: 'active', value: 'False' }),
    'a path in another case': ({ id }) =>
      patch(`/Users/${id}`, { op: 'replace', path: 'Active', value: false }),
    'an object without a path': ({ id }) =>
      patch(`/Users/${id}`, { op: 'replace', value: { active: false } }),
    'a PUT': ({ id, userName }) => scim('PUT', `/Users/${id}`, { userName, active: false }),
    'a DELETE': ({ id }) => scim('DELETE', `/Users/${id}`),
  };
  for (const [way, send] of Object.entries(ways)) {
    const one = await person();
    matches(t, await userStatus(one.userName), { active: true, generation: 0 });
    const { status, json } = await send(one);
    t.equal(status, way === 'a DELETE' ? 204 : 200, way);
    t.equal(json?.active, way === 'a DELETE' ? undefined : false);
    const by = { active: false, generation: 1, by: 'okta', ref: /^ev_/ };
    matches(t, await userStatus(one.userName), by, way);
    if (way === 'a DELETE') continue;
    const { id, userName } = one;
    const later = await scim('PUT', `/Users/${id}`, { userName, title: 'Dr.' });
    matches(
      t,
      later.json,
      { active: false, title: 'Dr.' },
      'omitting `active` does not reactivate',
    );
    matches(t, (await scim('PUT', `/Users/${id}`, { userName, active: true })).json, {
      active: true,
    });
    matches(t, await userStatus(userName), { active: true, generation: 1 });
  }
});

t.test('attributes are stored as sent, and secrets are not stored', async (t) => {
  const sent = {
    password: 'secret',
    displayName: 'Ann',
    emails: [{ value: 'ann@work.example', type: 'work', primary: true }],
    name: { givenName: 'Ann', familyName: 'Lee' },
    roles: [],
    favouriteColour: 'blue',
    [ENTERPRISE]: { department: 'IT', manager: 'm-1' },
  };
  const one = await person(sent);
  const { emails, name } = sent;
  const kept = { emails, name, [ENTERPRISE]: { department: 'IT', manager: { value: 'm-1' } } };
  matches(t, one, { ...kept, schemas: [CORE, ENTERPRISE], active: true });
  for (const gone of ['password', 'roles', 'favouriteColour']) t.notOk(gone in one, gone);

  const path = `/Users/${one.id}`;
  const several = {
    displayName: 'Ann L.',
    'name.givenName': 'Anna',
    id: 'x',
    [`${ENTERPRISE}:department`]: 'HR',
  };
  const { json } = await patch(
    path,
    { op: 'replace', value: several },
    { op: 'Replace', path: 'emails[type eq "work"].value', value: 'anna@work.example' },
    { op: 'Add', path: 'phoneNumbers[type eq "mobile"].value', value: '555' },
    { op: 'Add', path: `${ENTERPRISE}:employeeNumber`, value: 7 },
    { op: 'add', path: 'companyName', value: 'nobody keeps it' },
    { op: 'add', path: 'urn:ietf:params:scim:schemas:extension:Own:2.0:User:active', value: false },
    { op: 'remove', path: 'emails', value: [] },
    {
      op: 'add',
      path: 'emails',
      value: [{ value: 'a@home.example', type: 'home', primary: true }],
    },
    { op: 'remove', path: 'name.familyName' },
  );
  matches(t, json, {
    id: one.id,
    active: true,
    displayName: 'Ann L.',
    name: { givenName: 'Anna' },
    emails: [
      { value: 'anna@work.example', type: 'work', primary: false },
      { value: 'a@home.example', type: 'home', primary: true },
    ],
    phoneNumbers: [{ value: '555', type: 'mobile' }],
    [ENTERPRISE]: { department: 'HR', employeeNumber: '7', manager: { value: 'm-1' } },
  });
  t.notOk('familyName' in json.name);
  t.strictSame((await scim('GET', path)).json, json, 'GET returns the same resource');
  t.strictSame((await scim('GET', `${path}?attributes=userName,name.givenName`)).json, {
    schemas: json.schemas,
    id: json.id,
    userName: json.userName,
    name: json.name,
  });
});

t.test('filters find resources and report correct totals', async (t) => {
  const emails = { value: 'A+b@work.example', type: 'work' };
  const one = await person({ externalId: 'e-1', emails });
  const found = async (filter: string, more = ''): Promise<any> =>
    (await scim('GET', `/Users?${filterBy(filter)}${more}`)).json;
  for (const filter of [
    `userName eq "${one.userName.toUpperCase()}"`,
    `${CORE}:userName eq "${one.userName}" and active eq true`,
    'externalId eq "e-1"',
    'emails[type eq "work"].value eq "a+b@work.example"',
    'emails.value Eq "a+b@work.example"',
    `id eq "${one.id}"`,
  ]) {
    const answer = await found(filter);
    matches(t, answer, { totalResults: 1, itemsPerPage: 1, startIndex: 1 }, filter);
    t.equal(answer.Resources[0]?.id, one.id, filter);
  }
  const nobody = { totalResults: 0, itemsPerPage: 0, Resources: [] };
  matches(t, await found('userName eq "nobody@example.com"'), nobody, 'no match is not a 404');
  matches(t, await found('userName eq "ann-1@example.com" and externalId eq "e-1"'), nobody);
  const written = await scim('GET', '/Users?filter=emails.value%20eq%20%22a+b@work.example%22');
  t.equal(written.json.totalResults, 1, '+ is literal if spaces are %20');
  const asForm = await scim('GET', '/Users?filter=externalId+eq+%22e-1%22');
  t.equal(asForm.json.totalResults, 1, '+ is a space in form encoding');

  const all = (await scim('GET', '/Users')).json;
  t.ok(all.totalResults > 5);
  const second = (await scim('GET', '/Users?startIndex=2&count=2&sortBy=userName')).json;
  matches(t, second, { totalResults: all.totalResults, itemsPerPage: 2, startIndex: 2 });
  t.strictSame(second.Resources, all.Resources.slice(1, 3), 'page order is stable');
  matches(t, (await scim('GET', '/Users?count=0')).json, {
    totalResults: all.totalResults,
    Resources: [],
  });
  matches(t, (await scim('GET', '/Users?startIndex=5000')).json, { itemsPerPage: 0 });
});

t.test('members are added and removed independently of each other', async (t) => {
  const a = await person();
  const b = await person();
  const c = await person();
  const members = [{ value: a.id }, { value: b.id }];
  const created = await scim('POST', '/Groups', { displayName: 'Ops', externalId: 'g-1', members });
  t.equal(created.status, 201);
  const path = `/Groups/${created.json.id}`;
  const namesOf = async (): Promise<string[]> =>
    (await scim('GET', path)).json.members.map(({ display }: any) => display);
  const change = async (
    why: string,
    expected: readonly any[],
    ...operations: readonly object[]
  ) => {
    t.equal((await patch(path, ...operations)).status, 204, why);
    t.strictSame(
      await namesOf(),
      expected.map(({ userName }) => userName),
      why,
    );
  };
  const value = [{ $ref: null, value: a.id }];
  await change('Entra removes one', [b], { op: 'Remove', path: 'members', value });
  const out = { op: 'remove', path: `members[value eq "${b.id}"]` };
  await change('Okta changes two at once', [c], out, {
    op: 'add',
    path: 'members',
    value: [{ value: c.id, display: 'C' }],
  });
  const unknown = await patch(
    path,
    { op: 'add', path: 'members', value },
    {
      op: 'add',
      path: 'members',
      value: [{ value: 'nobody' }],
    },
  );
  matches(t, unknown, { status: 400, json: { scimType: 'invalidValue' } });
  t.strictSame(await namesOf(), [c.userName], 'the patch is atomic');
  await change('an empty list names nobody', [c], { op: 'remove', path: 'members', value: [] });
  await change('OneLogin adds by a filter', [c, a], {
    op: 'add',
    path: `members[value eq "${a.id}"]`,
  });
  await change('and others without a path', [c, a, b], { op: 'add', value: { members } });
  await change('a replacement names all', [a], { op: 'replace', path: 'members', value });
  const renamed = { op: 'replace', value: { id: created.json.id, displayName: 'Operations' } };
  await change('Okta renames, and names the id', [a], renamed);
  const put = await scim('PUT', path, { displayName: 'Ops 2' });
  matches(t, put.json, { displayName: 'Ops 2', externalId: 'g-1', members: [{ value: a.id }] });
  t.strictSame((await scim('GET', `/Users/${a.id}`)).json.groups[0].display, 'Ops 2');
  t.strictSame((await userStatus(a.userName)).groups, ['Ops 2']);

  const short = (
    await scim('GET', `/Groups?excludedAttributes=members&${filterBy('displayName eq "ops 2"')}`)
  ).json;
  t.equal(short.totalResults, 1);
  t.notOk('members' in short.Resources[0]);
  const both = filterBy(`id eq "${created.json.id}" and members eq "${a.id}"`);
  t.equal((await scim('GET', `/Groups?${both}`)).json.totalResults, 1);
  await scim('DELETE', `/Users/${a.id}`);
  t.strictSame(await namesOf(), [], 'a deleted user is in no group');
  await change('a deleted user can be removed', [], { op: 'Remove', path: 'members', value });
  t.equal((await scim('DELETE', path)).status, 204);
  t.equal((await scim('GET', path)).status, 404);
});

t.test('invalid requests get SCIM error responses', async (t) => {
  const one = await person();
  const path = `/Users/${one.id}`;
  const op = (name: string, value?: unknown) => patch(path, { op: 'replace', path: name, value });
  const { userName } = one;
  const addresses = Array.from({ length: 101 }, (_, at) => {
    return { op: 'add', path: 'emails', value: `ann-${at}@example.com` };
  });
  const cases: readonly (readonly [string, number, string | undefined, ReturnType<Scim>])[] = [
    ['a duplicate user', 409, 'uniqueness', scim('POST', '/Users', { userName: ` ${userName} ` })],
    ['nobody', 400, 'invalidValue', scim('POST', '/Users', { active: true })],
    ['an id', 400, 'mutability', op('id', 'x')],
    ['a prototype', 400, 'invalidPath', op('__proto__.x', 'y')],
    ['not a boolean', 400, 'invalidValue', op('active', 'maybe')],
    ['too many addresses', 400, 'invalidValue', patch(path, ...addresses)],
    ['an unknown id', 404, undefined, scim('GET', '/Users/nobody')],
    ['an unknown path', 404, undefined, scim('GET', '/Persons')],
    ['another method', 405, undefined, scim('POST', path, {})],
    ['an unknown filter', 400, 'invalidFilter', scim('GET', `/Users?${filterBy('title eq "x"')}`)],
    ['no filter', 400, 'invalidFilter', scim('GET', `/Users?${filterBy('userName eq')}`)],
    ['deep brackets', 400, 'invalidFilter', scim('GET', `/Users?${filterBy('('.repeat(999))}`)],
    ['a list', 400, 'invalidSyntax', scim('POST', '/Users', [])],
  ];
  for (const [what, status, scimType, sent] of cases) {
    const answer = await sent;
    t.equal(answer.status, status, what);
    matches(t, answer.headers.get('content-type'), 'application/scim+json');
    matches(t, answer.json, { schemas: [ERROR], status: String(status) }, what);
    t.equal(answer.json.scimType, scimType, what);
    t.ok(answer.json.detail, what);
  }
  t.strictSame((await scim('GET', path)).json, one, 'nothing was changed');
  for (const authorization of ['something', `Bearer ${ADMIN_TOKEN}`, '']) {
    const response = await fetch(`${url}/scim/v2/Users`, { headers: { authorization } });
    t.equal(response.status, 401);
    matches(t, await response.json(), { schemas: [ERROR], status: '401' });
  }
});
