/** Identity providers differ in their claims, their userinfo endpoints and their errors. */
import t from 'tap';
import { personIn } from '#actors/sessions/sign-in/claims.js';
import { HOME, startSignIn } from '#test/fixtures/http/sign-in-fronts.js';
import { containing, matches } from '#test/fixtures/match.js';

const LOGIN = `${HOME}/auth/login`;
const ANN = { email: 'ann@example.com', email_verified: true };

t.test('groups are found in nested and object-valued claims', (t) => {
  const zitadel = 'urn:zitadel:iam:org:project:roles';
  const cases: ReadonlyArray<[claim: string, claims: object, groups: string[], lacks?: true]> = [
    ['realm_access.roles', { realm_access: { roles: ['ops'] } }, ['ops']],
    ['resource_access.a.b.roles', { resource_access: { a: {}, 'a.b': { roles: 'ops' } } }, ['ops']],
    ['https://a.example/groups', { 'https://a.example/groups': ['ops'] }, ['ops']],
    ['a.b', { 'a.b': ['literal'], a: { b: ['nested'] } }, ['literal']],
    [zitadel, { [zitadel]: { ops: { 1: 'a.example' }, dev: { 1: 'a.example' } } }, ['ops', 'dev']],
    [zitadel, { [zitadel]: [{ ops: { 1: 'a.example' } }] }, ['ops']],
    ['realm_access.constructor.name', { realm_access: {} }, []],
    ['groups', { groups: ['ops', { id: '1', name: 'dev' }] }, ['ops'], true],
    ['groups', { groups: ['ops', 7, 'a\nb'] }, ['ops'], true],
  ];
  for (const [groupsClaim, claims, groups, lacksGroups = false] of cases) {
    const names = { userClaim: 'email', trustsEmail: false, groupsClaim };
    const expected = { user: ANN.email, groups, lacksGroups };
    t.strictSame(personIn({ ...ANN, ...claims }, names), expected, JSON.stringify(claims));
  }
  t.end();
});

t.test('userinfo completes the ID token and never weakens it', async (t) => {
  let token: Record<string, unknown> = {};
  const found = await startSignIn(t, {
    provider: { hasAllClaimsInToken: true, claims: () => token },
  });
  const bob = 'bob@example.com';
  const cases: ReadonlyArray<[token: object, status: number, info: object, user?: string]> = [
    [ANN, 200, { email: bob }, ANN.email],
    [ANN, 200, { email: bob, email_verified: false }, ANN.email],
    [ANN, 200, { email: bob, email_verified: true }, ANN.email],
    [{ email_verified: true }, 200, { email: bob }],
    [{ email: bob }, 200, { email_verified: true }],
    [{ email: bob }, 200, ANN, ANN.email],
    [{ email: ANN.email }, 200, ANN, ANN.email],
    [ANN, 200, { sub: 'bob', email: bob, email_verified: true }, ANN.email],
    [ANN, 401, {}, ANN.email],
    [ANN, 500, {}, ANN.email],
    [{}, 401, {}],
  ];
  for (const [claims, status, info, user] of cases) {
    token = { ...claims };
    found.provider.responses.set('/me', [status, { sub: 'ann', ...info }]);
    const browser = found.browser();
    const page = await browser.open(LOGIN);
    const label = JSON.stringify([claims, status, info]);
    t.equal(await found.userOf(browser), user, label);
    t.equal(page.status, user === undefined ? 403 : 200, label);
  }
  matches(t, found.fronts[0]?.log.text(), containing('The userinfo request failed'));
  found.provider.responses.set('/me', [503, {}]);
  t.equal((await found.browser().open(LOGIN)).status, 502, 'an outage when userinfo is needed');
});

t.test('a 4xx from the provider is not reported as an outage', async (t) => {
  const rejected = { status: 403, text: /identity_provider_rejected/ };
  const { browser, provider } = await startSignIn(t);
  for (const [path, status, body] of [
    ['/token', 400, { error: 'invalid_request' }],
    ['/token', 400, { error: 'server_error' }],
    ['/token', 401, {}],
    ['/token', 403, '<h1>Forbidden</h1>'],
    ['/token', 429, { error: 'slow_down' }],
    ['/jwks', 404, {}],
    ['/me', 403, { error: 'insufficient_scope' }],
  ] as const) {
    provider.responses.set(path, [status, body]);
    matches(t, await browser().open(LOGIN), rejected, `${path} ${status} ${JSON.stringify(body)}`);
    provider.responses.clear();
  }
  provider.responses.set('/token', [503, { error: 'invalid_request' }]);
  t.equal((await browser().open(LOGIN)).status, 502);

  await t.test('a 4xx during discovery is not an outage either', async (t) => {
    const { browser, provider } = await startSignIn(t);
    provider.responses.set('/.well-known/openid-configuration', [404, 'Not found']);
    matches(t, await browser().open(LOGIN), rejected);
    matches(t, await browser().open(LOGIN), rejected, 'also while the retry is delayed');
  });
});
