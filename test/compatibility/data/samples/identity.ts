/** Users, their sessions and connections, and the credentials of agents. */
import {
  RELEASE_0_1,
  RELEASE_1_0,
  RELEASE_1_1,
  RELEASE_1_5,
  RELEASE_1_7,
  RELEASE_2_0,
  RELEASE_BEFORE_BINDINGS,
} from '#test/apps/server/fixtures/released-build.js';
import { claimsOf, exchangeForm } from '#test/fixtures/agents/issuer.js';
import {
  poll,
  type Review,
  refresh,
  requestSignIn,
  SignedIn,
} from '#test/fixtures/agents/sign-in.js';
import { authenticated, exchanged, PUBLIC_URL } from '#test/fixtures/agents/site.js';
import { CALLBACK, Engineer } from '#test/fixtures/connections/site.js';
import type { Browser } from '#test/fixtures/http/browser.js';
import { CLIENT_ID } from '#test/fixtures/http/identity-provider.js';
import { scimOf } from '#test/fixtures/http/scim-client.js';
import { matches } from '#test/fixtures/match.js';
import { SCIM_TOKEN, WORKLOAD_ISSUER } from '../configuration.js';
import { type Sample, type Site, WHY } from '../site.js';

/** Removing a fifth of this many users is recorded as a mass removal. */
const PROVISIONED = 60;

const LEAVER = 'lou@example.com';

export const leavers: Sample = {
  name: 'the kill of a deactivated user’s address',
  since: RELEASE_2_0,
  async store(site) {
    const scim = (method: string, path: string, active: boolean) => {
      const user = { userName: 'lou', emails: [{ value: LEAVER, primary: true }], active };
      return scimOf(site.server, SCIM_TOKEN)(method, path, user);
    };
    const path = `/Users/${(await scim('POST', '/Users', true)).json.id}`;
    const { credential } = await site.server.enroll(LEAVER);
    await scim('PUT', path, false);
    return async (t) => {
      t.equal(await site.server.authenticate(credential), 'device_killed');
      await scim('PUT', path, true);
      t.equal(await site.server.authenticate(credential), 'in', 'a reactivation lifts the kill');
    };
  },
};

export const directory: Sample = {
  name: 'SCIM users and groups',
  since: RELEASE_BEFORE_BINDINGS,
  async store(site) {
    const scim = async (method: string, path: string, body?: object) =>
      (await scimOf(site.server, SCIM_TOKEN)(method, path, body)).json;
    const created = Array.from({ length: PROVISIONED }, (_, at) =>
      scim('POST', '/Users', { userName: `user-${at}`, externalId: `id-${at}` }),
    );
    const users = await Promise.all(created);
    const members = [{ value: users[0].id }];
    const staff = await scim('POST', '/Groups', { displayName: 'employees', members });
    await scim('PUT', `/Groups/${staff.id}`, { displayName: 'staff', members });
    await scim('DELETE', `/Groups/${(await scim('POST', '/Groups', { displayName: 'gone' })).id}`);
    await scim('PUT', `/Users/${users[1].id}`, { userName: 'renamed', externalId: 'id-1' });
    const leaver = await site.server.enroll(users.at(-1).userName);
    for (const { id } of users.slice(-PROVISIONED / 5)) await scim('DELETE', `/Users/${id}`);
    await site.must('POST', '/users/user-2/deprovision', WHY);
    for (const required of [true, false]) await site.must('PUT', '/directory', { required });
    await site.must('PUT', '/kill-list/user/user-3', WHY);
    site.watched.push('/users/user-0', '/users/renamed', '/users/user-2');
    const listed = [await scim('GET', '/Users'), await scim('GET', '/Groups')];
    return async (t) => {
      matches(t, [await scim('GET', '/Users'), await scim('GET', '/Groups')], listed);
      t.equal(await site.server.authenticate(leaver.credential), 'device_revoked');
      t.not(await site.outcome('POST', '/enrollment-tokens', { user: 'user-2' }), 'ok');
      await scim('PUT', `/Users/${users[3].id}`, { userName: 'still-killed', externalId: 'id-3' });
      const { entries } = await site.must('GET', '/kill-list');
      const killed = entries.filter(({ kind }: any) => kind === 'user').map(({ id }: any) => id);
      const left = site.release.isAtLeast(RELEASE_2_0) ? [LEAVER] : [];
      t.strictSame(killed.sort(), [...left, 'still-killed', 'user-3'], 'a kill follows a rename');
    };
  },
};

async function statusOf(browser: Browser): Promise<number> {
  const headers = { accept: 'application/json' };
  return (await browser.open(`${PUBLIC_URL}/api/v1/auth/session`, { headers })).status;
}

/** As the identity provider does when a user signs out there. */
async function sendLogout({ server, counterparts }: Site, sub: string): Promise<void> {
  const provider = counterparts.identityProvider;
  const iat = Math.floor(Date.now() / 1000);
  const events = { 'http://schemas.openid.net/event/backchannel-logout': {} };
  const claims = { iss: provider.issuer, aud: CLIENT_ID, sub, iat, exp: iat + 120, jti: sub };
  const body = new URLSearchParams({ logout_token: await provider.sign({ ...claims, events }) });
  await server.call('POST', '/auth/backchannel-logout', { body });
}

export const sessions: Sample = {
  name: 'sessions',
  since: RELEASE_BEFORE_BINDINGS,
  async store(site) {
    const signedIn = await site.signIn('gil');
    const revoked = await site.signIn('hal');
    const signedOut = await site.signIn('ivy');
    await site.must('POST', '/sessions/revoke', { user: 'hal@example.com' });
    await sendLogout(site, 'ivy');
    // Stores the time of its last use.
    await statusOf(signedIn);
    if (site.release.isAtLeast(RELEASE_1_1))
      await site.must('POST', '/sessions/extend', { seconds: 3600, ...WHY });
    site.watched.push('/users/gil@example.com');
    return async (t) => {
      t.strictSame(
        await Promise.all([signedIn, revoked, signedOut].map(statusOf)),
        [200, 401, 401],
      );
    };
  },
};

export const objectVersions: Sample = {
  name: 'the version of an object',
  since: RELEASE_2_0,
  async store(site) {
    const { id } = await site.must('POST', '/gateways', { name: 'versioned' });
    const versionNow = async (): Promise<string> =>
      (await site.must('GET', `/versions?object=gateway/${id}`)).version;
    const rotate = (seen: string) =>
      site.outcome('POST', `/gateways/${id}/rotate?seen=${seen}`, {});
    const outdated = await versionNow();
    await site.must('POST', `/gateways/${id}/rotate`, {});
    const version = await versionNow();
    return async (t) => {
      t.equal(await rotate(outdated), 'object_changed');
      t.equal(await rotate(version), 'ok');
    };
  },
};

export const storedIds: Sample = {
  name: 'the owner of a stored ID',
  since: RELEASE_2_0,
  async store(site) {
    const token = await site.gateway('owners');
    const [id, owner, other] = ['a', 'b', 'c'].map((digit) => digit.repeat(20));
    await site.must('POST', '/stored-ids', { items: [{ id, owner }] }, token);
    return async (t) => {
      const lookUp = async (asker?: string) =>
        (await site.must('POST', '/stored-ids/lookups', { owner: asker, ids: [id] }, token)).owners;
      t.strictSame([await lookUp(owner), await lookUp(other)], [['same'], ['other']]);
    };
  },
};

export const agentTokens: Sample = {
  name: 'agent tokens',
  since: RELEASE_0_1,
  async store(site) {
    const form = exchangeForm(await WORKLOAD_ISSUER.token('planner'));
    const valid = await exchanged(site.server, form);
    const revoked = await exchanged(
      site.server,
      exchangeForm(await WORKLOAD_ISSUER.token('planner')),
    );
    await site.must('PUT', `/revocations/${claimsOf(revoked).jti}`, WHY);
    return async (t) => {
      t.equal(await authenticated(site.server, valid), 'allowed');
      t.equal(await authenticated(site.server, revoked), '403 agent_token_revoked');
      await t.rejects(exchanged(site.server, form), /already used/);
    };
  },
};

export const agentSignIns: Sample = {
  name: 'a coding agent’s sign-ins',
  since: RELEASE_1_7,
  async store(site) {
    const browser = await site.signIn('vic');
    const review: Review = async (body) => {
      const { status, text } = await browser.open(`${PUBLIC_URL}/api/v1/me/agent-sign-ins`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', 'sec-fetch-site': 'same-origin' },
        body: JSON.stringify(body),
      });
      return { status, text, json: JSON.parse(text), headers: new Headers() };
    };
    const signedIn = await SignedIn.through(site.server, review);
    const approved = (await requestSignIn(site.server)).json;
    await review({ code: approved.user_code, answer: 'approve' });
    return async (t) => {
      matches(t, await refresh(site.server, signedIn.refreshToken), { status: 200 });
      matches(t, await poll(site.server, approved.device_code), { status: 200 });
    };
  },
};

export const apiKeys: Sample = {
  name: 'API keys',
  since: RELEASE_1_0,
  async store(site) {
    const create = (name: string) =>
      site.must('POST', '/api-keys', {
        user: 'ann',
        name,
        audiences: ['halo:gateway'],
        postureExempt: true,
      });
    const valid = await create('valid');
    const revoked = await create('revoked');
    await site.must('DELETE', `/api-keys/${revoked.id}`);
    const token = await site.gateway('keys');
    return async (t) => {
      const admissions = [valid, revoked].map(({ id, key }) => ({
        id,
        credential: key,
        audience: 'halo:gateway',
        clientAddress: '::1',
      }));
      const response = await site.must('POST', '/admissions', { admissions }, token);
      matches(t, response.admissions, [{ admitted: true }, { admitted: false }]);
    };
  },
};

export const rotatedKeys: Sample = {
  name: 'rotated API keys',
  since: RELEASE_1_5,
  async store(site) {
    const secretsOf = async (name: string, overlapSeconds: number): Promise<string[]> => {
      const wanted = { user: 'ann', name, audiences: ['halo:gateway'], postureExempt: true };
      const { id, key } = await site.must('POST', '/api-keys', wanted);
      return [key, (await site.must('POST', `/api-keys/${id}/rotate`, { overlapSeconds })).key];
    };
    const secrets = [...(await secretsOf('renewed', 3600)), ...(await secretsOf('leaked', 0))];
    const token = await site.gateway('rotated-keys');
    return async (t) => {
      const admissions = secrets.map((credential, index) => ({
        id: `rotated-${index}`,
        credential,
        audience: 'halo:gateway',
        clientAddress: '::1',
      }));
      const response = await site.must('POST', '/admissions', { admissions }, token);
      t.strictSame(
        response.admissions.map(({ admitted }: { admitted: boolean }) => admitted),
        [true, true, false, true],
        'only the secret without an overlap has ended',
      );
    };
  },
};

export const connections: Sample = {
  name: 'connections to MCP servers',
  since: RELEASE_1_1,
  async store(site) {
    const browser = await site.signIn('kim');
    const { credential } = await site.server.enroll('kim@example.com');
    const kim = new Engineer('kim', 'kim@example.com', credential, browser);
    await kim.connect('wiki');
    const attempt = (await kim.api('POST', '/me/connections/tickets')).json.url;
    return async (t) => {
      t.equal(await kim.status('wiki'), 'connected');
      if (!site.release.isAtLeast(RELEASE_1_7)) {
        const { items } = await site.must('GET', '/connections');
        matches(t, items, [{ scopes: Array, scopesAssumed: true }], 'it stored no granted scopes');
      }
      const consent = { headers: { 'x-account': 'kim' }, until: CALLBACK };
      const { url } = await browser.open(attempt, consent);
      t.equal(await kim.finish(url), 'connected', 'an attempt from before the upgrade');
    };
  },
};
