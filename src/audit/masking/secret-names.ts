/**
 * Detects secrets by name, in fields and in text such as `PGPASSWORD=…`, `?api_key=…`, `--token …`
 * or `Authorization: Basic …`. Every repetition in a pattern is bounded, so matching takes linear
 * time.
 */
import type { FieldRule, PatternRule } from './profile.js';

const KEYS = [
  'access',
  'account',
  'api',
  'auth',
  'client',
  'encryption',
  'host',
  'master',
  'private',
  'root',
  'secret',
  'service',
  'shared',
  'signing',
  'ssh',
  'storage',
];

/** Suffixes of secret field names. Their plurals also match. */
const ENDINGS = [
  'credential',
  'passcode',
  'passphrase',
  'passwd',
  'password',
  'secret',
  'token',
  ...KEYS.map((what) => `${what}Key`),
];

const OTHER_NAMES = [
  'authorization',
  'proxyAuthorization',
  'basicAuth',
  'cookie',
  'cookies',
  'setCookie',
  'pass',
  'dbPass',
  'creds',
  'jwt',
  'otp',
  'mnemonic',
  'seedPhrase',
  '*recoveryCodes',
  '*passwordConfirmation',
  '*passwordHash',
  '*secretBinary',
  '*secretString',
  '*secretValue',
  '*secretKeyBase',
  '*tokenValue',
  '*userPwd',
  'dbPwd',
];

/** Flags and counts, such as `hasToken` and `maxTokens`, are not secrets and are kept. */
export const SECRET_FIELDS: readonly FieldRule[] = [
  ...[...OTHER_NAMES, ...ENDINGS.map((name) => `*${name}`)].map((field): FieldRule => {
    return { field, treatment: 'remove', stays: ['boolean'] };
  }),
  ...ENDINGS.map((name): FieldRule => {
    return { field: `*${name}s`, treatment: 'remove', stays: ['boolean', 'number'] };
  }),
];

/** A prefilter: any text that a pattern below matches contains one of these words. */
const WORDS = [
  'auth',
  'bearer',
  'cookie',
  'credential',
  'curl',
  'hooks',
  'key',
  'pass',
  'pwd',
  'secret',
  'sig',
  'token',
];
const KEY = `(?:${KEYS.join('|')})[ _.-]?key`;
const NAME = `(?:credential|pass(?:code|phrase|wd|word)|secret|token|${KEY})`;
/** The separator between a name and its value, including quoted and URL-encoded forms. */
const SEPARATOR = '["\'\\]\\\\]{0,4}(?:[ \\t]{0,4}(?::=|=>|==?|:(?!:)|%3[AD])[ \\t]{0,4}|>)';
/** A secret's name and separator. Excludes counts, such as `max_tokens: 512`. */
const NAMED = `${NAME}(?:\\d{0,3}|s(?!${SEPARATOR}["'[]?\\d[\\d.,_]*(?![\\w-])))${SEPARATOR}`;
/** A command-line option, or a `.netrc` entry. */
const OPTION =
  `${NAME}(?<=(?:^|[ \\t"'\`])--?[\\w-]{1,64}|` +
  'machine[ \\t]\\S{1,255}[ \\t]login[ \\t]\\S{1,64}[ \\t]password)[ \\t]{1,4}';
/** A quoted string (possibly with escaped quotes), a list, a YAML block's first line, or a word. */
const VALUE =
  '(?:"(?:[^"\\\\\\r\\n]|\\\\.){1,4096}|\\\\{1,3}"(?:[^"\\\\\\r\\n]|\\\\[^"]){1,4096}|' +
  "'[^'\\r\\n]{1,4096}|\\[[^\\]\\r\\n]{1,4096}|[|>][+-]?\\r?\\n[^\\r\\n]{1,4096}|" +
  '[^\\s"\'`<>&;,\\\\=][^\\s"\'`<>&;,\\\\]{0,4095})';
/** A value that is already masked, optionally after one word such as `Bearer`. */
const MASKED = '(?:[\\w-]{1,32}[ \\t])?["\'\\\\]{0,4}\\[(?:masked\\]|hmac-)';
const PART = '(?:[a-z*]{1,64}|\\d{1,4})';
/**
 * Values that are not secrets: a status or type name, the first word of a sentence, or the rest of
 * an action or resource name, as in `secrets:read` and `secret:prod/db-1`.
 */
const NOT_SECRET =
  '["\']?(?:any|bool|boolean|empty|expired|false|incorrect|invalid|missing|no|none|null|number|' +
  'optional|required|str|string|text|true|undefined|unknown|wrong|yes)(?![\\w-])|' +
  "(?<=[ \\t])[a-z']{1,32}[ \\t]+[a-z]|" +
  `(?<=[a-z]:)${PART}(?:[/._:-]{1,2}${PART}){0,16}(?![\\w+/=-])`;

const TEXTS: ReadonlyArray<readonly [name: string, pattern: string]> = [
  ['bearer tokens', '\\bbearer[ \\t]{1,8}[\\w.~+/=-]{8,8192}'],
  ['named values', `(?<=${NAMED})(?!${MASKED}|${NOT_SECRET})${VALUE}`],
  ['values of options', `(?<=${OPTION})(?!-|${MASKED})${VALUE}`],
  ['values in a sentence', `(?<=${NAME} (?:is|was) )(?!${MASKED})(?=\\S{0,64}\\d)\\S{6,255}`],
  [
    'authorization',
    `(?<=authorization${SEPARATOR}["'\\\\]{0,4})(?!${MASKED})` +
      '(?:(?:digest|oauth)[ \\t][^\\r\\n]{4,4096}|' +
      '(?:apikey|aws4-hmac-sha256|basic|hmac|negotiate|ntlm|token)[ \\t][^\\r\\n"\'\\\\]{4,4096}|' +
      '(?=\\S{0,255}\\d)[^\\s"\'\\\\]{8,4096})',
  ],
  ['cookies', `(?<=cookie${SEPARATOR}["']?)[\\w.-]{1,128}=[^\\r\\n"']{1,4096}`],
  ['short names', '(?<=(?:[^a-z]pass|pwd|[^a-z]auth)=)(?![/~.]|\\w:\\\\)[^\\s"\'&;]{1,4096}'],
  [
    'signed addresses',
    '(?<=[?&](?:key|sig|signature|x-(?:amz|goog)-(?:credential|signature))=)' +
      '(?=[^&\\s]{0,64}\\d)[^&\\s"\'#]{16,4096}',
  ],
  [
    'webhooks',
    '(?<=hooks\\.slack\\.com/[a-z]{8,9}/|discord(?:app)?\\.com/api/webhooks/\\d{1,32}/)' +
      '[\\w/-]{20,255}',
  ],
  [
    'users of curl',
    '(?<=curl(?:[ \\t][^\\r\\n]{0,512})?[ \\t](?:-u|--user)[ =]?["\']?[^\\s:"\']{1,128}:)' +
      '[^\\s"\']{1,255}',
  ],
];

export const SECRET_TEXTS = TEXTS.map(([name, pattern]): Omit<PatternRule, 'treatment'> => {
  const sign = WORDS.map((word) => word.replaceAll(/./g, (c) => `[${c}${c.toUpperCase()}]`));
  return { name, pattern, sign: sign.join('|'), ignoresCase: true };
});
