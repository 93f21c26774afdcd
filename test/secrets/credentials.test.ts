import { generateKeyPairSync, hash } from 'node:crypto';
import t from 'tap';
import { findCredentials } from '#secrets/credentials.js';
import { gitHubToken, randomText } from '../fixtures/generated-secrets.js';

const TOKEN = gitHubToken('one');
const find = (text: string) => findCredentials(text, 100);
const random = (length: number) => randomText('other', length);
const base64 = (text: string) => Buffer.from(text).toString('base64');
const KEY_ID = `AKIA${random(16).toUpperCase()}`;

t.test('a token is the same finding however a tool prints it', async (t) => {
  for (const text of [
    TOKEN,
    `origin\thttps://x-access-token:${TOKEN}@github.com/acme/shop.git (fetch)`,
    `ann 4711 0.0 deploy --token=${TOKEN} --yes`,
    `+ export GITHUB_TOKEN='${TOKEN}'`,
    `-${TOKEN}`,
    `11:The key:\n12-${TOKEN}`,
    `notes.txt-12-${TOKEN}`,
    `data:\n  token: ${base64(TOKEN)}\n`,
    `AUTH=${base64(`ann:${TOKEN}`)}`,
    `  GITHUB_TOKEN: ${base64(TOKEN)}`,
    `It is ${TOKEN}.`,
    `\u001b[01;31m\u001b[K${TOKEN}\u001b[m`,
    `/login?token\\u003d${TOKEN}`,
    `/login?next=x%3D${TOKEN}`,
    JSON.stringify(JSON.stringify({ output: `first line\n${TOKEN}\n${TOKEN}` })),
  ]) {
    t.strictSame(find(text), [{ kind: 'GitHub token', value: TOKEN }], text.replace(TOKEN, '…'));
  }
  const offsets = Array.from({ length: 60 }, (_, length) => `${' '.repeat(length)}${TOKEN}`);
  t.ok(
    offsets.every((text) => find(text).length === 1),
    'at every offset',
  );
});

t.test('each finding names what to rotate', async (t) => {
  for (const [text, kind] of [
    [`sk-ant-api03-${random(93)}AA`, 'Anthropic token'],
    [`sk-proj-${random(120)}`, 'OpenAI token'],
    [`ghs_48213_eyJ${random(30)}.eyJ${random(380)}.${random(86)}`, 'GitHub token'],
    [`DATABASE_URL=postgres://app:${random(16)}@db.acme.example:5432/shop`, 'URL password'],
    [base64(`rediss://:${random(16)}@10.1.2.3`), 'URL password'],
    [`S3_KEY=${KEY_ID}\nS3_SECRET=${random(40)}`, 'AWS secret key'],
    [`ann,${random(40)},${KEY_ID}`, 'AWS secret key'],
    [`  AWS_SECRET_ACCESS_KEY: ${base64(random(40))}`, 'AWS secret key'],
    [`AccountName=shop;AccountKey=${random(86)}==;`, 'Azure storage token'],
    [`https://hooks.slack.com/services/T04K7Q2LM/B05R8W3NP/${random(24)}`, 'Slack webhook token'],
    [`SG.${random(22)}.${random(43)}`, 'SendGrid token'],
    [`glpat-${random(20)}`, 'GitLab token'],
    [`xoxb-2714803951-5519027348216-${random(24)}`, 'Slack token'],
    [`sk_live_${random(24)}`, 'Stripe token'],
    [`//registry.example.com/:_authToken=npm_${random(36)}`, 'npm token'],
    [`aws_secret_access_key = ${random(40)}`, 'AWS secret key'],
    [`AWS_SECRET_ACCESS_KEY=${random(19)}/${random(20)}\n`, 'AWS secret key'],
    [`${'AWS_SECRET_ACCESS_KEY'.padEnd(60)}${random(40)}`, 'AWS secret key'],
    [`{"AWS_SECRET_ACCESS_KEY"=>"${random(40)}"}`, 'AWS secret key'],
    [`    - name: AWS_SECRET_ACCESS_KEY\n      value: ${random(40)}`, 'AWS secret key'],
    [`{"name": "AWS_SECRET_ACCESS_KEY", "value": "${random(40)}"}`, 'AWS secret key'],
    [JSON.stringify(`"SecretAccessKey": "${random(40)}",`), 'AWS secret key'],
  ] as const) {
    t.strictSame(
      find(text).map((one) => one.kind),
      [kind],
      kind,
    );
  }
});

t.test('a private key is one finding, also with line numbers or inside JSON', async (t) => {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const pem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  const numbered = pem.replace(/^(?=.)/gm, '     7\t');
  const found = find(
    [pem, numbered, JSON.stringify({ key: pem }), pem.replaceAll('\n', '\r\n')].join(),
  );
  t.strictSame(
    found.map(({ kind }) => kind),
    ['private key'],
  );
  t.strictSame(find(`client-key-data: ${base64(pem)}`), found);
  const locked = { cipher: 'aes-128-cbc', passphrase: 'a passphrase', format: 'pem' } as const;
  for (const text of [
    publicKey.export({ type: 'spki', format: 'pem' }),
    privateKey.export({ type: 'pkcs8', ...locked }),
    privateKey.export({ type: 'sec1', ...locked }),
    `${pem.split('\n')[0]}\n...\n-----END PRIVATE KEY-----\n${random(64)}`,
  ]) {
    t.strictSame(find(text.toString()), []);
  }
});

t.test('identifiers, publishable keys and examples are not findings', async (t) => {
  for (const text of [
    KEY_ID,
    `${KEY_ID} in commit ${'3fa9c07b1e'.repeat(4)}`,
    'SG.DefaultSecurityGroupIngressRuleForLoadBalancer',
    ...['$DbAdmin1', 'MyPassword1', 'postgres'].map(
      (word) => `postgres://app:${word}@db.acme.example`,
    ),
    base64(base64(TOKEN)),
    `pk_live_${random(24)}`,
    `sk_test_${random(24)}`,
    `sk-${random(40)}`,
    `ghp_${'x'.repeat(36)}`,
    `ghp_${'1234567890abcdef'.repeat(3)}`,
    ['ghp', '16C7e42F292c6912E7710c838347Ae178B4a'].join('_'),
    'glpat-put-the-access-token-here',
    'aws_secret_access_key = wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
    `commit ${random(40)}`,
    `${random(8)}${TOKEN}`,
  ]) {
    t.strictSame(find(text), [], text);
  }
});

t.test('a random value in a secret’s variable is a finding that names the variable', async (t) => {
  const password = `${random(9)}#7${random(9)}`;
  for (const text of [
    `DB_PASSWORD=${password}`,
    `     3→DB_PASSWORD="${password}"\r\n`,
    `+ export DB_PASSWORD='${password}'; ./migrate`,
    `environment:\n  DB_PASSWORD: ${password} # rotated\n`,
    JSON.stringify({ Env: ['PORT=80', `DB_PASSWORD=${password}`] }),
    JSON.stringify(JSON.stringify({ DB_PASSWORD: password }, null, 2)),
    JSON.stringify({ DB_PASSWORD: password }),
    `{'DB_PASSWORD': '${password}'}`,
    `DB_PASSWORD = '${password}'`,
    `/login?CSRF_TOKEN=x1&DB_PASSWORD=${password}&q=example`,
    `DB_PASSWORD=${password}&&./run`,
    `\u001b[m\u001b[KDB_PASSWORD=${password}`,
    `      DB_PASSWORD:      ${password}\n`,
    `[PORT=80 DB_PASSWORD=${password}]`,
    `DB_PASSWORD=${password}\0PORT=80`,
    `Set DB_PASSWORD=${password}. Then start it.`,
    JSON.stringify(`PORT=80\nDB_PASSWORD=${password}\n`),
    `.env: ${base64(`PORT=80\nDB_PASSWORD=${password}\n`)}`,
  ]) {
    t.strictSame(find(text), [{ kind: 'DB_PASSWORD value', value: password }], text);
  }
  for (const [name, value] of [
    ['SESSION_SECRET', hash('sha256', 'session')],
    ['API_TOKEN', 'qua7xeb2roi9kyl4zun'],
    ['PGPASSWORD', `4${random(15)}`],
    ['GEMINI_API_KEY', `AIza7${random(34)}`],
    ['SUPABASE_SERVICE_ROLE_KEY', `eyJ${random(30)}.eyJ${random(400)}.${random(43)}`],
    ['APP_KEY', `base64:7${random(42)}=`],
    ['SECRET_KEY_BASE', hash('sha512', 'base')],
  ] as const) {
    t.strictSame(find(`${name}=${value}`), [{ kind: `${name} value`, value }], name);
  }
  const punctuated = `7${random(14)};(a),${random(6)}`;
  t.equal(find(`SECRET_KEY='${punctuated}'`)[0]?.value, punctuated, 'a quoted value is whole');
  for (const whole of [`${password};Zq81x`, `${password}\\Zq81x`, `${password}'Zq81x`]) {
    t.equal(find(`SECRET_KEY=${whole}`)[0]?.value, whole, 'a part does not pass for the secret');
  }
  const [{ kind = '' } = {}] = find(`${'A'.repeat(99)}_KEY_BASE=${password}`);
  t.match(kind, /^[\w ]{1,64}$/, 'a long name fits a report');
});

t.test('other variables, references and simple passwords are not findings', async (t) => {
  const value = `7${random(31)}`;
  for (const text of [
    ...['CACHE_KEY', 'NEXT_PUBLIC_API_KEY', 'VITE_APP_TOKEN', 'NEXT_PAGE_TOKEN'].map(
      (name) => `${name}=${value}`,
    ),
    `DB_PASSWORD_FILE=${value}`,
    `CLAUDE_CODE_MESSAGING_TOKEN=${value}`,
    'SIGNING_KEY: Ed25519PrivateKey = load()',
    'ERR_INVALID_TOKEN: "E401InvalidAuthHeaderValue"',
    `API_KEY = a1.b7.c4.d9.e2`,
    ...['op://k8s/x7a9k2m4/db', '{{k8s_db2_v1a4}}', `ENC[AES256_GCM,data:${value}]`].map(
      (one) => `DB_PASSWORD="${one}"`,
    ),
    ...[
      'postgres',
      '$VAULT_db2Admin9Login',
      'vault:prod/db2Admin9Login#v4',
      'process.env.oauth2AccessToken',
      'readFromVaultOrFail',
      's3Config.awsAccessKeyId,',
      'Secp256k1PrivateKey',
      'a1b2c3d4e5f6',
      'process.env.R2_S3_K8S_E2E_TOKEN,',
      'projects/482910/secrets/k8s-e2e-db2a/versions/1',
      '0x4AEE18F83AFDEB23',
      '"[halos_hidden_1a7b3c9d]"',
      'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9...',
      'wildcard-tls-5g7h9k2m4t',
      './shop-4f7a2c9e1b3d.json',
      'sha256Base64Of(login)',
      '/run/k8s/volumes/a1b2c3d4/db',
      `pk_live_${value}`,
      `sk_test_${value}`,
      `0x${hash('sha1', 'contract')}`,
      KEY_ID,
      `Ag${random(700)}`,
    ].map((one) => `SERVICE_TOKEN: ${one}\n`),
  ]) {
    t.strictSame(find(text), [], text.slice(0, 60));
  }
});

t.test('an OpenSSH key is a finding unless it has a passphrase', async (t) => {
  const keyWith = (cipher: string) => {
    const body = `openssh-key-v1\0\0\0\0${String.fromCharCode(cipher.length)}${cipher}`;
    return `-----BEGIN OPENSSH PRIVATE KEY-----\n${base64(body + random(200))}`;
  };
  t.strictSame([find(keyWith('none')).length, find(keyWith('aes256-ctr')).length], [1, 0]);
});

t.test('the search stops at its limit', async (t) => {
  const many = Array.from({ length: 50 }, (_, index) => gitHubToken(`${index}`)).join('\n');
  t.strictSame([find(many).length, findCredentials(many, 3).length], [50, 3]);
});

t.test('a short word marks an example only in a letter case that people write', async (t) => {
  const countWith = (word: string): number =>
    findCredentials(gitHubToken('word').replace(/.{4}$/, word), 1).length;
  t.strictSame(['FAkE', 'XxXx', 'yOUr'].map(countWith), [1, 1, 1]);
  t.strictSame(['fake', 'XXXX', 'Your'].map(countWith), [0, 0, 0]);
});
