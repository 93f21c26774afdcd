/** Attributes are qualified by schema, so an extension's are never taken for core attributes. */
import t from 'tap';
import { SCIM_TOKEN, startFront } from '#test/fixtures/http/http-front.js';
import { filterBy, type Scim, scimAt } from '#test/fixtures/http/scim-client.js';
import { matches } from '#test/fixtures/match.js';

const CORE = 'urn:ietf:params:scim:schemas:core:2.0:User';
const CORE_GROUP = 'urn:ietf:params:scim:schemas:core:2.0:Group';
const ENTERPRISE = 'urn:ietf:params:scim:schemas:extension:enterprise:2.0:User';
const OWN = 'urn:ietf:params:scim:schemas:extension:acme:2.0:User';
const OWN_GROUP = 'urn:ietf:params:scim:schemas:extension:acme:2.0:Group';

let scim: Scim;
t.before(async () => {
  const front = await startFront();
  t.teardown(() => front.close());
  scim = scimAt(front.url, SCIM_TOKEN);
});

function patch(path: string, ...Operations: readonly object[]): ReturnType<Scim> {
  return scim('PATCH', path, { Operations });
}

t.test('an extension may reuse the names of core attributes', async (t) => {
  const department = { [ENTERPRISE]: { department: 'Sales' } };
  const sent = { userName: 'ann@example.com', externalId: 'e-1', active: true, ...department };
  const { id } = (await scim('POST', '/Users', sent)).json;
  const own = {
    id: 'x',
    userName: 'eve@example.com',
    externalId: 'x',
    active: 'False',
    title: 'x',
  };
  for (const [name, value] of Object.entries(own)) {
    await patch(`/Users/${id}`, { op: 'replace', path: `${OWN}:${name}`, value });
    await patch(`/Users/${id}`, { op: 'replace', path: `${ENTERPRISE}:${name}`, value });
  }
  const all = { ...own, '1st name of ours': 'x' };
  const whole = [{ value: { [OWN]: all, '2nd name': 'x' } }, { path: OWN, value: all }];
  const added = await patch(`/Users/${id}`, ...whole.map((one) => ({ op: 'add', ...one })));
  t.equal(added.status, 200, 'unstored attributes are ignored');
  await patch(`/Users/${id}`, { op: 'remove', path: OWN });
  matches(t, (await scim('GET', `/Users/${id}`)).json, { ...sent, title: undefined });

  const members = [{ value: id }];
  const group = { displayName: 'Staff', externalId: 'g-1', members };
  const path = `/Groups/${(await scim('POST', '/Groups', group)).json.id}`;
  for (const [name, value] of Object.entries({ displayName: 'x', externalId: 'x', members: [] })) {
    t.equal(
      (await patch(path, { op: 'replace', path: `${OWN_GROUP}:${name}`, value })).status,
      204,
    );
  }
  matches(t, (await scim('GET', path)).json, group);

  const found = (kind: string, filter: string) => scim('GET', `/${kind}?${filterBy(filter)}`);
  t.equal((await found('Users', `${CORE}:active eq true`)).json.totalResults, 1);
  t.equal((await found('Users', `${OWN}:active eq true`)).json.scimType, 'invalidFilter');
  t.equal((await found('Groups', `${CORE_GROUP}:displayName eq "staff"`)).json.totalResults, 1);
  t.equal((await found('Groups', `${OWN_GROUP}:displayName eq "staff"`)).status, 400);
  await patch(`/Users/${id}`, { op: 'replace', path: `${CORE}:active`, value: 'False' });
  t.equal((await scim('GET', `/Users/${id}`)).json.active, false);
});

t.test('an extension is selected, excluded and removed by its name', async (t) => {
  const own = { department: 'Sales', employeeNumber: '7' };
  const sent = { userName: 'bob@example.com', name: { givenName: 'Bob' }, [ENTERPRISE]: own };
  const path = `/Users/${(await scim('POST', '/Users', sent)).json.id}`;
  const shown = async (query: string): Promise<string[]> =>
    Object.keys((await scim('GET', `${path}?${query}`)).json).sort();
  for (const name of [ENTERPRISE, `${ENTERPRISE}:department`, `${ENTERPRISE}:manager.value`]) {
    t.strictSame(await shown(`attributes=${CORE}:name.givenName,${name}`), [
      'id',
      'name',
      'schemas',
      ENTERPRISE,
    ]);
  }
  t.notOk((await shown(`excludedAttributes=${ENTERPRISE}`)).includes(ENTERPRISE));
  const parts = await shown(`excludedAttributes=${ENTERPRISE}:department,name.givenName`);
  t.ok(parts.includes(ENTERPRISE) && parts.includes('name'), 'other attributes are kept');
  t.strictSame((await patch(path, { op: 'remove', path: ENTERPRISE })).json.schemas, [CORE]);
});
