/** OAuth requests against the ways in which real authorization servers depart from the RFCs. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { endsGrant, isRejection, reasonOf } from '#actors/connections/oauth/failure.js';
import { OAuthRequests } from '#actors/connections/oauth/requests.js';
import type { Authority, OAuthClient } from '#actors/connections/oauth/types.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

const REDIRECT_URI = 'https://halo.example.com/auth/connections/ops';
const PUBLIC_CLIENT: OAuthClient = { id: 'halos', method: 'none' };

let reply = { status: 200, body: {} as unknown };
let received = { authorization: '', body: '' };
const http = createServer(async (request, response) => {
  received = { authorization: request.headers.authorization ?? '', body: await text(request) };
  response.writeHead(reply.status).end(JSON.stringify(reply.body));
});
await once(http.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => http.close().closeAllConnections());

const issuer = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
const declared = { name: 'ops', url: `${issuer}/mcp`, privateNetworks: ['127.0.0.1'] };
const authority: Authority = {
  issuer,
  authorizationEndpoint: `${issuer}/authorize`,
  tokenEndpoint: `${issuer}/token`,
  registrationEndpoint: `${issuer}/register`,
  sendsIssuer: false,
  authenticationMethods: ['client_secret_basic', 'client_secret_post'],
  resource: declared.url,
};
const hosts = { find: async () => [] };
const { signal } = new AbortController();
const requests = new OAuthRequests(
  { server: declared, filesDir: null, hosts, signal },
  systemClock,
);

function refresh(body: unknown, status = 200, client = PUBLIC_CLIENT) {
  reply = { status, body };
  const grant = { declared, authority, client, accessToken: 'used', refreshToken: 'kept' };
  return requests.refresh(grant, 'kept');
}

t.test('a flaw in another field does not cost the new tokens', async (t) => {
  const flaws = [
    { token_type: 'user' },
    { token_type: undefined },
    { scope: ['read', 'write'] },
    { expires_in: -1 },
    { expires_in: 'never' },
    { id_token: 'not a JWT' },
  ];
  for (const flaw of flaws) {
    const body = { access_token: 'new', refresh_token: 'next', token_type: 'Bearer', ...flaw };
    const expected = { grant: { accessToken: 'new', refreshToken: 'next' } };
    matches(t, await refresh(body).catch(reasonOf), expected, JSON.stringify(flaw));
  }
  const unrotated = { access_token: 'new', token_type: 'Bearer', refresh_token: '' };
  matches(t, await refresh(unrotated).catch(reasonOf), { grant: { refreshToken: 'kept' } });
  const { expiresAtMs = 0 } = await refresh({ access_token: 'new', expires_in: '3600' });
  t.ok(expiresAtMs > systemClock.monotonicMs() + 3_000_000, 'a lifetime can be text');
  await t.rejects(refresh({ access_token: 'new', token_type: 'DPoP' }), /bearer token/);
});

t.test('only a verdict on the grant ends it', async (t) => {
  const ends = (body: unknown, status: number) => refresh(body, status).catch(endsGrant);
  t.equal(await ends({ error: 'invalid_grant' }, 403), true);
  t.equal(await ends({ error: 'bad_refresh_token' }, 200), true, 'GitHub');
  t.equal(await ends({ ok: false, error: 'invalid_refresh_token' }, 200), true, 'Slack');
  t.equal(await ends({ error: 'invalid_grant' }, 500), false);
  t.equal(await ends({ error: 'temporarily_unavailable' }, 429), false);
  t.equal(await ends('<html>Blocked</html>', 403), false);
  t.equal(await ends({ error: 'invalid_client' }, 401), false);
  t.equal(await ends({ error: 'invalid_grant', error_codes: [700082] }, 400), true, 'expired');
  t.equal(await ends({ error: 'invalid_grant', error_codes: [65001] }, 400), false, 'no consent');
});

t.test('every response but tokens and an outage is a rejection', async (t) => {
  const cases: [status: number, body: unknown, isRejected: boolean][] = [
    [400, { error: 'invalid_request' }, true],
    [400, { error: 'interaction_required' }, true],
    [400, { message: 'The session is over' }, true],
    [401, { error: { code: 'expired' } }, true],
    [403, '<html>Forbidden</html>', true],
    [200, { ok: false, error: 'account_inactive' }, true],
    [200, { ok: false }, true],
    [302, '', true],
    [500, { error: 'invalid_grant' }, true],
    [200, { ok: false, error: 'ratelimited' }, false],
    [400, { error: 'temporarily_unavailable' }, false],
    [408, '', false],
    [429, { error: 'slow_down' }, false],
    [500, { error: 'server_error' }, false],
    [503, '<html>Unavailable</html>', false],
  ];
  for (const [status, body, isRejected] of cases) {
    const what = `${status} ${JSON.stringify(body)}`;
    t.equal(await refresh(body, status).catch(isRejection), isRejected, what);
  }
  const unreadable = { id: 'halos', method: 'client_secret_post' } as const;
  t.equal(await refresh({}, 200, unreadable).catch(isRejection), false, 'nothing was sent');
});

t.test('an error names the setting that can help, and quotes no text', async (t) => {
  const reason = (body: object) => refresh(body, 400).catch(reasonOf);
  matches(t, await reason({ error: 'invalid_target' }), /declare a resource .* connections\.yaml/);
  matches(t, await reason({ error: 'invalid_scope' }), /declare a scope .* connections\.yaml/);
  const quoting = { error: 'kept', error_description: 'kept', error_codes: ['kept'] };
  t.equal(await reason(quoting), 'the authorization server returned status 400');
});

t.test('Basic authentication encodes only the characters that need it', async (t) => {
  const client = { id: 'a-b_c.d', secret: 'e-f+g', method: 'client_secret_basic' } as const;
  await refresh({ access_token: 'new', token_type: 'Bearer' }, 200, client);
  t.equal(atob(received.authorization.replace('Basic ', '')), 'a-b_c.d:e-f%2Bg');
  t.notMatch(received.body, /client_/, 'strict servers reject a second method');
});

t.test('a registered client sends its secret in the body, where that is offered', async (t) => {
  reply = { status: 200, body: { client_id: 'new', client_secret: 'secret' } };
  matches(t, await requests.register(authority, REDIRECT_URI), { method: 'client_secret_post' });
  const onlyBasic = { ...authority, authenticationMethods: ['client_secret_basic'] };
  matches(t, await requests.register(onlyBasic, REDIRECT_URI), { method: 'client_secret_basic' });
});

t.test('a rejected registration names the remedy', async (t) => {
  for (const body of ['Forbidden', { error: 'invalid_redirect_uri' }]) {
    reply = { status: 403, body };
    const reason = await requests.register(authority, REDIRECT_URI).catch(reasonOf);
    matches(t, reason, /(403|invalid_redirect_uri).*needs a client.*auth\/connections\/ops$/);
  }
});

t.test('Google is asked for a refresh token in its own way', async (t) => {
  // This only builds a URL, and sends nothing.
  const queryAt = async (authorizationEndpoint: string) => {
    const party = { declared, authority: { ...authority, authorizationEndpoint } };
    const pending = { ...party, client: PUBLIC_CLIENT, redirectUri: REDIRECT_URI, verifier: 'v' };
    const { searchParams } = new URL(await requests.authorizationUrl(pending, 'state'));
    return [searchParams.get('access_type'), searchParams.get('prompt')];
  };
  t.strictSame(await queryAt('https://accounts.google.com/o/oauth2/v2/auth'), [
    'offline',
    'consent',
  ]);
  t.strictSame(await queryAt(authority.authorizationEndpoint), [null, null]);
});
