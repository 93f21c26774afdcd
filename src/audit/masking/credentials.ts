/**
 * Finds real credentials in arbitrary text. Masking hides whatever may be a secret, but each of
 * these findings interrupts a user, so only forms that identify a credential count.
 */
import { allMatches } from './patterns.js';
import { alternativesOf, CREDENTIAL_FORMS } from './secret-forms.js';

export interface Credential {
  /** Such as `GitHub token`. */
  readonly kind: string;
  /** The same for each occurrence. It is a secret. */
  readonly value: string;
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
/** Within a word, a prefix is a coincidence. Escapes and color codes do not count as a word. */
const IN_WORD = /(?<!\\[nrt]|\\u00[\da-fA-F]{2}|%[0-9A-F]{2}|\[[\d;]*[mK])(?<=\w|\w-)$/;
const CONTEXT_LENGTH = 48;

/** An AWS secret key has no prefix, so only its name identifies it. */
const AWS_SECRET =
  /secret_?access_?key[\s\\"':=>,]+(?:value[\s\\"':]+)?([a-z0-9/+]{40})(?![\w/+])/gi;
/** Covers the name, and the padding of a table or the indentation of a manifest. */
const AWS_CONTEXT_LENGTH = 96;
const AWS_SECRET_LENGTH = 40;

const KEY_MARKER = ' PRIVATE KEY';
const KEY_HEADER = /^-----BEGIN (?:RSA |DSA |EC |OPENSSH |PGP )?PRIVATE KEY(?: BLOCK)?-----/;
/** Covers the header and two lines, even if a tool has put a path before each. */
const KEY_WINDOW_LENGTH = 800;
const KEY_LINE = /[A-Za-z0-9+/]{60,}/g;
/** A key's first line begins within this distance of its header. */
const KEY_GAP_MAX = 300;

const PLACEHOLDER =
  /example|sample|dummy|fake|placeholder|redacted|your|[_-]test[_-]|xxxx|abcdef|123456|(.)\1{7}/i;
/** Examples in vendors' documentation that look random. */
const DOCUMENTED = /16C7e42F292c6912E7710c838347Ae178B4a|1B4a2e77838347a7E420ce178F2E7c69/;
/** Random text changes between digits, capitals and small letters at least this often. */
const CLASS_CHANGES_MIN = 6;
const CLASS_CHANGE = /\d(?=[A-Za-z])|[a-z](?=[A-Z\d])|[A-Z](?=[a-z\d])/g;

/** Takes time in proportion to the text, and stops after `countMax` different credentials. */
export function findCredentials(text: string, countMax: number): Credential[] {
  const found = new Map<string, Credential>();
  for (const search of [tokensIn, privateKeysIn]) {
    for (const credential of search(text)) {
      found.set(credential.value, credential);
      if (found.size >= countMax) return [...found.values()];
    }
  }
  return [...found.values()];
}

function* tokensIn(text: string): Generator<Credential> {
  for (let run = nextRun(text, 0); run !== undefined; run = nextRun(text, run.end)) {
    const { start, end } = run;
    for (const match of allMatches(text.slice(start, end), TOKEN)) {
      const at = start + match.index;
      // A sentence can end right after a token.
      const value = match[0].replace(/\.+$/, '');
      if (IN_WORD.test(text.slice(Math.max(0, at - CONTEXT_LENGTH), at))) continue;
      if (!looksRandom(value)) continue;
      const [issuer] = ISSUERS.find(([, form]) => form.test(value)) ?? [];
      if (issuer !== undefined) yield { kind: `${issuer} token`, value };
    }
    if (end - start < AWS_SECRET_LENGTH) continue;
    const named = text.slice(Math.max(0, start - AWS_CONTEXT_LENGTH), end);
    for (const [, value = ''] of allMatches(named, AWS_SECRET)) {
      if (looksRandom(value)) yield { kind: 'AWS secret key', value };
    }
  }
}

/** The next run of at least `RUN_LENGTH_MIN` of the characters that tokens consist of. */
function nextRun(text: string, from: number): { start: number; end: number } | undefined {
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
function* privateKeysIn(text: string): Generator<Credential> {
  for (let at = text.indexOf(KEY_MARKER); at >= 0; at = text.indexOf(KEY_MARKER, at + 1)) {
    const before = text.slice(Math.max(0, at - CONTEXT_LENGTH), at);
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
    if (changesClassOften(value)) yield { kind: 'private key', value };
  }
}

function looksRandom(value: string): boolean {
  return !PLACEHOLDER.test(value) && !DOCUMENTED.test(value) && changesClassOften(value);
}

function changesClassOften(value: string): boolean {
  return allMatches(value, CLASS_CHANGE).length >= CLASS_CHANGES_MIN;
}
