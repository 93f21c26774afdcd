/** Forward authentication of users: accepted cookies, error responses and redirects. */
import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { call, type Received, rawRequest } from '../../fixtures/http/http-client.js';
import { type Front, freshSecret, startFront, until } from '../../fixtures/http/http-front.js';
import { containing, matches } from '../../fixtures/match.js';
import { ScriptedSessions } from '../../fixtures/mocks/sessions.js';

const PATH = '/api/v1/auth/session';
const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'PROPFIND'];

interface Open {
  readonly front: Front;
  readonly sessions: ScriptedSessions;
  get(cookie: string, query?: string, headers?: Record<string, string>): Promise<Received>;
}

async function open(
  t: Test,
  { publicUrl = null }: { publicUrl?: string | null } = {},
): Promise<Open> {
  const sessions = new ScriptedSessions();
  const front = await startFront({ options: { publicUrl }, actors: { sessions } });
  t.teardown(() => front.close());
  const get: Open['get'] = (cookie, query = '', headers = {}) => {
    const sent = cookie === '' ? headers : { cookie, ...headers };
    return call(front.url, 'GET', PATH + query, { headers: sent });
  };
  return { front, sessions, get };
}

t.test('a signed-in user authenticates with any method and subpath', async (t) => {
  const { front, sessions } = await open(t);
  const person = { id: 'ses_7', user: 'ann', groups: ['staff', 'ops'], roles: ['viewer'] } as const;
  const cookie = `theme=dark; __Host-halo_session=${sessions.signIn(person)}; lang=de`;
  for (const method of METHODS) {
    for (const path of [PATH, `${PATH}/`, `${PATH}/some/page?x=%zz`, `${PATH}//a%2Fb`]) {
      const response = await call(front.url, method, path, { headers: { cookie } });
      t.equal(response.status, 200, `${method} ${path}`);
      t.strictSame(response.json, { session: person });
      matches(t, response.headers, {
        'x-halo-user': 'ann',
        'x-halo-groups': 'staff,ops',
        'x-halo-roles': 'viewer',
        'content-type': 'application/json',
        'cache-control': 'no-store',
        'x-request-id': /^[0-9a-f]{12}-[0-9a-z]+$/,
      });
    }
  }
  const head = await call(front.url, 'HEAD', PATH, { headers: { cookie } });
  matches(t, head, { status: 200, headers: { 'x-halo-groups': 'staff,ops' }, text: '' });
});

t.test('names are percent-encoded, including a comma in a group', async (t) => {
  const { sessions, get } = await open(t);
  const groups = ['Döner, Kebab', '100%', 'a b', 'x\r\nx-halo-user: root', '日本', ''];
  const secret = sessions.signIn({ user: 'jörg,a%\n', groups });
  const { headers, json } = await get(`__Host-halo_session=${secret}`);
  t.equal(decodeURIComponent(headers['x-halo-user'] ?? ''), 'jörg,a%\n');
  t.strictSame(headers['x-halo-groups']?.split(',').map(decodeURIComponent), groups);
  t.match(headers['x-halo-groups'], /^[!-~]*$/);
  t.equal(headers['x-halo-roles'], '', 'always set, to override client headers');
  t.strictSame(json.session.groups, groups);
});

t.test('a user in very many groups is authenticated with all of them', async (t) => {
  const { front, sessions } = await open(t);
  const groups = Array.from({ length: 400 }, (_, at) => `6f9619ff-8b86-d011-b42d-00c04fc9${at}`);
  const headers = { cookie: `__Host-halo_session=${sessions.signIn({ groups })}` };
  for (const method of ['GET', 'HEAD', 'GET', 'POST']) {
    // A raw request, because Node's client accepts only 16 KB of headers.
    const request = `${method} ${PATH} HTTP/1.1\r\nHost: a\r\nCookie: ${headers.cookie}\r\n\r\n`;
    const { text } = await rawRequest(front.port, request, (all) => all.includes('\r\n\r\n'));
    t.match(text, /^HTTP\/1\.1 200 OK\r\n/, method);
    matches(t, text, containing(`x-halo-groups: ${groups.join(',')}\r\n`));
  }
});

t.test('without a session cookie, a request fails without an actor call', async (t) => {
  const { sessions, get } = await open(t);
  const secret = sessions.signIn();
  // A cached secret is found without parsing the header, so cache this one first.
  t.equal((await get(`__Host-halo_session=${secret}`)).status, 200);
  sessions.kinds();
  const without = [
    '',
    'theme=dark',
    '__Host-halo_session=',
    `x__Host-halo_session=${secret}`,
    `theme=a __Host-halo_session=${secret}`,
    `a=__Host-halo_session=${secret}`,
  ];
  for (const cookie of without) {
    const response = await get(cookie);
    const json = { code: 'session_missing', detail: /Sign in at \/auth\/login/ };
    matches(t, response, { status: 401, json }, cookie.slice(0, 30));
  }
  t.strictSame(sessions.kinds(), []);
});

t.test('an unknown, malformed or ended session gets 401 but is not rate limited', async (t) => {
  const { front, sessions, get } = await open(t);
  const good = sessions.signIn();
  const mistyped = good.slice(0, 30) + (good[30] === 'x' ? 'y' : 'x') + good.slice(31);
  const malformed = [
    'x',
    `"${good}"`,
    `${good}x`,
    good.slice(0, -1),
    mistyped,
    freshSecret('access'),
  ];
  for (const value of malformed) {
    const response = await get(`__Host-halo_session=${value}`);
    matches(t, response, { status: 401, json: { code: 'session_over' } });
    t.notOk(response.text.includes(value), 'the value is not echoed');
  }
  t.strictSame(sessions.kinds(), [], 'malformed values need no actor call');
  const unknown = await get(`__Host-halo_session=${freshSecret('session')}`);
  matches(t, unknown, { status: 401, json: { code: 'session_over' } });
  t.equal(unknown.headers['set-cookie'], undefined);
  t.strictSame(front.limiter.calls, []);
});

t.test('a killed user gets 403, unless another cookie is valid', async (t) => {
  const { sessions, get } = await open(t);
  const killed = freshSecret('session');
  sessions.reject(killed, 'user_killed');
  matches(t, await get(`halo_session=${killed}`), { status: 403, json: { code: 'user_killed' } });
  const over = `halo_session=${killed}; halo_session=${freshSecret('session')}`;
  matches(t, await get(over), { status: 403, json: { code: 'user_killed' } });
  t.equal((await get(`halo_session=${killed}; halo_session=${sessions.signIn()}`)).status, 200);
});

t.test('a storage outage returns 503, never 401, and changes no cookie', async (t) => {
  const { sessions, get } = await open(t);
  const secret = sessions.signIn();
  const navigating = { 'sec-fetch-mode': 'navigate' };
  for (const code of ['store_unavailable', 'overloaded', 'deadline_exceeded', 'actor_restarted']) {
    sessions.outage = failure(code, 'connect ECONNREFUSED', 3);
    const cookies = `halo_session=${freshSecret('session')}; halo_session=${secret}`;
    const response = await get(cookies, '?login=redirect', navigating);
    matches(t, response, { status: 503, json: { code }, headers: { 'retry-after': '3' } });
    t.equal(response.headers['set-cookie'], undefined);
  }
  sessions.outage = undefined;
  const unclear = freshSecret('session');
  sessions.reject(unclear, 'store_unavailable');
  const cookies = `halo_session=${unclear}; halo_session=${freshSecret('session')}`;
  t.equal((await get(cookies)).status, 503, 'an ended session does not mask the outage');
});

t.test('any valid cookie is accepted, in any Cookie header', async (t) => {
  const { front, sessions, get } = await open(t);
  const good = `halo_session=${sessions.signIn()}`;
  const bad = `halo_session=${freshSecret('session')}`;
  const access = `__Secure-halo_access=${sessions.signIn({ user: 'bob' }, 'access')}`;
  for (const cookie of [`${bad}; ${good}`, `${good}; ${bad}`, `halo_session=x;${good}`]) {
    matches(t, await get(cookie), { status: 200, json: { session: { user: 'ann' } } });
  }
  matches(t, await get(`${bad}; ${access}`), { status: 200, json: { session: { user: 'bob' } } });
  for (const cookies of [
    [bad, good],
    [good, bad],
    ['a=b', good, 'c=d'],
  ]) {
    const lines = cookies.map((cookie) => `Cookie: ${cookie}\r\n`).join('');
    const request = `GET ${PATH} HTTP/1.1\r\nHost: a\r\n${lines}\r\n`;
    t.match((await rawRequest(front.port, request)).text, /^HTTP\/1\.1 200 OK/);
  }
});

t.test('only a few of very many cookies are looked up', async (t) => {
  const { sessions, get } = await open(t);
  const many = Array.from({ length: 30 }, () => `halo_session=${freshSecret('session')}`);
  t.equal((await get(many.join('; '))).status, 401);
  t.equal(sessions.kinds().length, 8);
});

t.test('after a slow lookup for one cookie, the others are not tried', async (t) => {
  let nowMs = 50_000;
  const clock: Clock = { ...systemClock, monotonicMs: () => nowMs };
  const sessions = new ScriptedSessions();
  const { respond } = sessions;
  sessions.respond = (call) => {
    nowMs += 2_000;
    return respond(call);
  };
  const front = await startFront({ clock, actors: { sessions } });
  t.teardown(() => front.close());
  const cookie = [1, 2, 3].map(() => `halo_session=${freshSecret('session')}`).join('; ');
  const response = await call(front.url, 'GET', PATH, { headers: { cookie } });
  matches(t, response, { status: 503, json: { code: 'stale' } });
  t.strictSame(sessions.kinds(), ['authenticate']);
});

t.test('of two cookies with one name, the cached one is checked first', async (t) => {
  const { sessions, get } = await open(t);
  const good = `halo_session=${sessions.signIn()}`;
  const cookie = `halo_session=${freshSecret('session')}; ${good}`;
  await get(good);
  await get(good);
  sessions.kinds();
  t.equal((await get(cookie)).status, 200);
  t.strictSame(sessions.kinds(), ['stillAllowed']);
});

t.test('a cookie that sibling hosts can set never overrides the __Host- cookie', async (t) => {
  const { sessions, get } = await open(t, { publicUrl: 'https://halo.example.com' });
  const own = sessions.signIn();
  const planted = sessions.signIn({ user: 'eve' }, 'access');
  const plain = sessions.signIn({ user: 'eve' });
  for (let time = 0; time < 3; time += 1) await get(`__Secure-halo_access=${planted}`);
  const cookie = `__Secure-halo_access=${planted}; __Host-halo_session=${own}`;
  t.equal((await get(cookie)).headers['x-halo-user'], 'ann');
  const rejected = await get(`halo_session=${plain}`);
  matches(t, rejected.json, { code: 'session_missing' }, 'the plain name is only for HTTP');
});

t.test('only members of one of the required groups are allowed', async (t) => {
  const { sessions, get } = await open(t);
  const groups = ['staff', 'R&D, Köln', 'c++', 'a b'];
  const cookie = `halo_session=${sessions.signIn({ groups })}`;
  const named = encodeURIComponent('R&D, Köln');
  const rows: [query: string, isIn: boolean][] = [
    ['?group=staff', true],
    ['?group=other,staff', true],
    [`?group=${named}`, true],
    ['?group=c++', true],
    ['?group=a%20b', true],
    ['?group=Staff', false],
    ['?group=staf', false],
    ['?group=', false],
    ['?group=%zz', false],
    ['?group=R%26D,K%C3%B6ln', false],
    ['?group=other&group=staff', false],
    ['?login=redirect&group=staff', true],
    ['?login=redirect&group=other', false],
    ['?group=staff&path=/page?a=b&group=other', true],
  ];
  for (const [query, isIn] of rows) {
    const response = await get(cookie, query);
    t.equal(response.status, isIn ? 200 : 403, query);
    if (!isIn) t.equal(response.json.code, 'group_missing');
  }
});

t.test('no actor is called while the revision is unchanged, even for a group check', async (t) => {
  const { front, sessions, get } = await open(t);
  const word = new Int32Array(new SharedArrayBuffer(4));
  sessions.revision = { word, value: 0 };
  const secret = sessions.signIn({ groups: ['staff'] });
  const cookie = `theme=dark; __Host-halo_session=${secret}`;
  for (let time = 0; time < 3; time += 1) await get(cookie);
  sessions.kinds();
  t.equal((await get(cookie)).status, 200);
  t.equal((await get(cookie, '?group=staff')).status, 200);
  t.equal((await get(cookie, '?group=other')).status, 403);
  const length = (await get(cookie)).headers['content-length'];
  // Repeated HEAD requests on one connection, as nginx sends them.
  const head = `HEAD ${PATH} HTTP/1.1\r\nHost: a\r\nCookie: ${cookie}\r\n\r\n`;
  const socket = connect(front.port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk.toString('latin1');
  });
  for (const count of [1, 2, 3]) {
    socket.write(head);
    await until(() => text.split('\r\n\r\n').length === count + 1);
  }
  t.equal(text.split(`content-length: ${length}\r\n`).length, 4);
  t.notMatch(text, '{', 'no body');
  t.strictSame(sessions.kinds(), []);
  sessions.reject(secret, 'session_over');
  front.server.onBroadcast('sessions', { credentials: [digestOf(secret)] });
  t.equal((await get(cookie)).status, 401, 'the actor invalidated the entry');
});

const TRAEFIK = {
  'x-forwarded-proto': 'https',
  'x-forwarded-host': 'app.example.com',
  'x-forwarded-uri': '/a?b=c&d=ü%20',
};

t.test('a navigation is redirected to the sign-in with a return URL', async (t) => {
  const { front, sessions, get } = await open(t, { publicUrl: 'https://halo.example.com/' });
  const navigating = { 'sec-fetch-mode': 'navigate' };
  const page = 'https://app.example.com/a?b=c';
  const rows: Record<string, string>[] = [
    { ...navigating, ...TRAEFIK, 'x-forwarded-uri': '/a?b=c', 'x-forwarded-method': 'GET' },
    { accept: 'text/html,*/*;q=0.8', 'x-original-url': page },
  ];
  for (const headers of rows) {
    const cookie = `__Host-halo_session=${freshSecret('session')}`;
    for (const sent of ['', cookie]) {
      const response = await get(sent, '?login=redirect', headers);
      t.equal(response.status, 302);
      const at = new URL(response.headers['location'] ?? '');
      t.equal(at.origin + at.pathname, 'https://halo.example.com/auth/login');
      t.equal(at.searchParams.get('return'), page);
      matches(t, response.headers, { 'cache-control': 'no-store', 'x-request-id': /./ });
      t.equal(response.headers['set-cookie'], undefined);
    }
  }
  const others: [string, Record<string, string>][] = [
    ['', navigating],
    ['?login=redirect', {}],
    ['?login=redirect', { accept: 'application/json' }],
    ['?login=redirect', { accept: 'text/html', 'sec-fetch-mode': 'cors' }],
    ['?login=redirect', { ...navigating, 'x-forwarded-method': 'POST' }],
  ];
  for (const [query, headers] of others) t.equal((await get('', query, headers)).status, 401);
  const posted = await call(front.url, 'POST', `${PATH}?login=redirect`, { headers: navigating });
  t.equal(posted.status, 401);
  const member = `__Host-halo_session=${sessions.signIn()}`;
  t.equal((await get(member, '?login=redirect&group=ops', navigating)).status, 403);
});

t.test('the return URL is a path for a page on the sign-in host', async (t) => {
  const headers = { accept: 'text/html', ...TRAEFIK, 'x-forwarded-uri': '/a?b=c' };
  for (const publicUrl of ['https://App.example.com', undefined]) {
    const { get } = await open(t, publicUrl === undefined ? {} : { publicUrl });
    const { headers: got } = await get('', '?login=redirect', headers);
    t.equal(got['location'], `${publicUrl ?? ''}/auth/login?return=%2Fa%3Fb%3Dc`);
    const other = await get('', '?login=redirect', {
      accept: 'text/html',
      'x-original-url': 'https://app.example.com',
    });
    t.equal(other.headers['location'], `${publicUrl ?? ''}/auth/login?return=%2F`);
  }
});

t.test('no original URL can inject a header into the sign-in redirect', async (t) => {
  const { get, front } = await open(t);
  const locationOf = async (headers: Record<string, string>): Promise<string | undefined> =>
    (await get('', '?login=redirect', { accept: 'text/html', ...headers })).headers['location'];
  t.equal(await locationOf({}), '/auth/login');
  t.equal(await locationOf({ 'x-original-uri': '/a?b' }), '/auth/login?return=%2Fa%3Fb');
  t.equal(await locationOf({ 'x-original-uri': `/${'a'.repeat(2_500)}` }), '/auth/login');
  for (const odd of ['//evil.example', '/\\evil', '/a%0d%0aset-cookie:%20x', '/"<>\t&return=x#y']) {
    const location = await locationOf({ 'x-original-uri': odd });
    t.match(location, /^\/auth\/login\?return=[\w%.!~*'()-]+$/);
  }
  for (const bytes of ['\xc3\xbc', '\xed\xa0\x80', '\xff']) {
    const lines = `Accept: text/html\r\nX-Original-URI: /${bytes}\r\n`;
    const request = `GET ${PATH}?login=redirect HTTP/1.1\r\nHost: a\r\n${lines}\r\n`;
    const { text } = await rawRequest(front.port, Buffer.from(request, 'latin1'));
    t.match(text, /^HTTP\/1\.1 302 Found\r\n/);
    t.match(text, /location: \/auth\/login\?return=%2F[%\w]*\r\n/i);
  }
});

t.test('an allow based on an outdated view returns 503 stale', async (t) => {
  const { sessions, get } = await open(t);
  const secret = sessions.signIn();
  const respond = sessions.respond;
  sessions.respond = (call) => {
    const { answer } = respond(call) ?? {};
    return { answer, freshSinceMs: systemClock.monotonicMs() - 60_000 };
  };
  const response = await get(`halo_session=${secret}`);
  matches(t, response, { status: 503, json: { code: 'stale' } });
  t.equal(response.headers['x-halo-user'], undefined);
});

t.test('a mistyped query parameter rejects every request', async (t) => {
  const { sessions, get } = await open(t);
  const cookie = `__Host-halo_session=${sessions.signIn({ groups: ['staff'] })}`;
  for (const query of [
    '?groups=ops',
    '?Group=ops',
    '?group',
    '?role=admin&path=/page',
    '?group=staff&role=admin',
    '?login=redirect?group=ops',
    '??group=ops',
  ]) {
    // The same query is valid after an appended path, and must not be cached as valid.
    t.equal((await get(cookie, `/page${query}`)).status, 200, `/page${query}`);
    for (const sent of [cookie, '']) {
      const rejected = { status: 400, json: { code: 'auth_query_invalid' } };
      matches(t, await get(sent, query, { accept: 'text/html' }), rejected, query);
    }
  }
  const mixed = await get('', '?login=redirect&groups=ops', { accept: 'text/html' });
  t.equal(mixed.status, 400, 'no redirect to a sign-in that cannot help');
  for (const query of ['?&group=staff&', '?path=/page?a=b&role=admin', '/?a=b']) {
    t.equal((await get(cookie, query)).status, 200, query);
  }
});
