/** SCIM on two replicas: races, tokens, limits and a database outage. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { filterBy, type Scim, scimAt } from '#test/fixtures/http/scim-client.js';
import { matches } from '#test/fixtures/match.js';
import { type HaloCluster, startHaloCluster } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '#test/fixtures/programs/halo-server.js';

const NEXT_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
const SOON_MS = 30_000;

let halo: HaloCluster;
let tokenFile = '';
let token = '';
let services: readonly [Scim, Scim];
t.before(async () => {
  halo = await startHaloCluster(0);
  // The first replica creates this file.
  tokenFile = join(halo.installation.directory, 'scim-tokens');
  while (halo.servers.length < 2) await halo.add(['--scim-token-file', tokenFile]);
  token = readFileSync(tokenFile, 'utf8').trim();
  services = halo.servers.map(({ url }) => scimAt(url, token)) as unknown as typeof services;
});
t.teardown(() => halo.stop());

t.test('of 50 concurrent creations of one user, one succeeds', async (t) => {
  const spellings = ['ann@example.com', 'Ann@Example.com', ' ANN@example.com '];
  const responses = await Promise.all(
    Array.from({ length: 50 }, (_, at) =>
      services[at % 2]!('POST', '/Users', { userName: spellings[at % 3] }),
    ),
  );
  const created = responses.filter(({ status }) => status === 201);
  t.equal(created.length, 1);
  const rejected = responses.filter(({ status }) => status === 409);
  t.equal(rejected.length, 49);
  t.ok(rejected.every(({ json }) => json.scimType === 'uniqueness'));
  const found = await services[1]('GET', `/Users?${filterBy('userName eq "ann@example.com"')}`);
  t.strictSame(
    found.json.Resources.map(({ id }: any) => id),
    created.map(({ json }) => json.id),
  );
});

t.test('a group with 20,000 member entries is accepted, and a member removed', async (t) => {
  const [one, two] = services;
  const ids: string[] = [];
  const create = async (): Promise<void> => {
    while (ids.length < 300) {
      const at = ids.push('') - 1;
      ids[at] = (await one('POST', '/Users', { userName: `member-${at}` })).json.id;
    }
  };
  await Promise.all(Array.from({ length: 30 }, create));
  // Each user is listed many times, because only the request size matters.
  const members = Array.from({ length: 20_000 }, (_, at) => ({
    value: ids[at % ids.length],
    $ref: `https://halo.example.com/scim/v2/Users/${ids[at % ids.length]}`,
    display: `Somebody With A Long Name ${at}`,
  }));
  const created = await one('POST', '/Groups', { displayName: 'Everybody', members });
  t.equal(created.status, 201);
  t.equal(created.json.members.length, ids.length);
  const path = `/Groups/${created.json.id}`;
  const Operations = [{ op: 'Remove', path: 'members', value: [{ value: ids[0] }] }];
  t.equal((await two('PATCH', path, { Operations })).status, 204);
  t.equal((await one('GET', path)).json.members.length, ids.length - 1);
  t.match(await shownUser('member-1'), /^groups +Everybody$/m);
  t.notMatch(await shownUser('member-0'), /^groups/m);
});

/** The CLI's output for that user. */
async function shownUser(user: string): Promise<string> {
  let shown = '';
  const environment = {
    HALO_URL: halo.servers[1]!.url,
    HALO_TOKEN_FILE: halo.installation.tokenFile,
  };
  const out = (text: string): void => {
    shown += text;
  };
  t.equal(await runHalo(['user', 'show', user], { environment, out, err: out }), 0);
  return shown;
}

// Runs before the next test, which gets this address rate limited on every replica.
t.test('a missing token file is created, and without the option SCIM gets 401', async (t) => {
  t.match(token, /^halo_scim_\w+$/);
  const created = await services[1]('POST', '/Users', { userName: 'zoe' });
  t.equal(created.json.meta.location, `${halo.servers[1]!.url}/scim/v2/Users/${created.json.id}`);
  t.equal(created.headers.get('location'), created.json.meta.location);
  const without = await halo.add();
  t.teardown(() => without.stop('SIGKILL'));
  t.equal((await scimAt(without.url, token)('GET', '/Users')).status, 401);
  matches(t, (await without.admin('GET', '/api/v1/users/zoe')).json, { active: true });
});

t.test('a valid token works from a rate-limited address, and can be replaced', async (t) => {
  const [server] = halo.servers as [HaloServer];
  const failedAttempt = (): Promise<number> =>
    scimAt(server.url, 'halo_scim_guess')('GET', '/Users').then(({ status }) => status);
  const codes = new Set<number>();
  for (let attempts = 0; attempts < 15; attempts += 1) codes.add(await failedAttempt());
  t.strictSame([...codes], [401, 429], 'failures are counted');
  t.equal((await services[0]('GET', '/Users?count=1')).status, 200);
  t.equal((await server.admin('GET', '/v1/status')).status, 200, 'admins are not blocked');

  writeFileSync(tokenFile, `okta:${NEXT_TOKEN}\nentra:viewer:${token}\n`);
  const nextUser = scimAt(server.url, NEXT_TOKEN);
  await eventually(async () => (await nextUser('GET', '/Users')).status === 200, SOON_MS);
  t.equal((await services[0]('GET', '/Users')).status, 200);
  const rejected = await services[0]('POST', '/Users', { userName: 'eve' });
  t.equal(rejected.status, 403, 'viewers are read-only');
  writeFileSync(tokenFile, `okta:${token}\n`);
  await eventually(async () => (await nextUser('GET', '/Users')).status !== 200, SOON_MS);
});

// Runs last, because the other tests need the database.
t.test('without the database, a SCIM client is asked to retry', async (t) => {
  const [one] = services;
  const sent = async (): Promise<void> => {
    const responses = await Promise.all([
      one('POST', '/Users', { userName: 'late' }),
      one('GET', `/Users?${filterBy('userName eq "ann@example.com"')}`),
    ]);
    for (const { status, headers, json } of responses) {
      t.equal(status, 503);
      t.ok(Number(headers.get('retry-after')) > 0);
      matches(t, json, { status: '503', schemas: ['urn:ietf:params:scim:api:messages:2.0:Error'] });
    }
  };
  await halo.cluster.server.halt('immediate');
  await sent();
  await halo.cluster.server.restart();
  await eventually(async () => {
    return (await one('POST', '/Users', { userName: 'late' })).status !== 503;
  }, SOON_MS);
});
