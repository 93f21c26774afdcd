/** Hand-edited secret and key files are read in any common encoding, and mistakes are named. */
import { createPublicKey, generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readAuditSinks } from '#actors/audit-export/sinks-file.js';
import { openSigningKeyFile } from '#apps/server/audit/signing-key-file.js';
import { readPinnedKey } from '#apps/verify/pins.js';
import { signingKeyPem } from '#audit/format/keyring.js';
import { Api } from '#command-line/api/api.js';
import { readDatabaseUrl } from '#command-line/files/private-file.js';
import type { AdminToken } from '#http/callers/authorization.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { firstToken, onlySecret } from '#runtime/text/secret-lines.js';
import { systemClock } from '#runtime/time/clock.js';
import { watchAdminTokens } from '#startup/admin-tokens.js';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { rejectsWith, throwsWith } from '../../fixtures/match.js';

const SECRET = 'a-secret-that-somebody-chose-0123456789';
const PEM = signingKeyPem(() => generateKeyPairSync('ed25519'));
const PUBLIC_PEM = createPublicKey(PEM).export({ type: 'spki', format: 'pem' }).toString();

async function adminTokens(path: string): Promise<readonly AdminToken[]> {
  let found: readonly AdminToken[] = [];
  const onTokens = (tokens: readonly AdminToken[]): void => {
    found = tokens;
  };
  const needs = { clock: systemClock, random: systemRandom, log: silentLog, onTokens };
  (await watchAdminTokens({ path, ...needs })).close();
  return found;
}

async function sinkSecret(path: string): Promise<unknown> {
  const webhook = { name: 'a', type: 'webhook', url: 'https://a.example', secretFile: path };
  writeFileSync(`${path}.yaml`, JSON.stringify({ sinks: [webhook] }));
  return readAuditSinks(`${path}.yaml`, silentLog);
}

/** The content of each file, and its reader. */
const FILES: Readonly<Record<string, readonly [text: string, read: (path: string) => unknown]>> = {
  'admin tokens': [`ann:${SECRET}\n\nbob:${SECRET}-2\n`, adminTokens],
  'the token of halo': [
    `ann:${SECRET}\n`,
    async (path) => (await Api.open({ url: 'http://127.0.0.1', tokenFile: path })).token,
  ],
  'a database URL': ['postgres://halo:pa%23ss#x@127.0.0.1/halos\n', readDatabaseUrl],
  'signing keys': [
    PEM,
    async (path) => (await openSigningKeyFile(path, 'required', systemRandom)).keyring.current.id,
  ],
  'the secret of a sink': [`${SECRET}\n`, sinkSecret],
  'the sinks': [
    'sinks:\n  - name: a\n    type: file\n    path: /a\n',
    (path) => readAuditSinks(path, silentLog),
  ],
  'a pinned key': [PUBLIC_PEM, (path) => readPinnedKey('--key', path)],
  'a certificate': [
    PUBLIC_PEM,
    async (path) => {
      const url = `postgres://u@127.0.0.1/x?sslmode=verify-full&sslrootcert=${path}`;
      const { ca } = clientConfig({ url }).ssl as { ca: string };
      return ca.slice(ca.indexOf('-----'));
    },
  ],
};

for (const [what, [text, read]] of Object.entries(FILES)) {
  t.test(`${what} is read in any common encoding, or the bad line is named`, async (t) => {
    const path = join(t.testdir(), 'file');
    const readAs = async (bytes: string | Buffer): Promise<unknown> => {
      writeFileSync(path, bytes, { mode: 0o600 });
      return read(path);
    };
    const expected = await readAs(text);
    const noted = `# für Ann\n${text}`;
    t.strictSame(await readAs(noted), expected, 'below a comment');
    t.strictSame(await readAs(`\uFEFF${noted.replaceAll('\n', '\r\n')}`), expected, 'on Windows');
    t.strictSame(await readAs(noted.replaceAll('\n', '\r')), expected, 'with CR alone');
    t.strictSame(await readAs(Buffer.from(`\uFEFF${noted}`, 'utf16le')), expected, 'as UTF-16');
    await rejectsWith(t, readAs(Buffer.from(`\n${noted}`, 'latin1')), {
      message: /line 2 is not valid UTF-8/,
    });
  });
}

t.test('a space in a database password is named, and the password is not', async (t) => {
  const path = join(t.testdir({ url: 'postgres://halo:two words@127.0.0.1/halos\n' }), 'url');
  await rejectsWith(t, readDatabaseUrl(path), { message: /^(?!.*words).*a space as %20/ });
});

t.test('an obvious mistake in a secret is rejected with its line', async (t) => {
  const mistakes = [
    `"${SECRET}"`,
    `'${SECRET}'`,
    `TOKEN=${SECRET}`,
    `TOKEN="${SECRET}"`,
    `ann,${SECRET}`,
    `${SECRET},`,
    `${SECRET};`,
    `<${SECRET}>`,
    `ann|${SECRET}`,
    `${SECRET}=,`,
  ];
  for (const mistake of mistakes) {
    const expected = { message: /^line 2 contains quotes, NAME=, a comma or similar/ };
    throwsWith(t, () => onlySecret(`\n${mistake}`), expected, mistake);
    throwsWith(t, () => firstToken(`\n${mistake}`), expected, mistake);
    throwsWith(t, () => firstToken(`\nann: ${mistake}`), expected, mistake);
  }
  for (const comment of [`;bob:${SECRET}`, `//bob:${SECRET}`, `--${SECRET}`]) {
    throwsWith(t, () => firstToken(comment), { message: /^line 1 looks like a comment/ }, comment);
  }
  throwsWith(t, () => onlySecret(`${SECRET}\n${SECRET}`), { message: /^line 2 is an extra line/ });
  // Generated secrets: padded base64, and arbitrary punctuation.
  for (const valid of [
    SECRET,
    'q83vEjRWeJCrze8SNFZ4kKvN7xI0VniQ/+8=',
    'x"K=;!v&9#Pz$,q*L^7(mW@2)eR%',
  ]) {
    t.equal(onlySecret(`${valid} # since May\n`), valid);
    t.equal(firstToken(`#${SECRET}\nann:${valid}`), valid);
  }
});
