/** The pure parts of sign-in: return URLs, seals, claims, options and secret files. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import * as fc from 'fast-check';
import t from 'tap';
import { type SignInOptions, signInOptions } from '#actors/sessions/options.js';
import { personIn } from '#actors/sessions/sign-in/claims.js';
import { readClientSecret } from '#actors/sessions/sign-in/client-secret.js';
import { returnAddress } from '#actors/sessions/sign-in/return-address.js';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import { PUBLIC_URL_OPTION, readPublicUrl } from '#command-line/options/public-url.js';
import { isSameOrigin } from '#http/request/same-origin.js';
import { Seal } from '#identity/seal.js';
import { systemRandom } from '#runtime/random.js';
import { matches, throwsWith } from '#test/fixtures/match.js';

t.test('a sign-in returns only to a local path or a sibling host', (t) => {
  for (const [requested, leadsTo] of [
    ['/', '/'],
    ['/a/b?c=d&e=%2F#f', '/a/b?c=d&e=%2F#f'],
    ['/é ?ü', '/%C3%A9%20?%C3%BC'],
    ['/authors', '/authors'],
    ['https://grafana.example.com/d?a=b', 'https://grafana.example.com/d?a=b'],
    ['https://EXAMPLE.com:8443', 'https://example.com:8443/'],
  ] as const) {
    t.equal(returnAddress(requested, 'example.com'), leadsTo, requested);
  }
  for (const unsafe of [
    undefined,
    '',
    'a',
    '//other.example',
    '///other.example',
    '/\\other.example',
    '\\\\other.example',
    '/\t/other.example',
    '/\n/other.example',
    '\t//other.example',
    '/.//other.example',
    '/..//other.example',
    '/%2e//other.example',
    '/a/%2E%2e//other.example',
    '/a/..//other.example/..',
    'https:other.example',
    'https:///other.example',
    'https://other.example',
    'https://example.com.other.example',
    'https://notexample.com',
    'https://example.com@other.example',
    'https://ann:secret@a.example.com',
    'https://other.example\\@a.example.com',
    'http://a.example.com',
    'javascript:alert(1)',
    '/auth/login?return=/auth/login',
    '/AUTH/login',
    '/x/../auth/logout',
    `/${'a'.repeat(2_000)}`,
  ]) {
    t.equal(returnAddress(unsafe, 'example.com'), '/', JSON.stringify(unsafe));
  }
  t.equal(returnAddress('https://grafana.example.com', null), '/', 'sibling hosts are not allowed');
  t.end();
});

t.test('no spelling of a return URL leads to another origin', async (t) => {
  const part = fc.constantFrom(
    '/',
    '\\',
    '.',
    '..',
    '%2e',
    '%2f',
    '%5c',
    '\t',
    '@',
    ':',
    '?',
    'a.b',
  );
  const here = 'https://halo.example.com';
  await fc.assert(
    fc.property(fc.array(part, { maxLength: 8 }), (parts) => {
      const location = returnAddress(parts.join(''), null);
      return /^[!-~]+$/.test(location) && new URL(location, `${here}/auth/x`).origin === here;
    }),
    { numRuns: 20_000 },
  );
  t.pass('for 20,000 spellings');
});

t.test('a sealed value opens only with its key and purpose', (t) => {
  const old = systemRandom.bytes(32);
  const fresh = systemRandom.bytes(32);
  const sealed = new Seal([old], systemRandom).seal('state', { a: ['é'] });
  t.strictSame(new Seal([fresh, old], systemRandom).open('state', sealed), { a: ['é'] });
  t.equal(new Seal([fresh], systemRandom).open('state', sealed), undefined);
  const seal = new Seal([old], systemRandom);
  t.equal(seal.open('link', sealed), undefined);
  t.not(seal.seal('state', 1), seal.seal('state', 1));
  for (const other of ['', 'AAAA', sealed.slice(1), `${sealed}=`, `${sealed} `, ` ${sealed}`]) {
    t.equal(seal.open('state', other), undefined);
  }
  const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
  const spellings = [...alphabet].map((last) => sealed.slice(0, -1) + last);
  const opened = spellings.filter((text) => seal.open('state', text) !== undefined);
  t.strictSame(opened, [sealed], 'the encoding is canonical');
  t.end();
});

const NAMES = { userClaim: 'email', trustsEmail: false, groupsClaim: 'groups' };

t.test('user and groups come in the forms that providers send', (t) => {
  const ann = { email: ' Ann@Example.com', email_verified: true };
  const none = { user: 'ann@example.com', lacksGroups: false };
  for (const [groups, found] of [
    [undefined, []],
    ['ops', ['ops']],
    [
      ['ops', 'ops', '', null, 'dev'],
      ['ops', 'dev'],
    ],
    [{ ops: true, dev: false, hr: null }, ['ops']],
  ] as const) {
    t.strictSame(personIn({ ...ann, groups }, NAMES), { ...none, groups: found });
  }
  t.equal(personIn({ ...ann, email_verified: 'true' }, NAMES).user, 'ann@example.com');
  const entra = { ...ann, _claim_names: { groups: 'src1' }, _claim_sources: {} };
  t.strictSame(personIn(entra, NAMES), { ...none, groups: [], lacksGroups: true });
  for (const claims of [
    { email: 'ann@example.com' },
    { ...ann, email_verified: false },
    { email_verified: true },
    { ...ann, email: '  ' },
    { ...ann, email: ['ann@example.com'] },
  ]) {
    throwsWith(t, () => personIn(claims, NAMES), { code: 'identity_incomplete' });
  }
  t.equal(personIn({ email: 'a' }, { ...NAMES, trustsEmail: true }).user, 'a');
  t.equal(personIn({ upn: 'a' }, { ...NAMES, userClaim: 'upn' }).user, 'a');
  t.end();
});

t.test('a secret file may have a BOM or CRLF, and errors never quote the secret', async (t) => {
  const file = join(t.testdir(), 'secret');
  for (const text of ['#a;b~C', '#a;b~C\n', '\uFEFF#a;b~C\r\n\r\n', '  #a;b~C  ']) {
    writeFileSync(file, text);
    t.equal(await readClientSecret(file), '#a;b~C');
  }
  writeFileSync(file, Buffer.from('\uFEFF#a;b~C\r\n', 'utf16le'));
  t.equal(await readClientSecret(file), '#a;b~C');
  for (const [text, why] of [
    ['', /is empty/],
    ['a\nb', /more than one line/],
    ['"hunter2"', /quotes/],
  ] as const) {
    writeFileSync(file, text);
    const error = await readClientSecret(file).catch((thrown: Error) => thrown);
    matches(t, String(error), why);
    t.notMatch(String(error), 'hunter2');
  }
  await t.rejects(readClientSecret(`${file}-none`), /ENOENT.*--oidc-client-secret-file/);
});

function read(line: string, listen = '127.0.0.1'): SignInOptions {
  const command = new Command('serve').exitOverride().configureOutput({ writeErr: () => {} });
  const flags = [PUBLIC_URL_OPTION, ...signInOptions.flags];
  declareOptions(command, flags);
  command.parse(line.split(' ').filter(Boolean), { from: 'user' });
  const given = gatherOptions(command, flags, {});
  return signInOptions.parse(given, {
    dev: true,
    listen: { host: listen, port: 1 },
    publicUrl: readPublicUrl(given),
    dataDir: undefined,
  });
}

t.test('invalid or conflicting options are rejected with a suggested fix', (t) => {
  const provider = '--oidc-issuer https://a.example --oidc-client-id h';
  const here = '--public-url https://halo.example.com';
  for (const [line, expectedMessage] of [
    [provider, /--oidc-issuer requires --public-url https:/],
    [`${provider} ${here}`, /--oidc-issuer requires --oidc-client-secret-file FILE/],
    [`${here} --oidc-issuer https://a.example`, /requires --oidc-client-id ID/],
    ['--oidc-client-id h', /--oidc-client-id requires --oidc-issuer URL/],
    ['--oidc-trust-email', /--oidc-trust-email requires --oidc-issuer/],
    [
      `${here} --oidc-issuer http://a.example`,
      /--oidc-issuer must be .* http is allowed only on this machine/,
    ],
    [
      `${here} --oidc-issuer https://a.example/.well-known/openid-configuration`,
      /must not include/,
    ],
    [
      '--public-url http://halo.example.com',
      /--public-url must be .* http is allowed only on this machine/,
    ],
    ['--public-url https://halo.example.com/sub', /use https:\/\/halo\.example\.com$/],
    ['--public-url halo.example.com', /--public-url must be a URL/],
    ['--session-idle 3h --session-max 2h', /use --session-max 3h or more/],
    ['--session-idle 1s', /--session-idle must be 1min to 30d/],
    ['--cookie-domain example.com', /requires --public-url https:\/\/halo\.example\.com/],
    [`${here} --cookie-domain other.com`, /use --public-url https:\/\/halo\.other\.com/],
    [`${here} --cookie-domain com`, /must be a domain such as/],
    ['--public-url http://localhost:8080 --cookie-domain example.com', /browsers would reject/],
    [
      `${here} ${provider} --oidc-client-secret-file f --oidc-scopes email`,
      /must include the openid scope/,
    ],
  ] as const) {
    throwsWith(t, () => read(line), { name: 'UsageError', message: expectedMessage }, line);
  }
  t.equal(read('--session-max 30m').idleMs, 1_800_000, 'the default is capped');
  t.equal(read(`${here} --cookie-domain .Example.com`).cookieDomain, 'example.com');
  const whole = `${here} ${provider} --oidc-client-secret-file f`;
  t.equal(read(whole).allowsLinks, false, 'users sign in at the provider');
  t.equal(read('', '0.0.0.0').allowsLinks, false);
  t.equal(read('--sign-in-links', '0.0.0.0').allowsLinks, true);
  t.equal(read('', '::1').allowsLinks, true);
  t.end();
});

t.test('Sec-Fetch-Site and Origin determine whether a request is same-origin', (t) => {
  const own = 'https://halo.example.com';
  for (const [secFetchSite, origin, isOwn] of [
    ['same-origin', undefined, true],
    ['same-origin', own, true],
    [undefined, own, true],
    [undefined, undefined, false],
    [undefined, 'null', false],
    [undefined, 'http://halo.example.com', false],
    ['same-site', own, false],
    ['cross-site', undefined, false],
    ['none', undefined, false],
  ] as const) {
    t.equal(isSameOrigin({ secFetchSite, origin }, own), isOwn, `${secFetchSite} ${origin}`);
  }
  t.end();
});
