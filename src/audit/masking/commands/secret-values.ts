/**
 * Recognizes secrets inside one word or text of a command. Every repetition that can be retried is
 * bounded, so matching takes linear time.
 */
import { allMatches } from '#runtime/text/all-matches.js';
import type { Range } from '../patterns.js';
import { COMPUTED } from './shell-lexer.js';

const SECRET_NAME = new RegExp(
  '(?:pass(?:code|phrase|wd|word)|secret|token|credentials?|(?:ssh|store|key|require|db)pass|' +
    '(?:access|account|api|app|auth|encryption|license|master|private|secret)_?key(?:_base)?|' +
    'secret_(?:string|value|binary)|connection_?string|masterauth|' +
    '(?:^|_)(?:pass|pw|otp|creds)|_(?:pwd|auth|pat|pin|psk|salt|pepper))\\d{0,3}$',
);
/** Options that take no value, although they end with a secret's name. */
const SWITCH = /^_+(?:no|ask|with|show|use|skip|prompt|reset|generate|print|allow|set)_/;
const KEY_NAME = /[a-z\d]_key\d{0,3}$/;
const PLAIN_KEY = /(?:cache|foreign|idempotency|object|partition|primary|public|s3|sort)_key$/;
/** These count only if the value looks generated. */
const DOUBTFUL_NAME = /(?:^|_)(?:auth|keys?|pin)$|(?:^|_)(?:api_key|pass|password|secret|token)_/;
const NAME_LENGTH_MAX = 128;
const SETTING = /^(?:true|false|yes|no|on|off|none|null|[01-]|)$/i;
const PATH = new RegExp(`^(?:[~${COMPUTED}]|\\.{0,2})/[\\w./*${COMPUTED}-]*$|^~$`);

/** A shorter value, or one that changes less often between letters and digits, may be a name. */
const RANDOM_LENGTH_MIN = 10;
const RANDOM_CHANGES_MIN = 4;
const CHANGE = /[a-z](?=[A-Z\d])|[A-Z](?=\d)|\d(?=[A-Za-z])/g;

/** Whether a value looks generated, so that a reader learns nothing from it. */
export function isRandom(value: string): boolean {
  if (value.length < RANDOM_LENGTH_MIN || /\s/.test(value)) return false;
  const changes = value.match(CHANGE)?.length ?? 0;
  return changes >= Math.max(RANDOM_CHANGES_MIN, value.length / 6);
}

/**
 * Whether a value is safe to mask wherever it occurs: it has no shell syntax, and does not look
 * like the ID of a resource, which is lowercase.
 */
export function isOpaque(value: string): boolean {
  if (!isRandom(value) || !/^[\w+/=.@!%^-]+$/.test(value) || value.includes('..')) return false;
  return /[A-Z]/.test(value) || /^[a-z\d]{32,}$/.test(value);
}

export function isPath(value: string): boolean {
  return PATH.test(value) && !isRandom(value);
}

/** Whether a variable, option or setting with this name and value holds a secret. */
export function isSecret(name: string, value: string): boolean {
  const plain = name
    .slice(-NAME_LENGTH_MAX)
    .replace(/([a-z\d])(?=[A-Z])/g, '$1_')
    .replace(/\W/g, '_')
    .toLowerCase();
  if (SWITCH.test(plain) || SETTING.test(value) || isPath(value)) return false;
  const isOption = name.startsWith('--');
  // `--auth` mostly selects a method, and `--pin` a version.
  const isDoubtful = isOption && /_(?:auth|pin)$/.test(plain);
  if (SECRET_NAME.test(plain) && !isDoubtful) return true;
  if (PLAIN_KEY.test(plain)) return false;
  if (KEY_NAME.test(plain) && !isOption) return true;
  return DOUBTFUL_NAME.test(plain) && isRandom(value);
}

const ASSIGNED_NAME = /(?<=^|[=,&;?{])[\w.:/@[\]-]{1,128}\+?=/g;
const NEXT_ASSIGNMENT = /[,&;][\w.-]{1,128}=/g;

export interface Assignment {
  readonly name: string;
  readonly range: Range;
}

/** The secret values in a word such as `A_KEY=…`, `--set=db.password=…` or `a=1,token=…`. */
export function assignmentsIn(word: string): Assignment[] {
  const found: Assignment[] = [];
  let end = -1;
  let coveredUntil = 0;
  for (const { 0: assigned, index } of allMatches(word, ASSIGNED_NAME)) {
    const start = index + assigned.length;
    if (start <= coveredUntil) continue;
    if (end < start) {
      NEXT_ASSIGNMENT.lastIndex = start;
      end = NEXT_ASSIGNMENT.exec(word)?.index ?? word.length;
    }
    const name = assigned.replace(/\+?=$/, '');
    if (!isSecret(name, word.slice(start, Math.min(end, start + NAME_LENGTH_MAX)))) continue;
    found.push({ name, range: [start, end] });
    coveredUntil = end;
  }
  return found;
}

const QUOTED = `\\\\?(?:'(?<single>(?:[^'\\n]|''){1,256})'|"(?<double>[^"\\n]{1,256}?)\\\\?")`;
/** The last group that matched is the secret. */
const STATEMENTS = [
  `(?:password|identified (?:with \\w{1,64} )?by)[ (=]{1,4}[EN]?${QUOTED}`,
  `password for [^\\s=;]{1,256} ?= ?${QUOTED}`,
  `\\bpwd["']?: ?${QUOTED}`,
  'authorization: ?(?:basic|bearer|token) ([\\w.~+/=-]{1,256})',
  `://[^\\s/?#@:]{0,128}:(?![\\d${COMPUTED}]{1,5}[/?#])([^\\s@]{1,128})@`,
  `(?:\\.auth|changeUserPassword)\\([^,()]{1,128}, ?${QUOTED}`,
  'identified by (?!password|random)([\\w#$]{1,128})',
  'jdbc:oracle:\\w{1,8}:\\w{1,128}/([^\\s@]{1,128})@',
  '(?<![\\w.-])[\\w.-]{1,64}:([^\\s]{1,128})@(?:tcp|unix)\\(',
].map((pattern) => new RegExp(pattern, 'dgi'));
/** Weaker signs, which count only if the value looks generated. */
const HINTS = [
  /(?:key|auth|pass|pwd|[?&]code)["'\\]{0,2} ?[:=] ?["'\\]{0,2}([\w+/=.~-]{10,512})/dgi,
  /:\/\/([\w.~%-]{10,256})@/dg,
];

/** Passwords in SQL and similar statements, in headers and in URLs. */
export function statementsIn(text: string): Range[] {
  if (!/[\s:=(]/.test(text)) return [];
  const rangesOf = (pattern: RegExp): Range[] =>
    allMatches(text, pattern).map(({ indices }) => indices?.findLast(Boolean) ?? [0, 0]);
  const hinted = HINTS.flatMap(rangesOf).filter((range) => isRandom(text.slice(...range)));
  return [...STATEMENTS.flatMap(rangesOf), ...hinted];
}

const BEFORE_VALUE = /^(?:["'\\[]{1,4}|(?:apikey|basic|bearer|negotiate|ntlm|token)[ \t]{1,8})/i;
/** The start of a substitution, or of a further command or statement. */
const CODE = /\$\(|`|[;|&](?:\s{0,8}[\w./-]{1,64}\s|\s{1,8}[\w./-]{1,64}$)/;
const CALL = /^[A-Za-z_][\w.]{0,64}\(/;

/** Narrows a match in a text that some program may run, so that it covers no code. */
export function withoutCode(text: string, [from, to]: Range): Range {
  const start = from + (BEFORE_VALUE.exec(text.slice(from, to))?.[0].length ?? 0);
  const value = text.slice(start, to);
  const isQuoted = /["']/.test(text.charAt(start - 1));
  const isCall = !isQuoted && CALL.test(value) && /[)"']/.test(text.slice(start, to + 1));
  const isVariable = /^\$\{?[A-Z_]+\}?$/.test(value);
  if (isPath(value) || SETTING.test(value) || isCall || isVariable) return [start, start];
  return [start, start + (CODE.exec(value)?.index ?? value.length)];
}
