/** Secrets that only their place reveals, and the ordinary text that stands in the same places. */
import { hash } from 'node:crypto';
import t from 'tap';
import { placeholderOf } from '#coding-agents/hooks/secret-placeholder.js';
import { secretCorpus } from '#load/data/secret-corpus.js';
import { locateCredentials, SECRET_LENGTH_MIN } from '#secrets/credentials.js';
import type { OwnFormat } from '#secrets/own-formats.js';
import { gitHubToken, randomText } from '../fixtures/generated-secrets.js';

const SECRET = `7${randomText('place', 23)}`;
const SEAT = '8302957164420918';
const FORMATS: OwnFormat[] = [
  { name: 'seat', prefix: 'ACME_SEAT=', alphabet: 'digits', minLength: 16, maxLength: 32 },
];
const WEB_TOKEN = ['head', 'claims', 'signature']
  .map((part) => `eyJ${randomText(part, 40)}`)
  .join('.');
const base64 = (text: string) => Buffer.from(text).toString('base64');

/** The parts of a text that a gateway replaces, which reads the bytes of UTF-8 as Latin-1. */
function replaced(original: string): string[] {
  const text = Buffer.from(original).toString('latin1');
  return locateCredentials(text, FORMATS).map(({ start, end }) => text.slice(start, end));
}

const NAMED_PLACES = [
  'NAME=VALUE',
  'export NAME="VALUE" && make',
  'db:\n  NAME: VALUE # rotated',
  'NAME: >-\n  VALUE\nport: 80',
  '{"NAME":"VALUE","port":80}',
  "'NAME' => 'VALUE',",
  'NAME      = "VALUE"',
  'const NAME: string = `VALUE`;',
  "process.env.NAME ?? 'VALUE'",
  'os.getenv("NAME", "VALUE")',
  'a: $\u007bNAME:-VALUE}',
  '- name: NAME\n  value: VALUE\n- name: PORT',
  '"NAME": {\n  "type": "string",\n  "value": "VALUE"\n}',
  '<NAME>VALUE</NAME>',
  '<add key="NAME" value="VALUE" />',
  '<key>NAME</key>\n<string>VALUE</string>',
  'Server=db;NAME=VALUE;User ID=shop',
  'GET /orders?NAME=VALUE&page=2',
  'deploy --NAME VALUE --yes',
  '│ NAME │ VALUE │',
];

const withPrefix = (prefix: string) => (text: string) => text.replace(/^/gm, prefix);
const VIEWS: Record<string, (text: string) => string> = {
  plain: (text) => text,
  'BOM and CRLF': (text) => `\ufeff${text.replaceAll('\n', '\r\n')}\r\n`,
  'Read tool': withPrefix('    12→'),
  'cat -n': withPrefix('    12\t'),
  grep: withPrefix('deploy/app.yml-12-'),
  diff: withPrefix('+'),
  colors: (text) => text.replace(/pass|key|seat/gi, '\u001b[01;31m\u001b[K$&\u001b[m\u001b[K'),
  JSON: (text) => JSON.stringify({ output: `\n${text}\n` }),
  'JSON in JSON': (text) => JSON.stringify(JSON.stringify(withPrefix('    12\t')(text))),
  'JSON of Go': (text) =>
    JSON.stringify(text).replace(/[&<>]/g, (one) => `\\u00${one.charCodeAt(0).toString(16)}`),
};

t.test('exactly the secret is found, in each place and however a tool shows it', async (t) => {
  const wrong: string[] = [];
  for (const [name, value] of [
    ['DB_PASSWORD_PROD', SECRET],
    ['searchApiKey', SECRET],
    ['smtp.password', 'TigerMeadow47!'],
    ['ACME_SEAT', SEAT],
    ['acme_seat', SEAT],
  ] as const) {
    for (const place of NAMED_PLACES) {
      for (const view of Object.values(VIEWS)) {
        const text = view(place.replaceAll('NAME', name).replace('VALUE', value));
        if (replaced(text).join() !== value) wrong.push(text);
      }
    }
  }
  t.strictSame(wrong, []);
});

t.test('a password without a name is found by its position', async (t) => {
  for (const text of [
    `mysqldump -u root -p${SECRET} shop`,
    `redis-cli -h cache -a '${SECRET}' ping`,
    `docker login -u ci -p ${SECRET} registry.acme.io`,
    `curl -sS -u "ann:${SECRET}" https://ci.acme.io`,
    `3:*:*:shop:Ann:${SECRET}`,
    `CREATE USER ann IDENTIFIED BY '${SECRET}';`,
    `> authorization: Bearer ${SECRET}`,
    `Cookie: theme=dark; sessionid=${SECRET}; lang=en`,
    `amqp://shop:${SECRET}@rabbitmq:5672/`,
  ]) {
    t.strictSame(replaced(text), [SECRET], text);
  }
});

t.test('a secret has the same value in each encoding, and its match is whole', async (t) => {
  const value = `${SECRET}&/x`;
  for (const [before, written, after] of [
    ['password: ', value, '\n'],
    ['password: ', base64(value), '\n'],
    ['password: ', base64(`${value}\n`), '\n'],
    ['Authorization: Basic ', base64(`ann:${value}`), '\n'],
    ['{"password":"', `${SECRET}\\u0026\\/\\u0078`, '"}'],
    ['postgres://app:', encodeURIComponent(value), '@db.acme.io'],
    ['/login?password=', encodeURIComponent(value), '&user=ann'],
  ] as const) {
    const text = before + written + after;
    const found = locateCredentials(text).map((one) => [one.value, text.slice(one.start, one.end)]);
    t.strictSame(found, [[value, written]], text);
  }
  t.strictSame(replaced(`ACME_SEAT: ${base64(SEAT)}`), [base64(SEAT)]);
  t.strictSame(replaced(`"password": "${SECRET}\\"'x"`), [`${SECRET}\\"'x`]);
});

t.test('only what a guard by name protects is hidden without a guard by content', async (t) => {
  const flagsOf = (text: string) =>
    locateCredentials(text, FORMATS).map((one) => one.needsContentGuard === true);
  for (const text of [
    `password: ${gitHubToken('flag')}`,
    `DB_PASSWORD=${SECRET}`,
    `"API_KEY": "${SECRET}"`,
    `SERVICE_ROLE_KEY=${WEB_TOKEN}`,
    `postgres://app:${SECRET}@db.acme.io`,
    `ACME_SEAT="${SEAT}"`,
  ]) {
    t.strictSame(flagsOf(text), [false], text);
  }
  for (const text of [
    `db_password=${SECRET}`,
    `DB_PASSWORD_PROD=${SECRET}`,
    'DB_PASSWORD=TigerMeadow47!',
    `name: DB_PASSWORD\nvalue: ${SECRET}`,
    `It is ${WEB_TOKEN}.`,
    `AIza${randomText('google', 35)}`,
    `abc8Q~${randomText('entra', 34)}`,
    `postgres://app:${SECRET}@localhost`,
    `mysql -p${SECRET}`,
    `ACME_SEAT: ${SEAT}`,
  ]) {
    t.strictSame(flagsOf(text), [true], text);
  }
});

t.test('only a random value may be hidden wherever it recurs', async (t) => {
  const recurs = (value: string) => locateCredentials(`password: ${value}`)[0]?.needsContext;
  t.strictSame([SECRET, 'Postgres17', 'TigerMeadow47!'].map(recurs), [true, false, false]);
});

t.test('ordinary text in the same places is no secret', async (t) => {
  const names = 'secretName token_url api_key_id nextPageToken csrf_token publicKey cache_key';
  for (const text of [
    ...names.split(' ').map((name) => `${name}: ${SECRET}`),
    `NEXT_PUBLIC_SUPABASE_ANON_KEY=${WEB_TOKEN}`,
    `"key": "${'3fa9c07b1e52d864'.repeat(2)}"`,
    `https://ci.acme.io/badge.svg?token=${SECRET}`,
    `arn:aws:secretsmanager:eu-west-1:1:secret:${SECRET}`,
    `- name: DB_PASSWORD\n  valueFrom: {}\n- name: BUILD\n  value: ${SECRET}`,
    'private_key: ed25519.Ed25519PrivateKey',
    'type Params = HmacKeyGenParams | Pbkdf2Params;',
    'const hasNewerSecret = issuedAtMsOf(key) > now;',
    'a={token:e(t1,n2),x:f3(Q4),secret:r.Z9.x1Yb2.c3D}',
    'password = db_password2',
    'password: "Passwort vergessen? 1 Klick"',
    'password: "%(db2_Pw9_X)s"',
    '#define CKF_TOKEN_PRESENT 0x0000a0f1UL',
    'github.com/acme/gopass v0.0.0-20210920133722-c8aef6fb66ef',
    'pub secret: X25519Key,',
    'const secret = buffer256;',
    'existingSecret: postgres15',
    '* fix-auth 8f4b7f8e1c2d Add login',
    '"primaryKey": "01HZX3K9M2Q7V5T8W4N6B1C0DE"',
    'dsn := fmt.Sprintf("%s:%s@tcp(%s)/shop", user, password, host)',
    'docker run -p 127.0.0.1:8080:80/tcp shop',
  ]) {
    t.strictSame(replaced(text), [], text);
  }
});

t.test('a value is found whole, whatever symbols it has', async (t) => {
  for (const [before = '', value, after = ''] of [
    ['DB_PASSWORD=', `${SECRET}&zq=7Yb`],
    ['A=1\nDB_PASSWORD=', `${SECRET}&&7Yb`],
    ['DB_PASSWORD=', `k3j9x2:${SECRET}`],
    ['DB_PASSWORD=', SECRET, ';DB_HOST=localhost'],
    ['PWD=', SECRET, ';Database=shop;Uid=sa'],
    ['git config github.token ', hash('sha1', SECRET)],
    ['client_secret: ', 'Tundra2046'],
    ['sync_api_token: ', SECRET],
    ['dsn := "shop:', SECRET, '@tcp(db:3306)/shop"'],
  ]) {
    const found = locateCredentials(`${before}${value}${after}`);
    t.strictSame(
      found.map((one) => one.value),
      [value],
      before,
    );
  }
});

t.test('no kind has a part of a secret, or a character that a finding cannot have', async (t) => {
  const texts = secretCorpus('kinds').map(({ text }) => text);
  for (const text of [...texts, `${SECRET.toUpperCase()}_TOKEN=${SECRET}`]) {
    for (const { kind, value } of locateCredentials(text)) {
      const isSafe = !kind.toLowerCase().includes(value.slice(-8).toLowerCase());
      if (!isSafe || !/^[\w ,.-]{1,64}$/.test(kind)) t.fail(kind);
      if (value.length < SECRET_LENGTH_MIN) t.fail(`${kind} is too short`);
    }
  }
  t.equal(locateCredentials(`${'long_'.repeat(40)}token=${SECRET}`)[0]?.kind.length, 54);
});

t.test('a text whose secrets were replaced has no further ones', async (t) => {
  const placeholders = [placeholderOf('token', '1a7b3c9d'), '[halos_hidden_1a7b3c9d_9f8e7d6c5b]'];
  const found: string[] = [];
  for (const { text, secrets } of secretCorpus('placeholders')) {
    for (const placeholder of placeholders) {
      const hidden = secrets.reduceRight(
        (rest, { start, end }) => rest.slice(0, start) + placeholder + rest.slice(end),
        text,
      );
      found.push(...replaced(hidden));
    }
  }
  t.strictSame(found, []);
});

t.test('nine of ten secrets in the tuning half of the corpus are found whole', async (t) => {
  const samples = ['one', 'two', 'three'].flatMap(secretCorpus).filter((one) => !one.isHeldOut);
  const results = samples.flatMap(({ text, secrets }) => {
    const found = locateCredentials(text);
    return secrets.map(({ start, end }) =>
      found.some((one) => one.start <= start && one.end >= end),
    );
  });
  const count = results.filter(Boolean).length;
  t.ok(count >= 0.9 * results.length, `${count} of ${results.length}`);
});
