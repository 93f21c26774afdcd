/** Finds the secrets that a name reveals, such as `db_password: …` or `--api-key …`. */
import { endOfMatch, matchAt } from './context.js';
import { type LocatedCredential, SECRET_LENGTH_MIN } from './credential.js';
import { encodedLine, percentDecoded } from './encodings.js';
import { isEnvironmentVariable } from './environment-variables.js';
import { changesClassOften, wordShareOf } from './randomness.js';
import { classOf, isCompoundName, NAME_SIGN, nameBefore, namesPassword } from './secret-names.js';
import { isExpression, type Origin, originOf } from './secret-values.js';
import { NAMED_SHAPES, NO_SHAPE, QUOTE, SCHEME } from './shapes.js';
import { OWN_LINE, ValueReader, type WrittenValue } from './written-values.js';

/** A name, and what stands around it. */
interface Place {
  readonly name: string;
  /** The character before the name. */
  readonly delimiter: string;
  /** All that stands between the name and the value, including an opening quote. */
  readonly separator: string;
}

interface EvaluatedValue {
  readonly value: string;
  readonly origin: Origin;
}

const OPENING = `(?:${QUOTE})?(?:${SCHEME})?`;
/** Matches to the end of a name. */
const SIGN = new RegExp(`(?:${NAME_SIGN})[\\w.-]{0,32}(?![\\w.-]|${NO_SHAPE})`, 'gi');
const SHAPE = new RegExp(`(?:${NAMED_SHAPES.join('|')})(?=${OPENING}[^ \\t\\r\\n]{8})`, 'iy');
/** A quick test that most words and names of programs fail, and nearly all secrets pass. */
const UNLIKE_A_WORD =
  /(?:[\\"'`]{0,8}[A-Za-z-]{3,7} )?[^ \t\r\n]{0,64}?(?:\d|[A-Z][^ \t\r\n]?[A-Z]|[a-z]{16})/y;
/** Terraform's plan shows the new value after the old one. */
const CHANGE = new RegExp(`${QUOTE} -> (?=${QUOTE})`, 'y');
/** The token of a status badge is meant to be published. */
const BADGE = /(?<=\.svg\?\w{1,16})/y;

/** A separator without one of these characters also occurs between the words of a sentence. */
const ASSIGNS = /[=:>]/;
/** A random key, rather than the ID or the path of something. */
const RANDOM_KEY = /^(?![\da-f]{8}-|[A-Za-z][a-z]{3,}[-_/]|0[0-7][\dA-Z]{24}$)[\w+/=-]{20,}$/;
/** With no other word in its name, a key in hex is more often a digest than a secret. */
const UNQUALIFIED_KEY = /^(?=.*[A-Z])(?=.*[a-z]).{32}/;
/** A user and a password, as Basic authentication joins them. */
const USER_AND_PASSWORD = /^[\w.@+-]*:(?!\/\/)(.+)$/;
const COMMIT_ID_LENGTH = 40;
const SHORT_ID_LENGTH_MAX = 12;
/** The characters before a name that starts its line, also after a line number. */
const LINE_STARTS = ['', '\n', '\t', '\x92', '\u2192'];
/** A name without words is a part of some random text, which may itself be a secret. */
const RANDOM_NAME_CHANGES_MIN = 6;
const NAME_WORD_SHARE_MIN = 0.6;

export function namedSecretsIn(text: string): LocatedCredential[] {
  const found: LocatedCredential[] = [];
  const values = new ValueReader(text);
  SIGN.lastIndex = 0;
  while (SIGN.test(text)) {
    const nameEnd = SIGN.lastIndex;
    const secret = secretAt(values, nameEnd, endOfMatch(text, nameEnd, SHAPE));
    if (secret === undefined) continue;
    const changed = secretAt(values, nameEnd, endOfMatch(text, secret.end, CHANGE));
    found.push(secret);
    if (changed !== undefined) found.push(changed);
    SIGN.lastIndex = (changed ?? secret).end;
  }
  return found;
}

function secretAt(
  values: ValueReader,
  nameEnd: number,
  at: number | undefined,
): LocatedCredential | undefined {
  const { text } = values;
  if (at === undefined || endOfMatch(text, at, UNLIKE_A_WORD) === undefined) return undefined;
  const name = nameBefore(text, nameEnd);
  const delimiter = text.charAt(nameEnd - name.length - 1);
  const isOwnLine = LINE_STARTS.includes(delimiter) && text.slice(nameEnd, at) === '=';
  const secretUntil = (end: string) => secretIn(text, nameEnd, name, values.read(at, end));
  // A line can also be a list of variables, of which only the first value is the secret.
  return (isOwnLine && isUppercase(name) && secretUntil(OWN_LINE)) || secretUntil(delimiter);
}

function secretIn(
  text: string,
  nameEnd: number,
  name: string,
  written: WrittenValue | undefined,
): LocatedCredential | undefined {
  const delimiter = text.charAt(nameEnd - name.length - 1);
  if (written === undefined || written.value.length < SECRET_LENGTH_MIN) return undefined;
  const { start, end } = written;
  const separator = text.slice(nameEnd, start);
  const isEverywhere = isEnvironmentVariable(name, separator, written);
  const secret =
    evaluate(written, { name, delimiter, separator }) ??
    (isEverywhere ? { value: written.value, origin: 'random' } : undefined);
  if (secret === undefined) return undefined;
  const isRandomName =
    changesClassOften(name, RANDOM_NAME_CHANGES_MIN) && wordShareOf(name) < NAME_WORD_SHARE_MIN;
  if (!isEverywhere && (isRandomName || matchAt(text, nameEnd, BADGE) !== null)) return undefined;
  const isNameSafe = !isRandomName && !name.includes(secret.value);
  return {
    kind: `${isNameSafe ? name : 'secret'} value`,
    value: secret.value,
    start,
    end,
    needsContext: secret.origin === 'random',
    needsContentGuard: !isEverywhere,
  };
}

/** An encoded value is evaluated by the text that it stands for. */
function evaluate(written: WrittenValue, place: Place): EvaluatedValue | undefined {
  const { name, delimiter, separator } = place;
  // In `https://token:…@host` and `arn:…:secret:…`, the word is not a name.
  if (separator === ':' && (delimiter === '/' || delimiter === ':')) return undefined;
  if (!written.isQuoted && isExpression(written.value)) return undefined;
  const nameClass = classOf(name);
  const isAssigned = ASSIGNS.test(separator);
  if (nameClass === undefined || (!isAssigned && isCompoundName(name))) return undefined;
  if (!isAssigned && isObjectId(written.value, place)) return undefined;
  const isInQuery = delimiter === '?' || delimiter === '&';
  const plain = isInQuery ? percentDecoded(written.value) : written.value;
  // Some tokens are JSON in base64, and are used in that form.
  const decoded = plain.startsWith('eyJ') ? undefined : encodedLine(plain);
  const [, password] = USER_AND_PASSWORD.exec(decoded ?? '') ?? [];
  const value = password ?? decoded ?? plain;
  if (nameClass === 'key' && !isRandomKey(name, value)) return undefined;
  const origin = originOf(value);
  if (origin !== 'chosen') return origin && { value, origin };
  if (nameClass !== 'password' && password === undefined) return undefined;
  const mayBeName = password === undefined && !namesPassword(name) && !isUppercase(name);
  if (mayBeName && !/[!#$%&*?@^]/.test(value)) return undefined;
  // In prose, any word can follow `password` and a space.
  return separator !== ' ' || /[A-Z]/.test(value) ? { value, origin } : undefined;
}

/** Listings put the ID of a commit or an image after the name of a branch, a file or an image. */
function isObjectId(value: string, { name, delimiter }: Place): boolean {
  if (!/^[\da-f]+$/.test(value) || delimiter === '-' || namesPassword(name)) return false;
  if (value.length === COMMIT_ID_LENGTH) return delimiter === '/';
  return value.length <= SHORT_ID_LENGTH_MAX && /[-./]/.test(delimiter + name);
}

function isRandomKey(name: string, value: string): boolean {
  return RANDOM_KEY.test(value) && (name.toLowerCase() !== 'key' || UNQUALIFIED_KEY.test(value));
}

function isUppercase(name: string): boolean {
  return name === name.toUpperCase();
}
