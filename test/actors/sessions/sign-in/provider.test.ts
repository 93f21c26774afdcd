/** The identity provider is down or slow, rotates its keys, or sends back-channel logouts. */
import { rmSync, writeFileSync } from 'node:fs';
import t, { type Test } from 'tap';
import type { SignIn } from '#actors/sessions/contract.js';
import type { ActorRef } from '#runtime/actors/ask.js';
import { call, type Received } from '#test/fixtures/http/http-client.js';
import {
  CLIENT_ID,
  CLIENT_SECRET,
  IdentityProvider,
} from '#test/fixtures/http/identity-provider.js';
import { HOME, type SignInFronts, startSignIn } from '#test/fixtures/http/sign-in-fronts.js';
import { containing, matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { RealActors } from '#test/fixtures/replicas/real-actors.js';

const LOGIN = `${HOME}/auth/login`;
const CALLBACK = `${HOME}/auth/callback`;
const EVENTS = { 'http://schemas.openid.net/event/backchannel-logout': {} };

function postLogoutToken({ fronts }: SignInFronts, token: string): Promise<Received> {
  return call(fronts[0]?.url ?? '', 'POST', '/auth/backchannel-logout', {
    headers: { 'content-type': 'application/x-www-form-urlencoded' },
    body: `more=1&logout_token=${token}`,
  });
}

t.test('a provider outage ends no session, and sign-in recovers afterward', async (t) => {
  const found = await startSignIn(t);
  const { browser, provider, userOf } = found;
  const { port, issuer } = provider;
  const ann = browser();
  await ann.open(LOGIN);
  const { url } = await ann.open(LOGIN, { until: CALLBACK });
  await provider.stop();
  const page = await ann.open(url);
  t.equal(page.status, 502);
  matches(t, page.headers['retry-after'], '5');
  t.equal(await userOf(ann), 'ann@example.com', 'existing sessions stay valid');
  const out = await ann.open(`${HOME}/auth/logout`, {
    method: 'POST',
    headers: { 'sec-fetch-site': 'same-origin' },
    until: issuer,
  });
  t.equal(out.status, 303, 'a sign-out needs no provider');
  t.equal(await userOf(ann), undefined);
  const back = await IdentityProvider.start({ origin: HOME }, port);
  t.teardown(() => back.stop());
  t.equal((await browser().open(LOGIN)).url, `${HOME}/`);
});

t.test('sign-out works if the provider’s logout URL is malformed', async (t) => {
  const { browser, provider, userOf } = await startSignIn(t);
  const path = '/.well-known/openid-configuration';
  const metadata = (await (await fetch(provider.issuer + path)).json()) as object;
  provider.responses.set(path, [200, { ...metadata, end_session_endpoint: 'not a URL' }]);
  const ann = browser();
  await ann.open(LOGIN);
  const out = await ann.open(`${HOME}/auth/logout`, {
    method: 'POST',
    headers: { 'sec-fetch-site': 'same-origin' },
    until: provider.issuer,
  });
  t.ok(out.status < 500 && out.url.startsWith(HOME), `${out.status} at ${out.url}`);
  t.equal(await userOf(ann), undefined);
});

t.test('a server that starts without its provider discovers it later', async (t) => {
  const { browser, provider } = await startSignIn(t);
  const { port } = provider;
  await provider.stop();
  t.equal((await browser().open(LOGIN)).status, 502);
  const back = await IdentityProvider.start({ origin: HOME }, port);
  t.teardown(() => back.stop());
  await eventually(async () => (await browser().open(LOGIN)).status !== 502, 10_000);
  t.equal((await browser().open(LOGIN)).url, `${HOME}/`);
});

t.test('a hanging provider is called once, and sign-ins fail within ten seconds', async (t) => {
  const { browser, provider } = await startSignIn(t);
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  provider.before = () => held;
  const beganMs = Date.now();
  const pages = await Promise.all(Array.from({ length: 100 }, () => browser().open(LOGIN)));
  t.ok(Date.now() - beganMs < 10_000);
  t.strictSame([...new Set(pages.map(({ status }) => status))], [502]);
  t.equal(provider.asked.length, 1);
  release();
});

t.test('a provider’s new keys are accepted immediately', async (t) => {
  const found = await startSignIn(t);
  const { browser, provider, userOf } = found;
  await browser().open(LOGIN);
  await provider.rotate();
  const ann = browser();
  t.equal((await ann.open(LOGIN)).url, `${HOME}/`);
  t.equal(await userOf(ann), 'ann@example.com');
});

t.test('an ID token signed with another key is rejected', async (t) => {
  const { browser, provider, userOf } = await startSignIn(t);
  provider.keys = provider.forgedKeys();
  const ann = browser();
  t.equal((await ann.open(LOGIN)).status, 502);
  t.equal(await userOf(ann), undefined);
});

t.test('the client secret is sent as the provider expects, and can be rotated', async (t) => {
  const authentication = 'client_secret_post' as const;
  const found = await startSignIn(t, { provider: { authentication } });
  const { browser, fronts } = found;
  t.equal((await browser().open(LOGIN)).url, `${HOME}/`);
  const file = `${t.testdirName}/secret`;
  writeFileSync(file, 'another-secret\n');
  matches(t, await browser().open(LOGIN), { status: 403, text: /identity_provider_rejected/ });
  const log = fronts[0]?.log.text() ?? '';
  matches(t, log, containing('The identity provider rejected a request.'));
  t.notMatch(log, 'another-secret');
  writeFileSync(file, CLIENT_SECRET);
  t.equal((await browser().open(LOGIN)).url, `${HOME}/`);
  rmSync(file);
  t.equal((await browser().open(LOGIN)).url, `${HOME}/`, 'the previous secret still works');
});

/** A sessions actor with a hook that runs before each sign-in. */
function watchedSessions(t: Test): {
  readonly sessions: ActorRef;
  signingIn: (signIn: SignIn) => Promise<void>;
} {
  const shared = new RealActors();
  t.teardown(() => shared.close());
  const real = shared.refOf('sessions');
  const watched = {
    signingIn: async (_signIn: SignIn): Promise<void> => undefined,
    sessions: {
      ask: (kind, payload, ...rest) => {
        const ready = kind === 'signIn' ? watched.signingIn(payload as SignIn) : undefined;
        if (ready === undefined) real.ask(kind, payload, ...rest);
        else void ready.then(() => real.ask(kind, payload, ...rest));
      },
    } satisfies ActorRef as ActorRef,
  };
  return watched;
}

/** A logout token for the provider's session of this sign-in. */
function logoutTokenFor({ provider }: SignInFronts, { provider: of }: SignIn): Promise<string> {
  const iat = Math.floor(Date.now() / 1_000);
  const claims = { iss: of?.issuer, aud: CLIENT_ID, iat, exp: iat + 120, jti: 'a', events: EVENTS };
  return provider.sign({ ...claims, sub: of?.subject, sid: of?.session });
}

t.test('a sign-out at the provider ends the Halos session', async (t) => {
  const watched = watchedSessions(t);
  const found = await startSignIn(t, { actors: { sessions: watched.sessions } });
  const { browser, userOf } = found;
  const calls: SignIn[] = [];
  watched.signingIn = async (one) => void calls.push(one);
  const ann = browser();
  const other = browser();
  await ann.open(LOGIN);
  await other.open(LOGIN);
  const [first] = calls as [SignIn];
  t.ok(first.provider?.session, 'the provider names its session');
  t.equal((await postLogoutToken(found, await logoutTokenFor(found, first))).status, 200);
  t.equal(await userOf(ann), undefined);
  t.equal(await userOf(other), 'ann@example.com', 'the other session is unaffected');
});

t.test('logout tokens in current and older formats are accepted', async (t) => {
  const watched = watchedSessions(t);
  const found = await startSignIn(t, { actors: { sessions: watched.sessions } });
  const { browser, provider, userOf } = found;
  let session: string | undefined;
  watched.signingIn = async (call) => {
    session = call.provider?.session;
  };
  const iat = Math.floor(Date.now() / 1_000);
  const claims = { iss: provider.issuer, aud: CLIENT_ID, iat, jti: 'a', events: EVENTS };
  for (const [style, names] of Object.entries({
    'Keycloak 23.0.3, without exp': () => ({ sub: 'ann', sid: session }),
    'Ory Hydra, without sub': () => ({ sid: session, exp: iat + 120 }),
    'for several clients': () => ({ sid: session, aud: [CLIENT_ID, 'other'] }),
  })) {
    const ann = browser();
    await ann.open(LOGIN);
    const token = await provider.sign({ ...claims, ...names() }, { typ: 'JWT' });
    t.equal((await postLogoutToken(found, token)).status, 200, style);
    t.equal(await userOf(ann), undefined, style);
  }
});

t.test('a sign-out at the provider cancels a sign-in in progress', async (t) => {
  const watched = watchedSessions(t);
  const found = await startSignIn(t, { actors: { sessions: watched.sessions } });
  watched.signingIn = async (call) => {
    t.equal((await postLogoutToken(found, await logoutTokenFor(found, call))).status, 200);
  };
  const ann = found.browser();
  t.equal((await ann.open(LOGIN)).status, 400);
  t.equal(await found.userOf(ann), undefined);
});

t.test('only a valid logout token from the provider ends sessions', async (t) => {
  const found = await startSignIn(t);
  const { browser, provider, userOf } = found;
  const ann = browser();
  await ann.open(LOGIN);
  const nowSeconds = Math.floor(Date.now() / 1_000);
  const good = {
    iss: provider.issuer,
    aud: CLIENT_ID,
    iat: nowSeconds,
    exp: nowSeconds + 120,
    jti: 'a',
    events: EVENTS,
    sub: 'ann',
  };
  const { sub: _sub, ...nobody } = good;
  const { iat: _iat, ...undated } = good;
  const none = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const bad: Record<string, string> = {
    'no token': '',
    'no JWT': 'a.b.c',
    unsigned: `${none({ alg: 'none' })}.${none(good)}.`,
    'a changed one': (await provider.sign(good)).replace(/\.[^.]+\./, `.${none(nobody)}.`),
    'with a nonce': await provider.sign({ ...good, nonce: 'n' }),
    'without the event': await provider.sign({ ...good, events: {} }),
    'for nobody': await provider.sign(nobody),
    'without a time': await provider.sign(undated),
    'an old one': await provider.sign({ ...good, iat: nowSeconds - 3_600, exp: nowSeconds + 60 }),
    'an expired one': await provider.sign({ ...good, exp: nowSeconds - 61 }),
    'for another client': await provider.sign({ ...good, aud: 'other' }),
    'of another provider': await provider.sign({ ...good, iss: 'https://other.example' }),
    'of another type': await provider.sign(good, { typ: 'at+jwt' }),
  };
  for (const [what, token] of Object.entries(bad)) {
    const { status, headers } = await postLogoutToken(found, token);
    t.equal(status, 400, what);
    t.equal(headers['cache-control'], 'no-store');
  }
  t.equal(await userOf(ann), 'ann@example.com');
  const { status, headers } = await postLogoutToken(found, await provider.sign(good));
  t.equal(status, 200);
  t.equal(headers['cache-control'], 'no-store');
  t.equal(await userOf(ann), undefined, 'all of the user’s sessions ended');
});

t.test('an unverified email is rejected unless it is trusted', async (t) => {
  const claims = (): Record<string, unknown> => ({ email: 'ann@example.com' });
  const { browser } = await startSignIn(t, { provider: { claims } });
  const page = await browser().open(LOGIN);
  t.equal(page.status, 403);
  matches(t, page.text, containing('identity_incomplete'));
  const options = { trustsEmail: true };
  const trusting = await startSignIn(t, { provider: { claims }, options });
  t.equal((await trusting.browser().open(LOGIN)).url, `${HOME}/`);
});
