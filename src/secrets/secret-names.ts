/** Evaluates the name of a variable, a field, an option or a header, in any letter case. */
import { CONTEXT_LENGTH, matchAt } from './context.js';

/**
 * What a name announces. A `password` can be chosen by a user, and a `token` is random. A `key` can
 * also be that of a table, so its value must be long too.
 */
export type NameClass = 'password' | 'token' | 'key';

/**
 * Matches within every name that has a class. This search is the largest part of a scan's time.
 * The regex engine skips text quickly only while the alternatives start with at most four letters:
 * with a fifth, the search took three times as long.
 */
export const NAME_SIGN =
  'key|ken(?<=token)|kie(?<=cookie)|pass|pw|psk|pepper|pat(?<=_pat)|cre[td]|uth';

/** These patterns read a name in the form `words_like_these`. */
const PASSWORD =
  /pass(?:word|wd|phrase|code)|pwd(?![a-z])|(?:^|_|root|bind)(?:pw|psk)$|(?<!by|com|multi)pass$/;
const SECRET = /secret(?!ar)/;
const TOKEN = new RegExp(
  'token(?![a-z])|(?:^|_)(?:cred(?:ential)?s?|pepper|cookie)(?![a-z])|_pat$|' +
    '(?<!o)auth(?:ori[sz]ation|tok|_ident|_string|_code|_header)?$|' +
    '(?:access|account|admin|api|app|auth|enc|encryption|hmac|jwt|licen[sc]e|master|private|' +
    'role|service|session|shared|signing|subscription)_?key(?![a-z])',
);
const KEY = /key(?:_\d+)?$/;
/** Keys that find or name something. */
const LOOKUP_KEY = new RegExp(
  '(?:^|_)(?:cache|column|dedup|field|file|foreign|gpg|group|hash|host|idempotency|index|' +
    'instrumentation|item|kms|lock|lookup|map|message|node|object|partition|pgp|project|query|' +
    'range|resource|row|s_?3|site|sort|ssh|translation|unique|verify|web_?socket)_?key',
);
/** The word for the secret itself, after which the rest of a name can describe something else. */
const LAST_SECRET_WORD = /^.*(?:pass|pwd|secret|token|key|cred|cookie|pepper|auth)[a-z]*/;
const PROPERTY = new RegExp(
  '_(?:accessor|address|algorithm|alias|arn|checksum|class|digest|dir|encrypted|endpoint|env|' +
    'error|expir[a-z]+|field|file|fingerprint|format|hash|hashed|header|hint|host|ids?|' +
    'identifier|label|length|names?|namespace|path|pattern|policy|prefix|ref|regexp?|sha|sid|' +
    'thumbprint|ttl|type|ur[il]|user|username|uuid|version)(?![a-z])',
);
/** Values that browsers get, that tests make up, or that cannot be used as they are. */
const PUBLIC = new RegExp(
  '(?:^|_)(?:anon|encrypted|example|fake|firebase_api|hashed|maps|mock|pub|public|publishable|' +
    'react_app|test|vite)(?:_|key)',
);
/** Tokens that only continue a request, or connect two programs on one machine. */
const TRANSIENT = new RegExp(
  '(?:^|_)(?:activation|authenticity|cancellation|change|client_request|continuation|continue|' +
    'csrf|cursor|idempotency|ipc_auth|lock|messaging|next|page|pagination|paging|resume|skip|' +
    'starting|sync|xsrf)_?(?!api|auth|access)(?:[a-z]+_?)?token',
);

/** Leaves room for the rest of a finding's kind, which has at most 64 characters. */
const NAME_BEFORE = new RegExp(`(?<=([\\w.-]{0,${CONTEXT_LENGTH}}))`, 'y');
/** The end of an escape, a line number or the dashes of an option. */
const NOT_NAME = /^[\d.-]+/;

/** Returns the name that ends at `end`. */
export function nameBefore(text: string, end: number): string {
  const run = matchAt(text, end, NAME_BEFORE)?.[1] ?? '';
  const isAfterEscape = text[end - run.length - 1] === '\\' && /^[nrt]/.test(run);
  return run.slice(isAfterEscape ? 1 : 0).replace(NOT_NAME, '');
}

/** Returns undefined for a name that announces no secret. */
export function classOf(name: string): NameClass | undefined {
  const words = wordsOf(name);
  if (PUBLIC.test(words) || TRANSIENT.test(words)) return undefined;
  if (PROPERTY.test(words.replace(LAST_SECRET_WORD, ''))) return undefined;
  if (PASSWORD.test(words) || SECRET.test(words)) return 'password';
  if (TOKEN.test(words)) return 'token';
  return KEY.test(words) && !LOOKUP_KEY.test(words) ? 'key' : undefined;
}

/** A name with only the word `secret` often holds the name of an object, a type or an algorithm. */
export function namesPassword(name: string): boolean {
  const words = wordsOf(name);
  return PASSWORD.test(words) || /(?:api|app|client|jwt|session|shared)_secret$/.test(words);
}

/** Whether the name says that its value is no secret, whatever the value looks like. */
export function isPublicName(name: string): boolean {
  const words = wordsOf(name);
  return PUBLIC.test(words) || TRANSIENT.test(words);
}

/** Whether a name such as `CookieJar` is that of a type or a function that handles secrets. */
export function isCompoundName(name: string): boolean {
  return /[a-z][A-Z]/.test(name) && /[a-z]/.test(wordsOf(name).replace(LAST_SECRET_WORD, ''));
}

function wordsOf(name: string): string {
  return name.replace(/(?<=[a-z\d])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])|[.-]/g, '_').toLowerCase();
}
