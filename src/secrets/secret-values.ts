/**
 * Evaluates a value that stands where a secret could. A value that is taken for a secret is hidden
 * from the model, so references, templates, code and names must not count.
 */
import { allMatches } from '#runtime/text/all-matches.js';
import { SECRET_LENGTH_MIN } from './credential.js';
import {
  changesClassOften,
  hasLongWord,
  isExample,
  looksRandom,
  wordShareOf,
} from './randomness.js';

/** A `random` value was generated. A `chosen` one is a password such as a user makes up. */
export type Origin = 'random' | 'chosen';

function anyOf(patterns: readonly RegExp[]): RegExp {
  return new RegExp(patterns.map(({ source }) => source).join('|'));
}

const NEVER_SECRET = anyOf([
  // Variables, templates, and values that are shortened or masked.
  /^\$[A-Za-z_][\w.:]*$|^\$\(|\$\{|\$\([\w-]+\)|^<.*>$|\{\{|^%\w+%$|\.\.\.|\*\*\*/,
  // The settings of a program.
  /^(?:config|env|process|self|settings|this)\./,
  // Addresses, references to a vault, encrypted values and the hashes of passwords.
  /^(?!base64:)[a-z]{1,16}[a-z\d]\d?(?:\+[a-z]+)?:/,
  /^rds!|^ENC[([]|^\{cipher\}|^\$\w{1,8}\$[\w./$=,+-]{20}/,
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
]);

/** What the data of programs has after a name such as `token`, and settings do not. */
const PROGRAM_DATA = anyOf([
  // Members of objects, joined strings, and names that consist of short parts.
  /^[\w$]{1,15}(?:(?:\??\.|->|::)[A-Za-z_$][\w$]{0,14})+$|^\+[\w.()[\]]+\+$/,
  /^[a-z\d]{1,7}(?:[-_./:][a-z\d]{1,7})+$|^[A-Z\d]{1,12}(?:_[A-Z\d]{1,12})+$/,
  // Formats, regular expressions, markup and escaped bytes.
  /[#%]\{\w+\}|%\(\w+\)s|^\{.*\}$|^\[.*\]$|\(\?(?::|P?<\w+>)|\[(?:\^|a-z|A-Z|0-9)|<\/|\\[dswx]/,
  /^\/?\^[[(]|a-zA-Z|A-Za-z/,
  // Numbers, times, versions, files, mail addresses and digests.
  /0x[\da-fA-F]{1,16}U?L{0,2}\)*$|^\d{4}-\d\d-\d\d|^(?:[v^~]|\d:)?\d+\.\d+[.+-]/,
  /\.[a-z]{2,4}$|^(?:sha\d+|md5)[-:$]|^(?:argon2|bcrypt|pbkdf2|scrypt)\w*[$:]|:\/\//,
  // Repetitions of a few characters.
  /^(.{1,4})\1{3}/,
  // Public keys, certificates, and masks of the audit log.
  /^AAAA[BCE][23]|^M[FI][A-Za-z]{2}[\w+/]{60}|^LS0tLS1CRUdJ|^age1|^\[hmac-|^\[masked/,
]);

/** Calls, operators and lists. */
const CODE = /\(\)|\)[,;.{]|\][,;.]|[,;]\w+[:=]|_\w+,\w+$|=>|[!=]==|&&|\|\|/;
const RARE_IN_CODE = /[#%@~]|\w\^/;
const CALLEE = /^[!&*(]*([\w.$]+)[([<]/;

const RANDOM_LENGTH_MIN = 12;
/** Without digits or a second letter case, it takes this many letters to rule out a word. */
const LETTERS_LENGTH_MIN = 16;
/** Longer values are mostly encrypted, as in a sealed secret. */
const VALUE_LENGTH_MAX = 256;
const WEB_TOKEN = /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/;
/** The temporary tokens of AWS are longer than other secrets. */
const AWS_SESSION_TOKEN = /^(?:IQoJb3JpZ2lu|F[Qw]oGZXIvYXdz)[\w+/=]+$/;
/** Names such as `Ed25519PrivateKey` have a greater share of words, and random text rarely has. */
const WORD_SHARE_MAX = 0.55;
/** With this share of words, a text that has the form of a name is one. */
const NAME_WORD_SHARE_MIN = 0.35;
/** Letters only, or words around the number in the name of an algorithm. */
const NAME_FORM = /^[A-Za-z_.]+$|^[A-Za-z_.]+(?:\d+[A-Z_.][A-Za-z_.]+){1,2}$(?<=[a-z]{2})/;
/** In longer random text, a word occurs by chance too often. */
const NAME_LENGTH_MAX = 40;
/** Generated text changes between digits, capitals and small letters at least this often. */
const CHARACTERS_PER_CHANGE_MAX = 8;
const CHANGES_MIN = 3;
const SYMBOLS_MIN = 3;

const CHOSEN_LENGTH_MAX = 64;
const CHOSEN_PLACEHOLDER = new RegExp(
  'p[a@4][s$5]{2}|pwd|s[e3]cr[e3]t|t[o0]k[e3]n|change|test|demo|mock|foo|admin|user|hunter2|' +
    '1234|123\\W?$',
  'i',
);
/** Letters, a number and a symbol that the names in programs do not have. */
const WITH_SYMBOL = /^(?=.*[A-Za-z]{3})(?=.*\d)(?=.*[!#$%&*?@^])[A-Za-z\d][^\s()[\]{}<>=/]+$/;
/** A word with a number, but not with the number of bits in the name of a type or an algorithm. */
const WITH_NUMBER = /^[A-Za-z]{5,}(?<!aes|base|bytes|crc|float|hash|int|sha|utf|win)[_-]?\d{2,4}$/i;

/** Returns undefined for a value that is no secret. */
export function originOf(value: string): Origin | undefined {
  if (isWebToken(value)) return hasRandomSignature(value) ? 'random' : undefined;
  if (AWS_SESSION_TOKEN.test(value)) return /example/i.test(value) ? undefined : 'random';
  if (value.length < SECRET_LENGTH_MIN || value.length > VALUE_LENGTH_MAX) return undefined;
  if (/\s/.test(value) || NEVER_SECRET.test(value) || PROGRAM_DATA.test(value)) return undefined;
  if (isExample(value)) return undefined;
  if (!isGenerated(value)) return isChosen(value) ? 'chosen' : undefined;
  if (value.length >= RANDOM_LENGTH_MIN) return 'random';
  return CHOSEN_PLACEHOLDER.test(value) ? undefined : 'chosen';
}

/** Whether a variable's value is so plainly random that no rule about programs need apply. */
export function isPlainlyRandom(value: string): boolean {
  if (isWebToken(value)) return hasRandomSignature(value);
  if (value.length < RANDOM_LENGTH_MIN || value.length > VALUE_LENGTH_MAX) return false;
  if (/^(?=.*\d)[A-Za-z\d]{20,}$/.test(value) && originOf(value) === 'random') return true;
  if (!/\d/.test(value) || /^[$<]|[^!-~]|["'`\\]/.test(value) || !looksRandom(value)) return false;
  return !NEVER_SECRET.test(value) && !isIdentifier(value);
}

/** Whether a value without quotes is an expression of a program. */
export function isExpression(value: string): boolean {
  if (value.length > VALUE_LENGTH_MAX || RARE_IN_CODE.test(value)) return false;
  const [, callee] = CALLEE.exec(value) ?? [];
  return CODE.test(value) || (callee !== undefined && wordShareOf(callee) > NAME_WORD_SHARE_MIN);
}

function isWebToken(value: string): boolean {
  return WEB_TOKEN.test(value);
}

/** Only a JSON web token's signature is random, and the rest may contain any word by chance. */
function hasRandomSignature(token: string): boolean {
  return looksRandom(token.slice(token.lastIndexOf('.')));
}

function isGenerated(value: string): boolean {
  if (/[^!-~]/.test(value)) return false;
  const isHex = /^[\da-f-]{16,}$/.test(value);
  const shareMax = NAME_FORM.test(value) ? NAME_WORD_SHARE_MIN : WORD_SHARE_MAX;
  if (!isHex && wordShareOf(value) > shareMax) return false;
  if (value.length <= NAME_LENGTH_MAX && hasLongWord(value)) return false;
  if (/^(?:[a-z]+|[A-Z]+)$/.test(value)) return value.length >= LETTERS_LENGTH_MIN;
  if (value.length < RANDOM_LENGTH_MIN && !/\d/.test(value)) return false;
  const isAlphanumeric = /^[A-Za-z\d]+$/.test(value);
  if (isAlphanumeric && value.length >= LETTERS_LENGTH_MIN) return changesClassOften(value, 2);
  if (value.length >= RANDOM_LENGTH_MIN && hasManySymbols(value))
    return changesClassOften(value, 1);
  return changesClassOften(value, Math.max(CHANGES_MIN, value.length / CHARACTERS_PER_CHANGE_MAX));
}

/** A password manager mixes symbols with both letter cases. Symbols leave few changes of class. */
function hasManySymbols(value: string): boolean {
  const symbols = new Set(value.match(/[!#$%&*+=?@^~]/g));
  return symbols.size >= SYMBOLS_MIN && /[a-z]/.test(value) && /[A-Z]/.test(value);
}

function isChosen(value: string): boolean {
  if (value.length > CHOSEN_LENGTH_MAX || CHOSEN_PLACEHOLDER.test(value)) return false;
  return WITH_SYMBOL.test(value) || WITH_NUMBER.test(value);
}

/** Random text in lowercase letters would often pass for words, so it is never an identifier. */
function isIdentifier(value: string): boolean {
  if (!/^[\w.]+$/.test(value) || !/[A-Z.]/.test(value)) return false;
  const words = allMatches(value, /[A-Za-z][a-z]{2,}/g).filter(([word]) => /[aeiouy]/i.test(word));
  return words.map(([word]) => word).join('').length > WORD_SHARE_MAX * value.length;
}
