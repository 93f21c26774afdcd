/**
 * Complete request sequences of identity providers, taken from Okta's specification test and
 * protocol reference, Entra's tutorial, authentik's client, and third-party reports on JumpCloud
 * and OneLogin.
 */
import t from 'tap';
import { SCIM_TOKEN, startFront } from '#test/fixtures/http/http-front.js';
import { filterBy, type Scim, scimAt } from '#test/fixtures/http/scim-client.js';
import { matches } from '#test/fixtures/match.js';

const CORE = 'urn:ietf:params:scim:schemas:core:2.0:User';
const GROUP = 'urn:ietf:params:scim:schemas:core:2.0:Group';
const PATCH = 'urn:ietf:params:scim:api:messages:2.0:PatchOp';
const LIST = 'urn:ietf:params:scim:api:messages:2.0:ListResponse';

let url = '';
let scim: Scim;
t.before(async () => {
  const front = await startFront();
  t.teardown(() => front.close());
  url = front.url;
  scim = scimAt(url, SCIM_TOKEN);
});

function found(kind: 'Users' | 'Groups', filter: string, more = ''): ReturnType<Scim> {
  return scim('GET', `/${kind}?${filterBy(filter)}${more}`);
}

function patch(path: string, ...Operations: readonly object[]): ReturnType<Scim> {
  return scim('PATCH', path, { schemas: [PATCH], Operations });
}

/** A user resource as most providers send it. */
function profile(userName: string, givenName = 'Test'): Record<string, unknown> {
  return {
    schemas: [CORE],
    userName,
    name: { givenName, familyName: 'User' },
    emails: [{ primary: true, value: userName, type: 'work' }],
    displayName: `${givenName} User`,
    locale: 'en-US',
    groups: [],
    password: '1mz050nq',
    active: true,
  };
}

t.test('Okta: assigned, renamed, unassigned, assigned again, and a pushed group', async (t) => {
  const userName = 'test.user@okta.example';
  const page = '&startIndex=1&count=100';
  const first = await found('Users', `userName eq "${userName}"`, page);
  matches(t, first, { status: 200, json: { schemas: [LIST], totalResults: 0, Resources: [] } });
  const sent = { ...profile(userName), externalId: '00ujl29u0le5T6Aj10h7' };
  const created = await scim('POST', '/Users', sent);
  const { password: _none, ...kept } = sent as Record<string, unknown>;
  matches(t, created, { status: 201, json: kept });
  const path = `/Users/${created.json.id}`;
  matches(t, await scim('POST', '/Users', sent), { status: 409 });
  const { meta: _times, ...read } = (await scim('GET', path)).json;
  const renamed = { ...read, name: { ...read.name, middleName: 'Excited' } };
  matches(t, await scim('PUT', path, renamed), { status: 200, json: renamed });
  const out = await patch(path, { op: 'replace', value: { active: false } });
  matches(t, out, { status: 200, json: { active: false, name: renamed.name } });
  const again = await found('Users', `userName eq "${userName.toUpperCase()}"`, page);
  matches(
    t,
    again.json.Resources,
    [{ id: created.json.id, active: false }],
    'inactive users are listed',
  );
  matches(t, await scim('PUT', path, { ...read, active: true }), { json: { active: true } });

  const pushed = await scim('POST', '/Groups', {
    schemas: [GROUP],
    displayName: 'Push',
    members: [],
  });
  matches(t, pushed, { status: 201, json: { displayName: 'Push', members: [] } });
  const group = `/Groups/${pushed.json.id}`;
  const members = [{ value: created.json.id, display: userName }];
  const named = { op: 'replace', value: { id: pushed.json.id, displayName: 'Push' } };
  t.equal((await patch(group, named)).status, 204, 'sent with each member change');
  const put = await scim('PUT', group, { schemas: [GROUP], displayName: 'Push', members });
  matches(t, put.json.members, members);
  const empty = { members: [], id: pushed.json.id, displayName: 'Push' };
  t.equal((await patch(group, { op: 'replace', value: empty })).status, 204);
  t.strictSame((await scim('GET', group)).json.members, [], '“Push now” of an empty group');
});

t.test('Entra: a connection test, a user cycle and a group cycle', async (t) => {
  const nobody = await found('Users', 'userName eq "5c1e0d5e-0000-4000-8000-000000000000"');
  matches(t, nobody, { status: 200, json: { totalResults: 0, Resources: [] } });
  const userName = 'ann@entra.example';
  const sent = {
    ...profile(userName),
    externalId: 'e-ann',
    meta: { resourceType: 'User' },
    roles: [],
  };
  const { json } = await scim('POST', '/Users', sent);
  const path = `/Users/${json.id}`;
  t.equal((await scim('GET', `/${path}/?aadOptscim062020`)).json.id, json.id, 'slashes and flags');
  const manager = { $ref: `${url}/scim/v2/Users/boss`, value: 'boss' };
  const changed = await patch(
    path,
    { op: 'Replace', path: 'emails[type eq "work"].value', value: 'new@entra.example' },
    { op: 'Replace', path: 'name.familyName', value: 'Updated' },
    { op: 'Add', path: 'manager', value: [manager] },
    { op: 'Add', path: 'nickName', value: 'Babs' },
    { op: 'Replace', path: 'externalId', value: 'e-ann-2' },
    { op: 'Add', path: 'urn:ietf:params:scim:schemas:extension:Own:2.0:User:tag', value: 'x' },
  );
  matches(t, changed.json, {
    externalId: 'e-ann-2',
    nickName: 'Babs',
    name: { familyName: 'Updated' },
    emails: [{ value: 'new@entra.example', type: 'work' }],
    'urn:ietf:params:scim:schemas:extension:enterprise:2.0:User': { manager: { value: 'boss' } },
  });
  const byAddress = await found('Users', 'emails[type eq "work"].value eq "new@entra.example"');
  t.equal(byAddress.json.totalResults, 1);

  const own = 'http://schemas.microsoft.com/2006/11/ResourceManagement/ADSCIM/2.0/Group';
  const created = await scim('POST', '/Groups', {
    schemas: [GROUP, own],
    externalId: 'e-staff',
    displayName: 'Staff',
    meta: { resourceType: 'Group' },
  });
  matches(t, created, { status: 201, json: { displayName: 'Staff', members: [] } });
  const group = `/Groups/${created.json.id}`;
  const value = [{ $ref: null, value: json.id }];
  t.equal((await patch(group, { op: 'Add', path: 'members', value })).status, 204);
  const isIn = `id eq "${created.json.id}" and members eq "${json.id}"`;
  t.equal((await found('Groups', isIn, '&attributes=id')).json.totalResults, 1);
  t.equal((await patch(group, { op: 'Remove', path: 'members', value })).status, 204);
  t.equal((await found('Groups', isIn)).json.totalResults, 0);
  const off = await patch(path, { op: 'Replace', path: 'active', value: 'False' });
  t.equal(off.json.active, false);
  t.equal((await scim('DELETE', path)).status, 204);
  t.equal((await scim('GET', path)).status, 404);
});

t.test('authentik: existing resources are adopted, and updates keep group members', async (t) => {
  const { json: config } = await scim('GET', '/ServiceProviderConfig');
  matches(t, config, { patch: { supported: true }, filter: { supported: true } });
  const userName = 'ann+scim@authentik.example';
  const first = await scim('POST', '/Users', { ...profile(userName), externalId: 'uid' });
  t.equal((await scim('POST', '/Users', { ...profile(userName), externalId: 'uid' })).status, 409);
  const asForm = new URLSearchParams({ filter: `userName eq "${userName}"` });
  const known = await scim('GET', `/Users?${asForm}`);
  t.equal(known.json.Resources[0]?.id, first.json.id);
  const group = { schemas: [GROUP], displayName: 'authentik Admins', externalId: 'pk' };
  const { json } = await scim('POST', '/Groups', group);
  const path = `/Groups/${json.id}`;
  const members = { op: 'add', path: 'members', value: [{ value: first.json.id }] };
  t.equal((await patch(path, members, members)).status, 204, 'idempotent');
  t.equal(
    (await patch(path, { op: 'replace', path: null, value: { ...group, id: json.id } })).status,
    204,
  );
  t.equal(
    (await scim('PUT', path, { ...group, id: json.id })).json.members.length,
    1,
    'members are kept',
  );
});

t.test('JumpCloud: a trial user and group, and then the real ones', async (t) => {
  t.equal((await scim('GET', '/Users?count=1')).json.itemsPerPage, 1);
  t.equal((await scim('GET', '/Groups')).status, 200);
  const trial = profile('trial@jumpcloud.example');
  const { json } = await scim('POST', '/Users', trial);
  t.equal((await scim('PUT', `/Users/${json.id}`, { ...trial, active: false })).json.active, false);
  t.equal((await scim('DELETE', `/Users/${json.id}`)).status, 204);
  const group = (await scim('POST', '/Groups', { displayName: 'Trial', externalId: 'jc-1' })).json;
  const renamed = { op: 'replace', path: 'displayName', value: 'Trial 2' };
  t.equal((await patch(`/Groups/${group.id}`, renamed)).status, 204);
  t.equal(
    (await found('Groups', 'externalId eq "jc-1"')).json.Resources[0]?.displayName,
    'Trial 2',
  );
  t.equal((await scim('DELETE', `/Groups/${group.id}`)).status, 204);
  const recreated = await scim('POST', '/Users', trial);
  matches(t, recreated, { status: 201, json: { active: true } }, 'the address is reused');
});

t.test('OneLogin: a single email instead of a list, and member filters', async (t) => {
  const userName = 'ann@onelogin.example';
  const created = await scim('POST', '/Users', {
    ...profile(userName),
    emails: { value: userName },
  });
  matches(t, created.json.emails, [{ value: userName }]);
  const role = (await scim('POST', '/Groups', { displayName: 'Role' })).json;
  const path = `members[value eq "${created.json.id}"]`;
  t.equal((await patch(`/Groups/${role.id}`, { op: 'add', path })).status, 204);
  t.equal((await scim('GET', `/Groups/${role.id}`)).json.members.length, 1);
  t.equal((await patch(`/Groups/${role.id}`, { op: 'remove', path })).status, 204);
  t.equal((await scim('GET', `/Groups/${role.id}`)).json.members.length, 0);
  const suspended = await patch(`/Users/${created.json.id}`, {
    op: 'replace',
    path: 'active',
    value: false,
  });
  t.equal(suspended.json.active, false);
});

t.test('every schema is listed, and can be fetched by its ID', async (t) => {
  const { json } = await scim('GET', '/Schemas');
  matches(t, json, { schemas: [LIST], totalResults: 3 });
  for (const one of json.Resources) {
    t.strictSame((await scim('GET', `/Schemas/${one.id}`)).json, one);
    t.ok(one.attributes.every(({ mutability }: any) => /^read(Only|Write)$/.test(mutability)));
  }
  t.equal((await scim('GET', '/ResourceTypes')).json.totalResults, 2);
  matches(t, (await scim('GET', '/ResourceTypes/User')).json, { endpoint: '/Users', schema: CORE });
});
