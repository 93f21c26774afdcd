/**
 * Finds the variables whose names say that they hold secrets, as `.env`, `printenv`, Compose, JSON
 * and settings show them. Only names in capitals count: other names are mostly those of fields in
 * programs. A value that is taken for a secret is hidden from the model, so references to secrets
 * and names from programs must not count.
 */
import { stripVTControlCharacters } from 'node:util';
import { allMatches } from '#runtime/text/all-matches.js';

export interface Variable {
  readonly name: string;
  readonly nameStart: number;
  readonly value: string;
  readonly start: number;
  readonly end: number;
}

const NAME_END = /(PASSWORD|PASSWD|_PASS|_PWD|SECRET|TOKEN|_KEY(?:_BASE)?|APIKEY)/;
/** Spaces around `=` occur in programs, in which only a quoted value is not an expression. */
const SEPARATOR = /(?:=| = (?=\\*["'])|: {1,64}|\\*["']: ?)/;
/** Any printable character but a space, a quote, a backtick or a backslash. */
const QUOTED_VALUE = /\\*(["'])([!#-&(-[\]-_a-~]{12,4096})/;
/** It ends before a shell's `&&`, and before the next parameter of a query. */
const BARE_VALUE = /((?:base64:)?(?:[\w.+/=~!@#%^*$?-]|&(?!&|\w{1,32}=)){12,4096})/;
/**
 * This pattern leaves out what must follow a value. A match then consumes every long value, which
 * would otherwise be searched again from each name within it.
 */
const VARIABLE = new RegExp(
  `${NAME_END.source}${SEPARATOR.source}(?:${QUOTED_VALUE.source}|${BARE_VALUE.source})`,
  'g',
);
/** Punctuation ends a bare value only if nothing that could be the rest of it follows. */
const BARE_VALUE_END = /^(?:[,;)\]]*(?:[\p{Cc}\s]|\\+[nrtu"']|["'`](?!\w)|$)|<\/|&)/u;
const END_LENGTH_MAX = 8;

/** Leaves room for the rest of a finding's kind, which has at most 64 characters. */
const NAME_START_LENGTH_MAX = 40;
const NAME_START = /[A-Z0-9_]*$/;
/** Many other keys name something, as a cache key or a partition key does. */
const SECRET_KEY_NAME =
  /(?:ACCESS|ADMIN|API|APP|AUTH|ENCRYPTION|JWT|MASTER|PRIVATE|ROLE|SECRET|SERVICE|SIGNING)_KEY/;
/** Values that browsers get, or that tests make up. */
const PUBLIC_NAME =
  /(?:^|_)(?:ANON|EXAMPLE|FAKE|FIREBASE_API|MAPS|MOCK|PUBLIC|PUBLISHABLE|REACT_APP|TEST|VITE)_/;
/** Tokens that only continue a request, or connect two programs on one machine. */
const TRANSIENT_NAME =
  /(?:^|_)(?:ACTIVATION|CONTINUATION|CSRF|IDEMPOTENCY|IPC_AUTH|MESSAGING|NEXT|PAGE|XSRF)_TOKEN$/;

const NOT_SECRET = new RegExp(
  [
    // Variables, templates, and values that are shortened, masked or already hidden.
    /^[$<]|\$[({]|\{\{|^%\w+%$|\.\.\.|\*\*\*|halos_hidden_/,
    // The settings of a program.
    /^(?:config|env|process|self|settings|this)\./,
    // Addresses, references to a vault, and encrypted values.
    /^(?!base64:)[a-z][a-z\d+]+:|^rds!|^ENC[([]|^\{cipher\}/,
    // Paths.
    /^[.~]+\/|^\/[a-z]+\/|^\/?[A-Za-z][a-z]{2,}\/[\w.-]+\/|\.(?:json|key|pem)$/,
    // The generated names of Kubernetes objects.
    /^[a-z]+-(?:[a-z\d]+-)*[a-z\d]{10}$/,
    // Publishable keys, addresses of contracts, and AWS key IDs.
    /^pk[_.]|^0x[\da-fA-F]{40}$|^A[KS]IA[A-Z\d]{16}$/,
    // The IDs and fingerprints of OpenPGP keys.
    /^(?:0x)?[\dA-F]{16}(?:[\dA-F]{24})?$/,
    // The sequences that people and models make up.
    /[aA]1[bB]2[cC]3|1[aA]2[bB]3[cC]|[aA][bB][cC]123/,
  ]
    .map(({ source }) => source)
    .join('|'),
);
/** Longer values are mostly encrypted, as in a sealed secret, unless they are JSON web tokens. */
const VALUE_LENGTH_MAX = 256;
const WEB_TOKEN = /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/;
/** A run of letters that could be a word, if it has a vowel. */
const WORD = /[A-Za-z][a-z]{2,}/g;
const VOWEL = /[aeiouy]/i;
/** Names such as `Ed25519PrivateKey` have a greater share of words, and random text rarely has. */
const WORD_SHARE_MAX = 0.55;

/** The variables whose values may be secrets. The caller tests whether they look random. */
export function* variablesIn(text: string): Generator<Variable> {
  for (const match of allMatches(text, VARIABLE)) {
    const { index, 0: whole, 1: nameEnd = '', 2: quote, 3: quoted, 4: bare = '' } = match;
    const written = quoted ?? bare;
    const start = index + whole.length - written.length;
    const after = text.slice(start + written.length, start + written.length + END_LENGTH_MAX);
    if (quote ? after.replace(/^\\+/, '').charAt(0) !== quote : !BARE_VALUE_END.test(after))
      continue;
    // A sentence can end right after a bare value.
    const value = quoted ?? bare.replace(/(?<!\.)\.$/, '');
    const before = text.slice(Math.max(0, index - NAME_START_LENGTH_MAX), index);
    const name = (NAME_START.exec(stripVTControlCharacters(before))?.[0] ?? '') + nameEnd;
    if (!isSecretName(name) || !mayBeSecret(value)) continue;
    const nameStart = index + nameEnd.length - name.length;
    yield { name, nameStart, value, start, end: start + value.length };
  }
}

export function isWebToken(value: string): boolean {
  return WEB_TOKEN.test(value);
}

function isSecretName(name: string): boolean {
  if (PUBLIC_NAME.test(name) || TRANSIENT_NAME.test(name)) return false;
  return !name.endsWith('_KEY') || SECRET_KEY_NAME.test(name);
}

function mayBeSecret(value: string): boolean {
  if (isWebToken(value)) return true;
  if (value.length > VALUE_LENGTH_MAX || !/\d/.test(value)) return false;
  return !NOT_SECRET.test(value) && !isIdentifier(value);
}

/** Random text in lowercase letters would often pass for words, so it is never an identifier. */
function isIdentifier(value: string): boolean {
  if (!/^[\w.]+$/.test(value) || !/[A-Z.]/.test(value)) return false;
  const words = allMatches(value, WORD).filter(([word]) => VOWEL.test(word));
  return words.map(([word]) => word).join('').length > WORD_SHARE_MAX * value.length;
}
