/** Masked values appear nowhere in an event, and everything else is preserved. */
import * as fc from 'fast-check';
import t from 'tap';
import { encodeEvent } from '#audit/format/event.js';
import { DEFAULT_MASKING } from '#audit/masking/default-masking.js';
import { prepareMasking } from '#audit/masking/masking.js';
import type { MaskingProfile } from '#audit/masking/profile.js';
import { refOf, TEST_MASKING, timeOf } from '../../fixtures/audit/chains.js';
import { containing, matches, throwsWith } from '../../fixtures/match.js';

const seed = Number(process.env['SEED'] ?? Date.now() % 2 ** 31);
t.comment(`seed ${seed}`);

const KEY = { keyId: 'a'.repeat(32), secret: Buffer.alloc(32, 7) };
const PARTY = { type: 'gateway', id: 'gw_1' };

const masking = (rules: Partial<MaskingProfile>) =>
  prepareMasking({ name: 'test', fields: [], patterns: [], ...rules }, KEY);

const eventOf = (data: unknown, mask = TEST_MASKING): string => {
  const draft = { ref: refOf(1), kind: 'decision.made', at: timeOf(1), by: PARTY };
  return encodeEvent({ ...draft, data: data as any }, mask);
};

/** A run of letters that occurs in no marker and no other part of an event. */
const secretText = fc.stringMatching(/^[G-Z]{12,24}$/);
const secretName = fc.constantFrom(
  'password',
  'db_password',
  'X-Api-Key',
  'accessToken',
  'Authorization',
  'client.secret',
);
const placeName = fc.stringMatching(/^[a-f]{1,6}$/);

t.test('a listed field is masked at any depth and for any type', async () => {
  await fc.assert(
    fc.property(
      secretName,
      secretText,
      fc.array(placeName, { maxLength: 6 }),
      fc.constantFrom<(text: string) => unknown>(
        (text) => text,
        (text) => [text],
        (text) => ({ inner: { deep: text } }),
        (text) => ({ [text]: 1 }),
      ),
      (name, secret, path, shape) => {
        const leaf: unknown = { [name]: shape(secret), kept: 'kept' };
        const data = path.reduce((value: unknown, part) => ({ list: [{ [part]: value }] }), leaf);
        const text = eventOf(data);
        return !text.includes(secret) && text.includes('"kept":"kept"');
      },
    ),
    { seed, numRuns: 500 },
  );
});

t.test('pattern matches are masked in values, in keys and in the by field', async (t) => {
  const credential = `halo_device_${'Ab3'.repeat(16)}x`;
  const data = { note: `key ${credential}!`, [credential]: { list: [credential] } };
  const text = encodeEvent(
    { ref: refOf(1), kind: 'x.y', at: timeOf(1), by: { type: 'user', id: credential }, data },
    TEST_MASKING,
  );
  t.notMatch(text, credential);
  const { by, data: stored, masked } = JSON.parse(text);
  t.match(stored.note, /^key \[hmac-sha256:[0-9a-f]{32}:[0-9a-f]{32}\]!$/);
  t.equal(by.id, stored.note.slice(4, -1), 'equal values mask identically');
  const name = Object.keys(stored).find((key) => key.startsWith('['));
  t.strictSame(masked, ['/by/id', '/data/note', `/data/${name}`, `/data/${name}/list/0`]);
});

/** A secret with no recognizable format. */
const VALUE = 'a8Kd93jfLs02mQxZ7Tb5Vn1Yc4Re6Wu0Pi8Og3Hj';
const HEX = 'ab12'.repeat(16);

t.test('the default profile recognizes common secret formats', async (t) => {
  const secrets = [
    'Bearer abcdefgh.ijkl-mnop',
    `eyJ${'a'.repeat(20)}.${'b'.repeat(20)}.${'c'.repeat(20)}`,
    `-----BEGIN PRIVATE KEY-----\n${'Q'.repeat(64)}\n-----END PRIVATE KEY-----`,
    `-----BEGIN RSA PRIVATE KEY-----\nDEK-Info: X\nQQ\n-----END RSA PRIVATE KEY-----`,
    `-----BEGIN PGP PRIVATE KEY BLOCK-----\nQQ\n-----END PGP PRIVATE KEY BLOCK-----`,
    `AKIA${'Q'.repeat(16)}`,
    `AIza${VALUE.slice(0, 35)}`,
    `GOCSPX-${VALUE.slice(0, 28)}`,
    `ghp_${'q'.repeat(36)}`,
    `github_pat_${'q'.repeat(30)}`,
    `glpat-${VALUE.slice(0, 20)}`,
    `npm_${VALUE.slice(0, 36)}`,
    `pypi-AgEIcHlwaS5vcmc${VALUE}`,
    `dckr_pat_${VALUE}`,
    `hf_${VALUE.slice(0, 34)}`,
    `sk-${'q'.repeat(32)}`,
    `sk-ant-api03-${VALUE}`,
    `sk_live_${VALUE.slice(0, 24)}`,
    `rk_test_${VALUE.slice(0, 24)}`,
    `whsec_${VALUE}`,
    `xoxb-${'1'.repeat(12)}`,
    `xapp-1-A0-12-${VALUE}`,
    `SG.${VALUE.slice(0, 22)}.${VALUE}`,
    `dop_v1_${HEX}`,
    `shpat_${HEX.slice(0, 32)}`,
    `hvs.${VALUE}${VALUE}`,
    `lin_api_${VALUE}`,
  ];
  for (const secret of secrets) {
    const text = eventOf({ note: `see ${secret} there` });
    t.match(JSON.parse(text).data.note, /^see \[hmac-sha256:[^\]]+\] there$/, secret.slice(0, 12));
  }
  const cut = `see -----BEGIN EC PRIVATE KEY-----\n${'Q'.repeat(64)} there`;
  t.match(JSON.parse(eventOf({ note: cut })).data.note, /^see \[hmac-sha256:[^\]]+\]$/);
  t.match(
    JSON.parse(eventOf({ address: 'postgres://halo:hunter2@db:5432/halo' })).data.address,
    /^postgres:\/\/\[hmac-sha256:[^\]]+\]@db:5432\/halo$/,
  );
});

t.test('a secret with no known format is recognized by the text before it', async (t) => {
  const before = [
    'Authorization: Basic ',
    'authorization: token ',
    '{"Authorization":"',
    'Cookie: sid=',
    'PGPASSWORD=',
    "PGPASSWORD='",
    'export DB_PASSWORD="',
    'MYSQL_PWD=',
    'SMTP_PASS=',
    '_auth=',
    'https://x.test/?api_key=',
    'https://x.test/?a=1&access_token=',
    '?next=%2F%3Ftoken%3D',
    'https://x.test/?sv=1&sig=',
    'https://x.test/?X-Amz-Signature=',
    'redis://:',
    'a://b:p@',
    'password: ',
    'Passwords: ["x", "',
    '"password": "',
    '\\"password\\":\\"',
    'API KEY = ',
    'aws_secret_access_key = ',
    'x;AccountKey=',
    'client-secret: |\n  ',
    '<password>',
    '--password ',
    'tool --api-key "',
    'curl -u ann:',
    'curl https://x.test --user "ann:',
    'the password is ',
    'machine x.test login ann password ',
    'Bearer ',
    'line\\nghp_',
    'https://hooks.slack.com/services/T0/B0/',
    'https://api.telegram.org/bot123456789:AA',
  ];
  const left = before.filter((text) => {
    const end = text.includes('telegram') ? VALUE.slice(0, 33) : VALUE;
    return eventOf({ note: `${text}${end}@x.test` }).includes(end.slice(8, 24));
  });
  t.strictSame(left, []);
  const data = {
    env: [{ name: 'DB_PASSWORD', value: VALUE }],
    tags: [{ key: 'api-keys', value: [VALUE] }],
    args: ['--url', 'x', '--token', VALUE],
    besideMaskedName: { name: 'password', value: VALUE, [`ghp_${'a1'.repeat(18)}`]: 1 },
  };
  t.notMatch(eventOf(data), VALUE);
});

t.test('secret field names are recognized in any spelling and in the plural', async (t) => {
  const names = [
    'password',
    'passwords',
    'credential',
    'credentials',
    'apiKey',
    'apiKeys',
    'api_keys',
    'API-KEYS',
    'X-Api-Key',
    'secrets',
    'client_secrets',
    'accessTokens',
    'refresh.tokens',
    'password2',
    'new_password_1',
    'user[password]',
    'API key',
    'passwordConfirmation',
    'secretString',
    'sshKeys',
    'private-keys',
    'passphrases',
    'Set-Cookie',
    'creds',
  ];
  for (const name of names) {
    t.strictSame(JSON.parse(eventOf({ [name]: VALUE })).data, { [name]: '[masked]' }, name);
  }
});

t.test('ordinary text is not masked', async (t) => {
  const texts = [
    'tokens: 512',
    'max_tokens=4096',
    '{"max_tokens":4096,"model":"gpt-4o"}',
    'secrets: 3 found',
    'Tokens: 1,204 in, 300 out',
    'password_changed_at: 2024-01-01',
    'password is required',
    'The password policy was changed',
    'Password: must have eight characters',
    'token: expired',
    'Login failed: password incorrect',
    'password > 8 characters',
    'if (password == null) return',
    'const token = await getToken()',
    'password: string',
    'The secret of success: work hard',
    'secretary: Ann',
    'tokenizer: cl100k',
    'author: Ann',
    'basic authorization is refused',
    'authorization: required for admins',
    'PWD=/srv/app',
    'npm_config_cache=/srv/.npm',
    'hf_hub_download',
    'cookies are good: eat them',
    'https://x.test/?page=2&key=name',
    'http://localhost:8080/a@b',
    'docker run --user 1:1 x',
    'arn:aws:secretsmanager:eu-west-1:1:secret:db',
    'src/token.ts:12:4',
    'key-value store',
    'secrets:read',
    'api-key:create',
    'password:reset',
    'secret:prod/db-1',
    'Token::"next"',
    refOf(1),
    `gw_${refOf(2).slice(3)}`,
    `sha256:${HEX}`,
    'sk-learn',
    'risk-of-the-next-quarter',
  ];
  t.strictSame(
    texts.filter((text) => JSON.parse(eventOf({ note: text })).data.note !== text),
    [],
  );
});

t.test('values that match no rule are unchanged', async (t) => {
  const data = {
    tokens: 12,
    max_tokens: 100,
    usage: { tokens: { prompt: 12, completion: 30 } },
    hasPassword: true,
    passwordless: true,
    password_changed_at: '2024-01-01',
    secretName: 'db',
    token_type: 'bearer',
    publicKey: 'x',
    note: 'the bearer of this, mask-free; sk-short; eyJ',
    password: null,
    nested: [{ a: [1, 'two', null, false] }],
  };
  const { data: stored, masked } = JSON.parse(eventOf(data));
  t.strictSame(stored, data);
  t.strictSame(masked, []);
});

t.test('a request cannot hide its action by repeating it as a password', async (t) => {
  const action = 'delete-production-database';
  const { data } = JSON.parse(eventOf({ action, context: { password: action } }));
  t.equal(data.action, action);
  t.equal(data.context.password, '[masked]');
});

t.test('fields can be selected by name, suffix or path', async (t) => {
  const mask = masking({
    fields: [
      { field: 'ssn', treatment: 'remove' },
      { field: '*Pin', treatment: 'remove' },
      { field: '/context/user/e-mail', treatment: 'recognise' },
      { field: '/list/*/iban', treatment: 'remove' },
      { field: '/odd~1name', treatment: 'remove' },
    ],
  });
  const text = eventOf(
    {
      SSN: 123456789,
      card_pin: '1234',
      spinning: 'kept',
      context: { user: { email: 'ann@example.org' }, email: 'kept' },
      list: [{ iban: 'X1' }, { iban: 'X2', other: 'kept' }],
      'odd/name': 'x',
      iban: 'kept',
    },
    mask,
  );
  const { data, masked } = JSON.parse(text);
  t.equal(data.SSN, '[masked]');
  t.equal(data.card_pin, '[masked]');
  t.match(data.context.user.email, /^\[hmac-sha256:a{32}:[0-9a-f]{32}\]$/);
  t.strictSame(data.list, [{ iban: '[masked]' }, { iban: '[masked]', other: 'kept' }]);
  t.strictSame([data.spinning, data.context.email, data.iban], ['kept', 'kept', 'kept']);
  t.strictSame(masked, [
    '/data/SSN',
    '/data/card_pin',
    '/data/context/user/email',
    '/data/list/0/iban',
    '/data/list/1/iban',
    '/data/odd~1name',
  ]);
});

t.test('patterns with backreferences work when combined with other patterns', async (t) => {
  const mask = masking({
    patterns: [
      { name: 'plain', pattern: '(a)b', treatment: 'remove' },
      { name: 'twice', pattern: '([x-z])\\1', treatment: 'remove' },
      { name: 'named', pattern: '(?<n>q)\\k<n>', treatment: 'remove' },
      { name: 'named alike', pattern: '(?<n>r)\\k<n>', treatment: 'remove' },
    ],
  });
  t.strictSame(JSON.parse(eventOf({ note: 'cab, yy, yx, rr' }, mask)).data, {
    note: 'c[masked], [masked], yx, [masked]',
  });
});

t.test('two keys that mask to the same text are both kept', async (t) => {
  const mask = masking({ patterns: [{ name: 'n', pattern: 'x\\d', treatment: 'remove' }] });
  const { data, masked } = JSON.parse(eventOf({ x1: 1, x2: 2, '[masked]': 3 }, mask));
  t.strictSame(data, { '[masked]': 1, '[masked] 2': 2, '[masked] 3': 3 });
  t.strictSame(masked, ['/data/[masked]', '/data/[masked] 2', '/data/[masked] 3']);
});

t.test('a value is still masked when its key is masked too', async (t) => {
  const mask = masking({
    fields: [{ field: 'password', treatment: 'remove' }],
    patterns: [{ name: 'word', pattern: 'pass', treatment: 'remove' }],
  });
  t.strictSame(JSON.parse(eventOf({ password: 'hunter2' }, mask)).data, {
    '[masked]word': '[masked]',
  });
});

t.test('equal values get equal markers across fields, but not across secrets', async (t) => {
  const profile: MaskingProfile = {
    name: 'p',
    fields: [{ field: 'email', treatment: 'recognise' }],
    patterns: [{ name: 'addresses', pattern: 'ann@\\S+', treatment: 'recognise' }],
  };
  const read = (secret: Uint8Array) =>
    JSON.parse(
      eventOf({ email: 'ann@x', note: 'ann@x' }, prepareMasking(profile, { ...KEY, secret })),
    ).data;
  const one = read(Buffer.alloc(32, 1));
  const two = read(Buffer.alloc(32, 2));
  t.equal(one.email, one.note);
  t.not(one.email, two.email);
});

t.test('lone surrogates and __proto__ keys do not prevent recording an event', async (t) => {
  const { data, masked } = JSON.parse(eventOf({ note: 'a\ud800b', ['\udc00']: 1 }));
  t.strictSame(data, { note: 'a\ufffdb', '\ufffd': 1 });
  t.strictSame(masked, ['/data/note', '/data/\ufffd']);
  const proto = JSON.parse('{"__proto__":{"x":1},"constructor":{"y":2}}');
  matches(t, eventOf(proto), containing('"__proto__":{"x":1}'));
  t.equal(({} as any).x, undefined);
});

t.test('the default patterns run in linear time', async (t) => {
  const attacks = [
    'eyJ-'.repeat(60_000),
    'eyJaaaaaaaa.'.repeat(20_000),
    `Bearer ${' '.repeat(240_000)}`,
    'Bearer '.repeat(35_000),
    '-----BEGIN PRIVATE KEY-----'.repeat(9_000),
    `://${'a:'.repeat(120_000)}`,
    '://'.repeat(80_000),
    'sk-'.repeat(80_000),
    'halo_a_'.repeat(34_000),
    'xoxb-'.repeat(48_000),
    'password=',
    'password: a ',
    'token="\\a',
    'passwords:',
    ' --token ',
    '-',
    ' --a',
    '%3D',
    'curl -u a',
    'curl ',
    'cookie:a=',
    'authorization: ',
    '?key=',
    'machine a login a ',
    '_sk',
  ].map((attack) => (attack.length > 1_000 ? attack : attack.repeat(240_000 / attack.length)));
  for (const attack of attacks) {
    const start = process.cpuUsage();
    masking({ patterns: DEFAULT_MASKING.patterns }).mask({ note: attack }, 'data');
    const ms = process.cpuUsage(start).user / 1000;
    t.ok(ms < 1000, `${attack.slice(0, 12)}: ${Math.round(ms)} ms for 240 kB`);
  }
});

t.test('an invalid masking profile is rejected, naming the rule', async (t) => {
  const pattern = (source: string) => [
    { name: 'p', pattern: source, treatment: 'remove' as const },
  ];
  const field = (name: string) => [{ field: name, treatment: 'remove' as const }];
  const invalid: ReadonlyArray<readonly [string, Partial<MaskingProfile>]> = [
    ['not a regular expression', { patterns: pattern('(') }],
    ['matches nothing', { patterns: pattern('a*') }],
    ['too long', { patterns: pattern('a'.repeat(4097)) }],
    ['too many patterns', { patterns: Array.from({ length: 65 }, () => pattern('a')).flat() }],
    ['too many fields', { fields: Array.from({ length: 257 }, () => field('a')).flat() }],
    ['no name', { fields: field('*') }],
    ['an empty name in a path', { fields: field('/a//b') }],
  ];
  for (const [name, rules] of invalid) {
    throwsWith(t, () => masking(rules), { code: 'masking_profile_invalid' }, name);
  }
});
