/**
 * Requests without a version wait while a real server is stopped. Of each that can both give access
 * and take it away, only what it takes away applies when the server resumes.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { scimRoutes } from '#actors/directory/scim/http/routes.js';
import { ROUTES } from '#apps/server/routes.js';
import { STALL_MS } from '#http/front/stall-watch.js';
import { scimOf } from '../../fixtures/http/scim-client.js';
import { matches } from '../../fixtures/match.js';
import {
  afterOutage,
  HaloServer,
  newInstallation,
  pause,
} from '../../fixtures/programs/halo-server.js';

const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
const BUDGETS = `budgets:
  - {name: spend, unit: tokens, period: total, limit: 10, subjects: user}
  - {name: cap, per: prompt, unit: tokens, limit: 10}`;
const reason = 'A test.';
const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString();

const installation = newInstallation();
const path = (name: string): string => join(installation.directory, name);
mkdirSync(path('policy'));
writeFileSync(path('policy/budgets.yaml'), BUDGETS);
writeFileSync(path('policy/teams.yaml'), 'signInMaxAge: 30d\nteams: []');
writeFileSync(path('policy/roles.yaml'), 'viewer: {users: [bob]}\n');
writeFileSync(path('scim'), `okta:${SCIM_TOKEN}\n`);
const options = ['--policy-dir', path('policy'), '--scim-token-file', path('scim')];
const server = await HaloServer.start(installation, ['--data-dir', path('data')], options);
t.teardown(() => server.stop('SIGKILL'));
const scim = scimOf(server, SCIM_TOKEN);
const admin = (method: string, url: string, body?: object) =>
  server.admin(method, `/api/v1${url}`, body);

async function must(sending: Promise<{ status: number; json: any }>): Promise<any> {
  const { status, json } = await sending;
  if (status >= 300) throw new Error(`${status} ${JSON.stringify(json)}`);
  return json;
}

const person = async (userName: string, active = true): Promise<string> =>
  (await must(scim('POST', '/Users', { userName, active }))).id;
const members = (...ids: string[]) => ids.map((value) => ({ value }));
const group = async (displayName: string, ...ids: string[]): Promise<string> =>
  (await must(scim('POST', '/Groups', { displayName, members: members(...ids) }))).id;
const patch = (url: string, ...Operations: object[]) => scim('PATCH', url, { Operations });
const isActive = async (id: string) => (await must(scim('GET', `/Users/${id}`))).active;
const membersOf = async (id: string): Promise<string[]> =>
  ((await must(scim('GET', `/Groups/${id}`))).members ?? []).map(({ value }: any) => value);
const limitPath = (user: string) => `/budgets/spend/limits/${user}`;
const setLimit = (user: string, limit: number) => admin('PUT', limitPath(user), { limit, reason });
const kill = (agent: string, hours: number, query = '') =>
  admin('PUT', `/kill-list/agent/${agent}${query}`, { reason, expiresAt: inHours(hours) });

const ann = await person('ann');
const bob = await person('bob');
const cat = await person('cat');
const leaver = await person('leaver', false);
const leaving = await person('leaving');
const patched = await group('patched', ann);
const replaced = await group('replaced', ann, bob);
const shrunk = await group('shrunk', ann, bob);
const renamed = await group('renamed', ann);
const annsDevice = await server.enroll('ann');
const bobsDevice = await server.enroll('bob');
const key = await must(admin('POST', '/api-keys', { user: 'ann', name: 'k', models: ['a', 'b'] }));
await must(setLimit('cat', 0));
await must(setLimit('leaving', 99));
await must(admin('PUT', limitPath('leaver'), { limit: 99, until: inHours(1), reason }));
await must(kill('shortened', 9));
await must(kill('prolonged', 1));
await must(admin('PUT', '/directory', { required: true }));
async function previewed(action: string, name: string): Promise<Send> {
  const change = { role: { action, role: 'viewer', kind: 'user', name } };
  const { digest } = await must(admin('POST', '/policy/edits/preview', { change }));
  return () => admin('POST', '/policy/edits', { change, digest, reason, awaitHandEdit: true });
}

const setCap = ({ credential: token }: { credential: string }, limit: number) =>
  server.call('POST', '/api/v1/me/budgets/cap/cap', { token, body: { limit } });

const add = (id: string) => ({ op: 'add', path: 'members', value: members(id) });
const remove = (id: string) => ({ op: 'remove', path: `members[value eq "${id}"]` });
const setActive = (value: boolean) => ({ op: 'replace', path: 'active', value });
const replace = (id: string, displayName: string, ...ids: string[]) =>
  scim('PUT', `/Groups/${id}`, { displayName, members: members(...ids) });

type Send = () => Promise<{ status: number; json: any }>;

/** By route: requests that give access, and requests that only take it away. */
const CASES: Record<string, { gives: Send[]; takes: Send[] }> = {
  applyPolicyEdit: {
    gives: [await previewed('grant', 'ann')],
    takes: [await previewed('remove', 'bob')],
  },
  changeApiKey: {
    gives: [() => admin('POST', `/api-keys/${key.id}/change`, { models: ['b', 'c'] })],
    takes: [() => admin('POST', `/api-keys/${key.id}/change`, { expiresAt: inHours(1) })],
  },
  changeDirectoryGroup: {
    gives: [
      () => patch(`/Groups/${patched}`, add(bob), remove(ann)),
      () => patch(`/Groups/${renamed}`, { op: 'replace', path: 'displayName', value: 'admins' }),
    ],
    takes: [() => patch(`/Groups/${renamed}`, remove(ann))],
  },
  changeDirectoryUser: {
    gives: [() => patch(`/Users/${leaver}`, setActive(true))],
    takes: [() => patch(`/Users/${leaving}`, setActive(false))],
  },
  createDirectoryUser: {
    gives: [() => scim('POST', '/Users', { userName: 'leaver', active: true })],
    takes: [() => scim('POST', '/Users', { userName: 'former', active: false })],
  },
  extendSignIns: {
    gives: [() => admin('POST', '/sessions/extend', { seconds: 30 * 86_400, reason })],
    takes: [],
  },
  kill: {
    gives: [() => kill('shortened', 1, '?shorten=true')],
    takes: [() => kill('prolonged', 9, '?shorten=true')],
  },
  removeBudgetLimit: {
    gives: [() => admin('DELETE', limitPath('cat'))],
    takes: [() => admin('DELETE', limitPath('leaving'))],
  },
  replaceDirectoryGroup: {
    gives: [() => replace(replaced, 'replaced', bob, cat)],
    takes: [() => replace(shrunk, 'shrunk', bob)],
  },
  replaceDirectoryUser: {
    gives: [() => scim('PUT', `/Users/${leaver}`, { userName: 'leaver', active: true })],
    takes: [() => scim('PUT', `/Users/${leaving}`, { userName: 'leaving', active: false })],
  },
  requireDirectory: {
    gives: [() => admin('PUT', '/directory', { required: false })],
    takes: [() => admin('PUT', '/directory', { required: true })],
  },
  setBudgetLimit: {
    gives: [() => setLimit('ann', 99), () => setLimit('leaver', 98)],
    takes: [() => setLimit('bob', 1)],
  },
  setOwnPromptCap: { gives: [() => setCap(annsDevice, 99)], takes: [() => setCap(bobsDevice, 1)] },
};

t.test('every route that leaves the decision to its actor has a case', async (t) => {
  const mixed = [...ROUTES, ...scimRoutes].filter(({ fencing }) => fencing === 'mixed');
  t.strictSame(mixed.map(({ operationId }) => operationId).sort(), Object.keys(CASES));
});

t.test('a late request gives nothing, and takes away all that it names', async (t) => {
  const cases = Object.entries(CASES);
  server.signal('SIGSTOP');
  const sent = cases.map(([id, { gives, takes }]) => ({
    id,
    giving: Promise.all(gives.map((send) => send())),
    taking: Promise.all(takes.map((send) => send())),
  }));
  await pause(STALL_MS + 100);
  server.signal('SIGCONT');
  for (const { id, giving, taking } of sent) {
    for (const response of await giving) {
      matches(t, response, { status: 503, json: { detail: /was delayed/ } }, id);
    }
    for (const { status, json } of await taking) t.ok(status < 300, `${id}: ${json?.detail}`);
  }
  t.strictSame([await isActive(leaver), await isActive(leaving)], [false, false]);
  const groups = await Promise.all([patched, replaced, shrunk, renamed].map(membersOf));
  t.strictSame(groups, [[], [bob], [bob], []]);
  t.strictSame((await must(admin('GET', '/api-keys'))).items[0].models, ['b']);

  for (const [id, { gives }] of cases.filter(([id]) => id !== 'createDirectoryUser')) {
    for (const send of gives) t.ok((await afterOutage(send)).status < 300, `${id}, repeated`);
  }
  t.equal(await isActive(leaver), true);
});
