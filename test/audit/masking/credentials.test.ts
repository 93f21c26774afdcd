import { generateKeyPairSync } from 'node:crypto';
import t from 'tap';
import { findCredentials } from '#audit/masking/credentials.js';
import { gitHubToken, randomText } from '../../fixtures/generated-secrets.js';

const TOKEN = gitHubToken('one');
const find = (text: string) => findCredentials(text, 100);
const random = (length: number) => randomText('other', length);

t.test('a token is the same finding however a tool prints it', async (t) => {
  for (const text of [
    TOKEN,
    `origin\thttps://x-access-token:${TOKEN}@github.com/acme/shop.git (fetch)`,
    `ann 4711 0.0 deploy --token=${TOKEN} --yes`,
    `+ export GITHUB_TOKEN='${TOKEN}'`,
    `-${TOKEN}`,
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
    `AKIA${random(16).toUpperCase()}`,
    `AIza${random(35)}`,
    `pk_live_${random(24)}`,
    `sk_test_${random(24)}`,
    `eyJ${random(30)}.eyJ${random(60)}.${random(43)}`,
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

t.test('the search stops at its limit', async (t) => {
  const many = Array.from({ length: 50 }, (_, index) => gitHubToken(`${index}`)).join('\n');
  t.strictSame([find(many).length, findCredentials(many, 3).length], [50, 3]);
});
