/** Finds the secrets that their form reveals, all of which are long runs of a few characters. */
import { allMatches } from '#runtime/text/all-matches.js';
import { isInWord, matchAt, textBefore } from './context.js';
import type { LocatedCredential, Span } from './credential.js';
import { looksRandom, wordShareOf } from './randomness.js';
import { alternativesOf, CREDENTIAL_FORMS, GUARDED_FORMS } from './secret-forms.js';
import { isPublicName, nameBefore } from './secret-names.js';
import { originOf } from './secret-values.js';

/** No token is shorter, so the search can skip most characters of ordinary text. */
const RUN_LENGTH_MIN = 24;
const RUN_CHARACTERS = new Uint8Array(128).map((_, code) =>
  Number(/[\w.+/=~-]/.test(String.fromCharCode(code))),
);
/** Text without digits needs this many capitals to look random. */
const CAPITALS_MIN = 3;
const WEIGHTS = new Uint8Array(128).map((_, code) => {
  const character = String.fromCharCode(code);
  return /\d/.test(character) ? CAPITALS_MIN : Number(/[A-Z]/.test(character));
});
const FORMS = [...CREDENTIAL_FORMS, ...GUARDED_FORMS];
const TOKEN = new RegExp(alternativesOf(FORMS.map(([, pattern]) => pattern)), 'g');
const ISSUERS = FORMS.map((form) => {
  const [issuer, pattern] = form;
  return { issuer, pattern: new RegExp(`^${pattern}`), isGuarded: GUARDED_FORMS.includes(form) };
});
/** The name that identifies an Azure storage key is not a part of it. */
const KEY_NAME = /^AccountKey=/;
const SEPARATOR_BEFORE = /(?<=([\s\\"':=]{0,16}))/y;
/** An application's secret in Microsoft Entra ID has its mark after three random characters. */
const ENTRA_SECRET = /(?<![\w.~-])[\w.~-]{3}\dQ~[\w.~-]{31,34}(?![\w~-])/g;

/** An AWS secret key has no prefix, so its name identifies it, or a key ID close to it. */
const AWS_SECRET =
  /secret_?access_?key[\s\\"':=>,]+(?:value[\s\\"':]+)?([a-z0-9/+]{40})(?![\w/+])/gi;
/** Covers the name, and the padding of a table or the indentation of a manifest. */
const AWS_CONTEXT_LENGTH = 96;
const AWS_SECRET_LENGTH = 40;
/** Both letter cases, which a commit's hash lacks. */
const AWS_SECRET_SHAPE = /^(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9/+]{40}$/;
/** The name of a type can have 40 letters too. */
const AWS_WORD_SHARE_MAX = 0.75;
const AWS_KEY_ID = /A[KS]IA[A-Z0-9]{16}(?!\w)(?<!EXAMPLE)/;
/** The two halves of a pair are at most a few lines apart. */
const AWS_PAIR_DISTANCE = 200;

/** The encoded length of the shortest token. */
const BASE64_LENGTH_MIN = 32;
/** Fits a private key or a service account. Longer values are files, such as source maps. */
const BASE64_LENGTH_MAX = 16_384;
/** Text has no high bits, which rules out nearly all hashes and names without decoding them. */
const BASE64_OF_TEXT = /^(?:[C-Za-f][A-HQ-Xg-nw-z0-3][ABEFIJMNQRUVYZcdghklopstwx014589][\w+/]){8}/;

export interface TokenScan {
  readonly tokens: LocatedCredential[];
  /** The values that are text in base64, which can contain any secret. */
  readonly encoded: Span[];
}

export function tokensIn(text: string): TokenScan {
  const tokens: LocatedCredential[] = [];
  const encoded: Span[] = [];
  for (let run = nextRun(text, 0); run !== undefined; run = nextRun(text, run.end)) {
    if (!mayBeRandom(text, run)) continue;
    const word = text.slice(run.start, run.end);
    for (const match of allMatches(word, TOKEN)) {
      const token = tokenAt(text, run.start + match.index, match[0]);
      if (token !== undefined) tokens.push(token);
    }
    if (word.length < BASE64_LENGTH_MIN) continue;
    if (word.includes('Q~')) {
      for (const secret of entraSecretsIn(word, run.start)) tokens.push(secret);
    }
    // A run can be `NAME=value`, and a value can end with two signs of padding.
    const value = word.slice(word.lastIndexOf('=', word.length - 3) + 1);
    if (word.length >= AWS_SECRET_LENGTH) {
      for (const secret of awsSecretsAt(text, run, value)) tokens.push(secret);
    }
    if (value.length <= BASE64_LENGTH_MAX && BASE64_OF_TEXT.test(value)) {
      encoded.push({ start: run.end - value.length, end: run.end });
    }
  }
  return { tokens, encoded };
}

/** In a Kubernetes secret, an AWS secret key is encoded from `start` on, but its name is not. */
export function encodedAwsSecrets(
  text: string,
  start: number,
  decoded: string,
): LocatedCredential[] {
  const name = textBefore(text, start, AWS_CONTEXT_LENGTH);
  return namedAwsSecrets(name + decoded, 0).filter((one) => one.end > name.length);
}

function tokenAt(text: string, at: number, match: string): LocatedCredential | undefined {
  if (isInWord(text, at)) return undefined;
  // A sentence can end right after a token.
  const written = match.replace(/(?<!\.)\.+$/, '');
  const form = ISSUERS.find(({ pattern }) => pattern.test(written));
  if (form === undefined) return undefined;
  const value = written.replace(KEY_NAME, '');
  const end = at + written.length;
  const token = { kind: `${form.issuer} token`, value, start: end - value.length, end };
  if (!form.isGuarded) return looksRandom(value) ? token : undefined;
  const separator = matchAt(text, at, SEPARATOR_BEFORE)?.[1] ?? '';
  if (isPublicName(nameBefore(text, at - separator.length))) return undefined;
  return originOf(value) === 'random' ? { ...token, needsContentGuard: true } : undefined;
}

/** `offset` is the position of `word` in the whole text. */
function entraSecretsIn(word: string, offset: number): LocatedCredential[] {
  return allMatches(word, ENTRA_SECRET)
    .filter(([value]) => looksRandom(value))
    .map(({ index, 0: value }) => {
      const start = offset + index;
      const end = start + value.length;
      return { kind: 'Microsoft Entra secret', value, start, end, needsContentGuard: true };
    });
}

function awsSecretsAt(text: string, { start, end }: Span, value: string): LocatedCredential[] {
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
    .filter(({ value }) => looksRandom(value) && wordShareOf(value) < AWS_WORD_SHARE_MAX);
}

function awsSecret(value: string, end: number): LocatedCredential {
  return { kind: 'AWS secret key', value, start: end - value.length, end, needsContext: true };
}

/** The next run of at least `RUN_LENGTH_MIN` of the characters that tokens consist of. */
function nextRun(text: string, from: number): Span | undefined {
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

/** Most long runs are paths and names with no digit and few capitals, and need no regex. */
function mayBeRandom(text: string, { start, end }: Span): boolean {
  let weight = 0;
  for (let at = start; at < end; at += 1) weight += WEIGHTS[text.charCodeAt(at)] ?? 0;
  return weight >= CAPITALS_MIN;
}

function isRunCharacter(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code < RUN_CHARACTERS.length && RUN_CHARACTERS[code] === 1;
}
