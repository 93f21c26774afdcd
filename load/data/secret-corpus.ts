/**
 * Made-up secrets in the files and the command output that coding agents read. A model wrote the
 * templates in `secret-samples/` from its knowledge of each tool's format, and marked the secrets.
 *
 * A template follows a line `==> COMMAND`. In it, `{alnum 20}` is a generated value, `«…»` marks a
 * secret, and `«encoded …»` marks a secret in base64. No value is valid anywhere.
 */
import { createHash, hash } from 'node:crypto';
import { readFileSync } from 'node:fs';

export interface SecretSample {
  readonly command: string;
  readonly text: string;
  readonly secrets: readonly MarkedSecret[];
  /** The recognizer is tuned only on the other samples. */
  readonly isHeldOut: boolean;
}

export interface MarkedSecret {
  readonly start: number;
  readonly end: number;
}

const FILES = ['configuration.txt', 'source-code.txt', 'tool-output.txt'];
const DIRECTORY = new URL('../../../load/data/secret-samples/', import.meta.url);

const DIGITS = '0123456789';
const LOWER = 'abcdefghijklmnopqrstuvwxyz';
const UPPER = LOWER.toUpperCase();
const ALPHANUMERIC = LOWER + UPPER + DIGITS;
const WORDS = (
  'Anchor Basil Comet Dragon Eagle Forest Granite Hazel Island Jasper Kitten Lemon Meadow ' +
  'Nectar Otter Pirate Rocket Silver Tiger Walnut'
).split(' ');

type Bytes = (length: number) => Buffer;
type Generator = (bytes: Bytes, length: number) => string;

function from(alphabet: string | readonly string[]): Generator {
  return (bytes, length) =>
    [...bytes(length)].map((byte) => alphabet[byte % alphabet.length]).join('');
}

const hex = from('0123456789abcdef');
const urlSafe = from(`${ALPHANUMERIC}_-`);

function pem(bytes: Bytes): string {
  const lines = `MIIE${bytes(600).toString('base64')}`.match(/.{1,64}/g) ?? [];
  const label = 'PRIVATE KEY';
  return [`-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`].join('\n');
}

function webToken(bytes: Bytes): string {
  const parts = [
    { alg: 'HS256', typ: 'JWT' },
    { sub: hex(bytes, 24), exp: 2_000_000_000 },
  ];
  const encoded = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'));
  return [...encoded, bytes(32).toString('base64url')].join('.');
}

const GENERATORS: Readonly<Record<string, Generator>> = {
  alnum: from(ALPHANUMERIC),
  digits: from(DIGITS),
  hex,
  lower: from(LOWER),
  loweralnum: from(LOWER + DIGITS),
  upper: from(`${UPPER}234567`),
  upperhex: from('0123456789ABCDEF'),
  urlsafe: urlSafe,
  base64: (bytes, length) => bytes(length).toString('base64'),
  uuid: (bytes) => [8, 4, 4, 4, 12].map((length) => hex(bytes, length)).join('-'),
  // A password manager generates such a password.
  symbols: from(`${ALPHANUMERIC}!#$%&()*+-=?@^_`),
  // Users choose such passwords and passphrases.
  chosen: (bytes) =>
    from(WORDS)(bytes, 2) + from(DIGITS)(bytes, 2) + from(['!', '#', '$', '@', ''])(bytes, 1),
  words: (bytes) => Array.from({ length: 4 }, () => from(WORDS)(bytes, 1).toLowerCase()).join(' '),
  django: (bytes) => from(`${LOWER}${DIGITS}!@#$%^&*(-_=+)`)(bytes, 50),
  entra: (bytes) => `${from(ALPHANUMERIC)(bytes, 3)}8Q~${urlSafe(bytes, 34)}`,
  jwt: webToken,
  pem,
  escapedpem: (bytes) => pem(bytes).replaceAll('\n', '\\n'),
};
const GENERATED = new RegExp(`\\{(${Object.keys(GENERATORS).join('|')})(?: (\\d+))?\\}`, 'g');
const ENCODED = 'encoded ';

/** The same seed always gives the same samples. Which half a sample is in depends on no seed. */
export function secretCorpus(seed: string): SecretSample[] {
  return FILES.flatMap((file) => {
    const [, ...templates] = readFileSync(new URL(file, DIRECTORY), 'utf8').split(/^==> /m);
    return templates.map((template) => sampleOf(template, seed));
  });
}

function sampleOf(template: string, seed: string): SecretSample {
  const command = template.slice(0, template.indexOf('\n'));
  let count = 0;
  const bytes: Bytes = (outputLength) => {
    count += 1;
    return createHash('shake256', { outputLength }).update(`${seed} ${command} ${count}`).digest();
  };
  const secrets: MarkedSecret[] = [];
  let text = '';
  for (const [index, part] of template
    .slice(command.length + 1)
    .split(/[«»]/)
    .entries()) {
    const filled = part.replace(GENERATED, (_, name: string, length = '0') => {
      return GENERATORS[name]?.(bytes, Number(length)) ?? '';
    });
    const start = text.length;
    const isSecret = index % 2 === 1;
    text += isSecret ? writtenSecret(filled, text) : filled;
    if (isSecret) secrets.push({ start, end: text.length });
  }
  const isHeldOut = hash('sha256', command, 'buffer').readUInt8() % 2 === 1;
  return { command, text, secrets, isHeldOut };
}

/** Each line of a secret gets the indentation of its first line. */
function writtenSecret(secret: string, before: string): string {
  if (secret.startsWith(ENCODED)) {
    return Buffer.from(secret.slice(ENCODED.length)).toString('base64');
  }
  return secret.replaceAll('\n', `\n${before.slice(before.lastIndexOf('\n') + 1)}`);
}
