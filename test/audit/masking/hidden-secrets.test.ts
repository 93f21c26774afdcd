/** The audit log masks every secret that a gateway hides. No command here is ever run. */
import t from 'tap';
import { ArgumentMasking } from '#actors/decisions/masked-arguments.js';
import type { Json } from '#audit/format/canonical-json.js';
import { DEFAULT_MASKING, defaultMaskingWithFormats } from '#audit/masking/default-masking.js';
import { prepareMasking } from '#audit/masking/masking.js';
import { secretCorpus } from '#load/data/secret-corpus.js';
import { locateCredentials } from '#secrets/credentials.js';
import { gitHubToken, randomText } from '../../fixtures/generated-secrets.js';

const KEY = { keyId: 'a'.repeat(32), secret: Buffer.alloc(32, 7) };
const masking = defaultMaskingWithFormats(KEY);
masking.setFormats([
  { name: 'license', prefix: 'ACME_SEAT=', alphabet: 'digits', minLength: 16, maxLength: 32 },
]);
const SEAT = '8302957164420918';

const asField = (text: string): string => `${masking.mask(text, 'data').value}`;
const asArguments = (value: Json): string =>
  JSON.stringify(masking.mask(new ArgumentMasking(masking).value(value), 'data').value);

/** Whether the text still has twelve characters in a row of the secret. */
function reveals(text: string, secret: string): boolean {
  const length = Math.max(1, secret.length - 11);
  const parts = Array.from({ length }, (_, at) => secret.slice(at, at + 12));
  return parts.some((part) => text.includes(part));
}

t.test('no secret of the corpus that a gateway hides is recorded', async (t) => {
  const recorded: string[] = [];
  let count = 0;
  for (const { command, text } of ['one', 'two', 'three'].flatMap(secretCorpus)) {
    const places = {
      field: asField(text),
      argument: asArguments({ content: text }),
      command: asArguments({ command: `echo '${text.replaceAll("'", "'\\''")}' > file` }),
    };
    for (const { start, end } of locateCredentials(text)) {
      count += 1;
      const secret = text.slice(start, end).replace(/-----[A-Z ]+-----|\s/g, '');
      for (const [place, masked] of Object.entries(places)) {
        if (reveals(masked, secret)) recorded.push(`${place}: ${command}`);
      }
    }
  }
  t.strictSame(recorded, []);
  t.ok(count > 900, `${count} secrets`);
});

t.test('a secret is masked where only the word or the field before it reveals it', async (t) => {
  const key = `7${randomText('key', 31)}`;
  for (const [value, secret] of [
    [{ command: `deploy --search-key ${key} --yes` }, key],
    [{ env: { SEARCH_KEY: key } }, key],
    [{ command: `activate --acme_seat ${SEAT}` }, SEAT],
    [{ ACME_SEAT: SEAT }, SEAT],
    [{ manifest: `- name: ACME_SEAT\n  value: "${SEAT}"` }, SEAT],
  ] as const) {
    t.equal(asArguments(value), JSON.stringify(value).replace(secret, masking.maskOf(secret)));
  }
});

t.test('a secret that a pattern masks whole has the mask that the pattern gives it', async (t) => {
  const { name, fields, patterns } = DEFAULT_MASKING;
  const patternsOnly = prepareMasking({ name, fields, patterns }, KEY);
  const password = `7${randomText('password', 19)}`;
  for (const text of [
    `token ${gitHubToken('audit')}`,
    `DB_PASSWORD="${password}"`,
    `postgres://app:${password}@db.acme.io/shop`,
    `Authorization: Bearer ${password}`,
  ]) {
    t.equal(asField(text), patternsOnly.mask(text, 'data').value);
    t.strictSame(masking.matchesIn(text), patternsOnly.matchesIn(text));
  }
});
