/**
 * Finds real credentials in arbitrary text. Masking hides whatever may be a secret, but each of
 * these findings interrupts a user, so only forms that identify a credential count.
 */

import { allMatches } from '#runtime/text/all-matches.js';
import { isNamed, type OwnFormat, patternsOf } from './own-formats.js';
import { alternativesOf, CREDENTIAL_FORMS } from './secret-forms.js';
import { isWebToken, variablesIn } from './secret-variables.js';

export interface Credential {
  /** Such as `GitHub token`. */
  readonly kind: string;
  /** The same for each occurrence. It is a secret. */
  readonly value: string;
}

/** One occurrence. `value` can differ from the text there, as for a key or an encoded token. */
export interface LocatedCredential extends Credential, Run {
  /** Only its surroundings revealed it, but it is so random that any other occurrence is it too. */
  readonly needsContext?: boolean;
  /** Only the name of its variable revealed it. */
  readonly isVariable?: boolean;
  /**
   * It can be in a file of any name, so a gateway hides it only if the agent's hook guards files by
   * their content. For other agents, it is reported.
   */
  readonly needsContentGuard?: boolean;
}

interface Run {
  readonly start: number;
  readonly end: number;
}

/** No credential is shorter, so the search can skip most characters of ordinary text. */
const RUN_LENGTH_MIN = 24;
const RUN_CHARACTERS = new Uint8Array(128).map((_, code) =>
  Number(/[\w.+/=~-]/.test(String.fromCharCode(code))),
);
const TOKEN = new RegExp(alternativesOf(CREDENTIAL_FORMS.map(([, pattern]) => pattern)), 'g');
const ISSUERS = CREDENTIAL_FORMS.map(
  ([issuer, pattern]) => [issuer, new RegExp(`^${pattern}`)] as const,
);
/** Within a word, a prefix is a coincidence. Escapes, colors and grep's `12-` are no words. */
const IN_WORD =
  /(?<!\\[nrt]|\\u00[\da-fA-F]{2}|%[0-9A-F]{2}|\[[\d;]*[mK]|(?:\b|\\n)\d+-)(?<=\w|\w-)$/;
const CONTEXT_LENGTH = 48;

/** An AWS secret key has no prefix, so its name identifies it, or a key ID close to it. */
const AWS_SECRET =
  /secret_?access_?key[\s\\"':=>,]+(?:value[\s\\"':]+)?([a-z0-9/+]{40})(?![\w/+])/gi;
/** Covers the name, and the padding of a table or the indentation of a manifest. */
const AWS_CONTEXT_LENGTH = 96;
const AWS_SECRET_LENGTH = 40;
/** Both letter cases, which a commit's hash lacks. */
const AWS_SECRET_SHAPE = /^(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9/+]{40}$/;
const AWS_KEY_ID = /A[KS]IA[A-Z0-9]{16}(?!\w)(?<!EXAMPLE)/;
/** The two halves of a pair are at most a few lines apart. */
const AWS_PAIR_DISTANCE = 200;

/** The encoded length of the shortest token. */
const BASE64_LENGTH_MIN = 32;
/** Fits a private key or a service account. Longer values are files, such as source maps. */
const BASE64_LENGTH_MAX = 16_384;
/** Text has no high bits, which rules out nearly all hashes and names without decoding them. */
const BASE64_OF_TEXT = /^(?:[C-Za-f][A-HQ-Xg-nw-z0-3][ABEFIJMNQRUVYZcdghklopstwx014589][\w+/]){8}/;

/** From the `://` of a URL with a password. Variables and templates have other characters. */
const URL_WITH_PASSWORD = /:\/\/([\w.%+~@-]{0,128}):([\w.%+~!&=^*$-]{8,256})@([\w.-]{1,253})/y;
/** Includes a name without a dot, such as that of a service in a Compose file. */
const LOCAL_HOST = /^[^.]*$|^(?:127|0)\.|\.(?:localhost|local|test|invalid|docker\.internal)$/i;
const PASSWORD_PLACEHOLDER = /^[$%*]|^__.*__$|p(?:a|%40|4)ss|pwd|secret|token|changeme|user_?name/i;
/** Passwords are shorter than tokens, and people choose some of them. */
const PASSWORD_CHANGES_MIN = 3;

const KEY_MARKER = ' PRIVATE KEY';
const KEY_HEADER = /^-----BEGIN (?:RSA |DSA |EC |OPENSSH |PGP )?PRIVATE KEY(?: BLOCK)?-----/;
/** A prefix of `grep` can end with a further dash. */
const KEY_FOOTER = /^-{5,6}END [A-Z ]*PRIVATE KEY(?: BLOCK)?-----/;
/** The rest of a key whose output was cut within a line. */
const KEY_CUT_LINE = /^(?:\r?\n|(?:\\+[nr])+)[A-Za-z0-9+/=]{16,}/;
/** Covers the header and two lines, even if a tool has put a path before each. */
const KEY_WINDOW_LENGTH = 800;
const KEY_LINE = /[A-Za-z0-9+/]{60,}/g;
/** A key's first line begins within this distance of its header. */
const KEY_GAP_MAX = 300;
/** The start of an OpenSSH key whose cipher is not `none`. */
const OPENSSH_WITH_PASSPHRASE = /^b3BlbnNzaC1rZXktdjEAAAAA(?!BG5vbm)/;

const PLACEHOLDER =
  /example|sample|dummy|placeholder|redacted|[_-]test[_-]|abcdef|123456|(.)\1{7}/i;
/**
 * The short words that mark a token as an example, such as a run of the letter X. Only the letter
 * cases that people write count, because the others occur in random tokens by chance.
 */
const SHORT_PLACEHOLDER = /[Ff]ake|FAKE|[Yy]our|YOUR|xxxx|XXXX/;
/** Examples in vendors' documentation that look random. */
const DOCUMENTED = new RegExp(
  [
    '16C7e42F292c6912E7710c838347Ae178B4a',
    '1B4a2e77838347a7E420ce178F2E7c69',
    'Eby8vdM02xNOcqFlqUw',
    'SflKxwRJSMeKKF2QT4fw',
    'ac0974bec39a17e36ba4',
    '09d25e094faa6ca2',
    '550e8400-e29b-41d4',
  ].join('|'),
);
/** Random text changes between digits, capitals and small letters at least this often. */
const CLASS_CHANGES_MIN = 6;
const CLASS_CHANGE = /\d(?=[A-Za-z])|[a-z](?=[A-Z\d])|[A-Z](?=[a-z\d])/g;

/** Takes time in proportion to the text, and stops after `countMax` different credentials. */
export function findCredentials(
  text: string,
  countMax: number,
  formats: readonly OwnFormat[] = [],
): Credential[] {
  const found = new Map<string, Credential>();
  for (const { kind, value } of credentialsIn(text, true, formats)) {
    // A token that serves as a URL's password keeps the name of its issuer.
    if (!found.has(value)) found.set(value, { kind, value });
    if (found.size >= countMax) break;
  }
  return [...found.values()];
}

/** Every occurrence, in no particular order. Occurrences can overlap. */
export function locateCredentials(
  text: string,
  formats: readonly OwnFormat[] = [],
): LocatedCredential[] {
  return [...credentialsIn(text, true, formats)];
}

function* credentialsIn(
  text: string,
  decodes: boolean,
  formats: readonly OwnFormat[],
): Generator<LocatedCredential> {
  yield* credentialsByFormIn(text, decodes, formats);
  yield* secretVariablesIn(text, decodes, formats);
}

function* credentialsByFormIn(
  text: string,
  decodes: boolean,
  formats: readonly OwnFormat[],
): Generator<LocatedCredential> {
  for (const format of formats) yield* ownCredentialsIn(text, format);
  for (let run = nextRun(text, 0); run !== undefined; run = nextRun(text, run.end)) {
    const word = text.slice(run.start, run.end);
    for (const match of allMatches(word, TOKEN)) {
      const token = tokenAt(text, run.start + match.index, match[0]);
      if (token !== undefined) yield token;
    }
    if (word.length < BASE64_LENGTH_MIN) continue;
    // A run can be `NAME=value`, and a value can end with two signs of padding.
    const value = word.slice(word.lastIndexOf('=', word.length - 3) + 1);
    if (word.length >= AWS_SECRET_LENGTH) yield* awsSecretsAt(text, run, value);
    if (decodes && value.length <= BASE64_LENGTH_MAX && BASE64_OF_TEXT.test(value)) {
      yield* encodedCredentialsAt(text, { start: run.end - value.length, end: run.end }, formats);
    }
  }
  yield* privateKeysIn(text);
  yield* urlPasswordsIn(text);
}

/** Each credential in a base64 value has the position of the whole value. */
function encodedCredentialsAt(
  text: string,
  { start, end }: Run,
  formats: readonly OwnFormat[],
): LocatedCredential[] {
  const decoded = Buffer.from(text.slice(start, end), 'base64').toString('latin1');
  // In a Kubernetes secret, the name is not encoded.
  const name = textBefore(text, start, AWS_CONTEXT_LENGTH);
  const named = namedAwsSecrets(name + decoded, 0).filter((one) => one.end > name.length);
  return [...credentialsIn(decoded, false, formats), ...named].map((one) => ({
    ...one,
    start,
    end,
  }));
}

/** A format's alphabet can be one class of characters, so its secrets need not look random. */
function* ownCredentialsIn(text: string, format: OwnFormat): Generator<LocatedCredential> {
  if (!text.includes(format.prefix)) return;
  const needsContext = isNamed(format);
  const [prefixPattern, restPattern] = patternsOf(format);
  const pattern = new RegExp(`${prefixPattern}(${restPattern})`, 'g');
  for (const { index, 0: match, 1: rest = '' } of allMatches(text, pattern)) {
    const isInWord = !needsContext && IN_WORD.test(textBefore(text, index, CONTEXT_LENGTH));
    if (isInWord || isPlaceholder(rest)) continue;
    const value = needsContext ? rest : match;
    const end = index + match.length;
    yield { kind: format.name, value, start: end - value.length, end, needsContext };
  }
}

function textBefore(text: string, at: number, length: number): string {
  return text.slice(Math.max(0, at - length), at);
}

function tokenAt(text: string, start: number, match: string): LocatedCredential | undefined {
  // A sentence can end right after a token.
  const value = match.replace(/(?<!\.)\.+$/, '');
  if (IN_WORD.test(textBefore(text, start, CONTEXT_LENGTH)) || !looksRandom(value)) return;
  const [issuer] = ISSUERS.find(([, form]) => form.test(value)) ?? [];
  if (issuer === undefined) return undefined;
  return { kind: `${issuer} token`, value, start, end: start + value.length };
}

function awsSecretsAt(text: string, { start, end }: Run, value: string): LocatedCredential[] {
  if (value.length === AWS_SECRET_LENGTH && AWS_SECRET_SHAPE.test(value)) {
    const around = text.slice(Math.max(0, start - AWS_PAIR_DISTANCE), end + AWS_PAIR_DISTANCE);
    if (AWS_KEY_ID.test(around) && looksRandom(value)) return [awsSecret(value, end)];
  }
  const from = Math.max(0, start - AWS_CONTEXT_LENGTH);
  return namedAwsSecrets(text.slice(from, end), from);
}

/** `offset` is the position of `part` in the whole text. */
function namedAwsSecrets(part: string, offset: number): LocatedCredential[] {
  return allMatches(part, AWS_SECRET)
    .map(({ index, 0: match, 1: value = '' }) => awsSecret(value, offset + index + match.length))
    .filter(({ value }) => looksRandom(value));
}

function awsSecret(value: string, end: number): LocatedCredential {
  return { kind: 'AWS secret key', value, start: end - value.length, end, needsContext: true };
}

function* urlPasswordsIn(text: string): Generator<LocatedCredential> {
  for (let at = text.indexOf('://'); at >= 0; at = text.indexOf('://', at + 1)) {
    URL_WITH_PASSWORD.lastIndex = at;
    const [, user = '', value, host = ''] = URL_WITH_PASSWORD.exec(text) ?? [];
    if (value === undefined || value === user || LOCAL_HOST.test(host)) continue;
    if (isPlaceholder(value) || PASSWORD_PLACEHOLDER.test(value)) continue;
    if (!changesClassOften(value, PASSWORD_CHANGES_MIN)) continue;
    const start = at + `://${user}:`.length;
    const needsContext = looksRandom(value);
    yield { kind: 'URL password', value, start, end: start + value.length, needsContext };
  }
}

/** Random values that only the name of their variable reveals as secrets. */
function* secretVariablesIn(
  text: string,
  decodes: boolean,
  formats: readonly OwnFormat[],
): Generator<LocatedCredential> {
  for (const { name, nameStart, value, start, end } of variablesIn(text)) {
    // Only a JSON web token's signature is random, and the rest may contain any word by chance.
    if (!looksRandom(isWebToken(value) ? value.slice(value.lastIndexOf('.')) : value)) continue;
    // A token of a known form has been found already, with a kind that names its issuer.
    if (!credentialsByFormIn(text.slice(nameStart, end), decodes, formats).next().done) continue;
    yield { kind: `${name} value`, value, start, end, needsContext: true, isVariable: true };
  }
}

/** The next run of at least `RUN_LENGTH_MIN` of the characters that tokens consist of. */
function nextRun(text: string, from: number): Run | undefined {
  let start = from;
  while (start + RUN_LENGTH_MIN <= text.length) {
    let at = start + RUN_LENGTH_MIN - 1;
    while (at >= start && isRunCharacter(text, at)) at -= 1;
    if (at < start) {
      let end = start + RUN_LENGTH_MIN;
      while (end < text.length && isRunCharacter(text, end)) end += 1;
      return { start, end };
    }
    start = at + 1;
  }
  return undefined;
}

function isRunCharacter(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code < RUN_CHARACTERS.length && RUN_CHARACTERS[code] === 1;
}

/** A key is known by its first two lines, whatever a tool has printed around them. */
function* privateKeysIn(text: string): Generator<LocatedCredential> {
  for (let at = text.indexOf(KEY_MARKER); at >= 0; at = text.indexOf(KEY_MARKER, at + 1)) {
    const before = textBefore(text, at, CONTEXT_LENGTH);
    const start = at - before.length + before.lastIndexOf('-----BEGIN');
    const window = text.slice(start, start + KEY_WINDOW_LENGTH);
    const [header] = KEY_HEADER.exec(window) ?? [];
    if (header === undefined) continue;
    const [body = ''] = window
      .slice(header.length)
      .replace(/\\+[nr]/g, '\n')
      .split('-----', 1);
    const lines = allMatches(body, KEY_LINE).slice(0, 2);
    if (body.includes('ENCRYPTED') || (lines[0]?.index ?? Infinity) > KEY_GAP_MAX) continue;
    const value = lines.map(([line]) => line).join('');
    if (OPENSSH_WITH_PASSPHRASE.test(value)) continue;
    if (!changesClassOften(value)) continue;
    yield { kind: 'private key', value, start, end: keyEnd(text, start + header.length) };
  }
}

/** The end of the key whose lines follow `from`: that of its footer, or else of its last line. */
function keyEnd(text: string, from: number): number {
  const dashes = text.indexOf('-----', from);
  const body = text.slice(from, dashes < 0 ? undefined : dashes);
  let length = 0;
  for (const { index, 0: line } of allMatches(body, KEY_LINE)) {
    if (index - length > KEY_GAP_MAX) break;
    length = index + line.length;
  }
  const [footer] = KEY_FOOTER.exec(text.slice(dashes, dashes + CONTEXT_LENGTH)) ?? [];
  // A short last line, with a prefix of its own, can lie before the footer.
  if (footer !== undefined && body.length - length <= 2 * KEY_GAP_MAX)
    return dashes + footer.length;
  const [cutLine = ''] = KEY_CUT_LINE.exec(body.slice(length, length + KEY_GAP_MAX)) ?? [];
  return from + length + cutLine.length;
}

function looksRandom(value: string): boolean {
  return !isPlaceholder(value) && !DOCUMENTED.test(value) && changesClassOften(value);
}

function changesClassOften(value: string, countMin = CLASS_CHANGES_MIN): boolean {
  return allMatches(value, CLASS_CHANGE).length >= countMin;
}

function isPlaceholder(value: string): boolean {
  return PLACEHOLDER.test(value) || SHORT_PLACEHOLDER.test(value);
}
