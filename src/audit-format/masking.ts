/**
 * Masking replaces secrets before anything is stored, hashed or logged
 * (`docs/reference/audit-format.md`, "Events and masking"). A profile lists fields and patterns.
 * Only location and format determine what is masked, never a caller-chosen value: otherwise a
 * request could hide its own action by repeating it as a “password”.
 */

import { createHmac } from 'node:crypto';
import { BoundedCache } from '../runtime/collections/bounded-cache.js';
import { CodedError } from '../runtime/failure.js';
import { canonicalJson, type Json, type JsonObject } from './canonical-json.js';
import { DEPTH_MAX, MASK_PREFIX } from './format.js';

/**
 * `remove` leaves nothing of the value. `recognise` leaves an HMAC, so that equal values can be
 * correlated; a plain hash of a guessable value could be reversed.
 */
export type MaskingMode = 'remove' | 'recognise';

/** Masks a field's whole value, of any type except null. */
export interface FieldRule {
  /**
   * A name at any depth (`password`), a name suffix (`*password`), or a path from `data`
   * (`/context/user/email`, where `*` matches any one name or index). Names are compared by their
   * letters and digits only, ignoring case and, except in paths, any trailing number.
   */
  readonly field: string;
  readonly treatment: MaskingMode;
  /** Value types that cannot be secrets and stay unmasked, also inside lists and objects. */
  readonly stays?: ReadonlyArray<'boolean' | 'number'>;
}

/** A pattern whose matches are masked inside every string and every name. */
export interface PatternRule {
  /** A description for error messages. */
  readonly name: string;
  /**
   * A regular expression, with the flags `gu`. Must run in linear time: callers choose the input.
   */
  readonly pattern: string;
  readonly ignoresCase?: boolean;
  /** A faster, case-sensitive prefilter that matches every string that `pattern` matches. */
  readonly sign?: string;
  readonly treatment: MaskingMode;
}

export interface MaskingProfile {
  readonly name: string;
  readonly fields: readonly FieldRule[];
  readonly patterns: readonly PatternRule[];
}

/** The HMAC key. It is derived from the signing key, so every replica has it. */
export interface MaskingKey {
  readonly keyId: string;
  readonly secret: Uint8Array;
}

export interface Masked {
  readonly value: Json;
  /** JSON pointers (RFC 6901) to the changed values, in document order. */
  readonly pointers: readonly string[];
}

/** The start of a part of a string, and the index after its end. */
export type Range = readonly [start: number, end: number];

class Premasked {
  constructor(
    readonly text: string,
    readonly isChanged: boolean,
  ) {}
}

/**
 * Marks a string in an event's data as already masked, so that no pattern is applied to it again.
 * Only `Masking.mask` can read the result.
 */
export function premasked(original: string, masked: string): string {
  const text = masked.toWellFormed();
  return new Premasked(text, text !== original) as unknown as string;
}

/** A compiled profile. */
export interface Masking {
  readonly profile: string;
  /**
   * Masks the value at `/<name>` of an event. Lone surrogates become U+FFFD, so that no caller's
   * string can prevent an audit record. Throws `evidence_invalid` for a value that is not JSON or
   * nests too deeply.
   */
  mask(value: unknown, name: string): Masked;
  /** Where the patterns match. Matches of different patterns can overlap. */
  readonly matchesIn: (text: string) => readonly Range[];
  /** The replacement by which a secret can be recognized. */
  readonly maskOf: (secret: string) => string;
}

/** The `Keyring.derive` label of the HMAC key. */
export const MASKING_LABEL = 'evidence-masking';
/** Bounded because every rule is tried on every name or string. */
const FIELDS_MAX = 256;
const PATTERNS_MAX = 64;
const PATTERN_CHARACTERS_MAX = 4096;
/** 128 bits identify a value and keep the record short. */
const MAC_DIGITS = 32;
/** Cache size for names and short strings. Most repeat, but callers can send any number of them. */
const KNOWN_TEXTS_MAX = 1024;
/** Longer strings rarely repeat and are not cached. */
const KNOWN_CHARACTERS_MAX = 64;
export const REMOVED = '[masked]';

/**
 * Throws `masking_profile_invalid`, naming the rule. `key` is `Keyring.derive(MASKING_LABEL)` or
 * equivalent.
 */
export function prepareMasking(profile: MaskingProfile, key: MaskingKey): Masking {
  if (profile.fields.length > FIELDS_MAX) throw invalid(`more than ${FIELDS_MAX} fields`);
  if (profile.patterns.length > PATTERNS_MAX) throw invalid(`more than ${PATTERNS_MAX} patterns`);
  const fields = prepareFields(profile.fields);
  const patterns = profile.patterns.map((rule) => ({
    expression: compile(rule),
    treatment: rule.treatment,
  }));
  const replacement = (treatment: MaskingMode, text: string): string =>
    treatment === 'remove' ? REMOVED : `[hmac-sha256:${key.keyId}:${macOf(key.secret, text)}]`;
  const prefilters = prefiltersOf(profile.patterns);
  const clean = new BoundedCache<string, true>(KNOWN_TEXTS_MAX);
  const maskText = (text: string): string => {
    if (clean.has(text)) return text;
    let masked = text.toWellFormed();
    if (!prefilters.some((sign) => sign.test(masked))) {
      if (masked.length <= KNOWN_CHARACTERS_MAX) clean.set(masked, true);
      return masked;
    }
    for (const { expression, treatment } of patterns) {
      masked = masked.replace(expression, (match) => replacement(treatment, match));
    }
    return masked;
  };
  return {
    profile: profile.name,
    matchesIn: (text) => {
      if (!prefilters.some((sign) => sign.test(text))) return [];
      const matches = patterns.flatMap(({ expression }) => allMatches(text, expression));
      return matches.map(({ 0: match, index }) => [index, index + match.length]);
    },
    maskOf: (secret) => replacement('recognise', secret),
    mask: (value, name) => {
      const walk = new Walk(fields, maskText, replacement);
      const masked = walk.maskValue(value, new ValuePath(undefined, name));
      return { value: masked, pointers: [...walk.pointers] };
    },
  };
}

/**
 * Several times faster than `matchAll`, which copies the expression. It must be global, and must
 * not match the empty string.
 */
export function allMatches(text: string, expression: RegExp): RegExpExecArray[] {
  const matches: RegExpExecArray[] = [];
  expression.lastIndex = 0;
  for (let match = expression.exec(text); match !== null; match = expression.exec(text)) {
    matches.push(match);
  }
  return matches;
}

function macOf(secret: Uint8Array, text: string): string {
  const mac = createHmac('sha256', secret).update(MASK_PREFIX).update(text).digest('hex');
  return mac.slice(0, MAC_DIGITS);
}

function compile(rule: PatternRule): RegExp {
  if (rule.pattern.length > PATTERN_CHARACTERS_MAX) throw invalid(`${rule.name} is too long`);
  let expression: RegExp;
  try {
    expression = new RegExp(rule.pattern, rule.ignoresCase === true ? 'giu' : 'gu');
  } catch (cause) {
    throw invalid(`the pattern of ${rule.name} is not a valid regular expression`, cause);
  }
  if (expression.test('')) throw invalid(`the pattern of ${rule.name} matches the empty string`);
  return expression;
}

/** Backreferences and named groups, which change meaning when patterns are combined. */
const NOT_COMBINABLE = /\\[1-9k]|\(\?<[^=!]/;

/** For a yes-or-no test, a leading lookbehind is equivalent to an ordinary group. */
const LOOK_BEHIND = /^\(\?<=/;

/**
 * Prefilters, one of which matches wherever any pattern does, so that a string without secrets is
 * scanned at most three times. `sign` expressions are combined separately: they start with few
 * distinct characters, which lets the regex engine skip most of a string.
 */
function prefiltersOf(rules: readonly PatternRule[]): readonly RegExp[] {
  const others = rules.filter(({ sign }) => sign === undefined);
  if (others.some((rule) => rule.ignoresCase === true || NOT_COMBINABLE.test(rule.pattern))) {
    return [/^/];
  }
  const [plain, caseless] = [false, true].map((ignoresCase) =>
    rules
      .filter((rule) => (rule.ignoresCase ?? false) === ignoresCase)
      .flatMap(({ sign }) => sign ?? []),
  );
  const forward = others.map(({ pattern }) => pattern.replace(LOOK_BEHIND, '(?:'));
  return [plain, caseless, forward]
    .map((sources) => [...new Set(sources)])
    .filter((sources) => sources.length > 0)
    .map((sources) => new RegExp(sources.map((source) => `(?:${source})`).join('|'), 'u'));
}

function invalid(why: string, cause?: unknown): CodedError {
  return new CodedError('masking_profile_invalid', `the masking profile cannot be used: ${why}`, {
    cause,
  });
}

interface Fields {
  readonly names: ReadonlyMap<string, FieldRule>;
  readonly endings: ReadonlyArray<readonly [ending: string, rule: FieldRule]>;
  readonly paths: ReadonlyArray<readonly [path: readonly string[], rule: FieldRule]>;
  /** Caches lookups in `names` and `endings` by the original name. */
  readonly known: Map<string, FieldRule | undefined>;
}

function prepareFields(rules: readonly FieldRule[]): Fields {
  const names = new Map<string, FieldRule>();
  const endings: Array<readonly [string, FieldRule]> = [];
  const paths: Array<readonly [readonly string[], FieldRule]> = [];
  for (const rule of rules) {
    const { field } = rule;
    if (field.startsWith('/')) {
      const path = field.slice(1).split('/').map(readPathName);
      if (path.some((name) => name === '')) throw invalid(`the path ${field} has an empty name`);
      paths.push([path, rule]);
      continue;
    }
    const name = unnumbered(field);
    if (name === '') throw invalid('a field has no name');
    if (field.startsWith('*')) endings.push([name, rule]);
    else names.set(name, rule);
  }
  return { names, endings, paths, known: new BoundedCache(KNOWN_TEXTS_MAX) };
}

function readPathName(name: string): string {
  return name === '*' ? name : plainName(name.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** Normalizes a name, so that `X-Api-Key`, `api_key` and `apiKey` have the same suffix. */
function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[^\p{L}\p{N}]/gu, '');
}

/** Also strips a trailing number, so that `password2` matches `password`. */
function unnumbered(name: string): string {
  return plainName(name).replace(/\d+$/, '');
}

/**
 * The keys allowed in an exempt object, as in `tokens: { prompt: 12 }`. Any other key could itself
 * be a secret.
 */
const PLAIN_KEY = /^[a-z][A-Za-z_]{0,31}$/;

/** Whether the value, or everything in it, has a type that the rule exempts. */
function isExempt({ stays = [] }: FieldRule, value: unknown): boolean {
  const hasExemptType = (one: unknown): boolean => {
    if (typeof one !== 'object' || one === null) return (stays as string[]).includes(typeof one);
    if (Array.isArray(one)) return one.every(hasExemptType);
    return Object.entries(one).every(([name, each]) => PLAIN_KEY.test(name) && hasExemptType(each));
  };
  return stays.length > 0 && hasExemptType(value);
}

/** A value's location. The pointer is built only if the value is masked. */
class ValuePath {
  constructor(
    readonly parent: ValuePath | undefined,
    readonly name: string,
    /** The name that rules match: the original name, or one from `optionAt` or `nameInPair`. */
    readonly matchName = name,
  ) {}

  pointer(): string {
    const own = `/${this.name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
    return this.parent === undefined ? own : this.parent.pointer() + own;
  }

  /** Whether this location matches `path`, which is relative to `data`. */
  fits(path: readonly string[]): boolean {
    let place: ValuePath = this;
    for (let index = path.length - 1; index >= 0; index -= 1) {
      if (place.parent === undefined) return false;
      if (path[index] !== '*' && path[index] !== plainName(place.matchName)) return false;
      place = place.parent;
    }
    return place.parent === undefined && place.name === 'data';
  }
}

const COMMAND_ARGUMENT = ['context', 'args', '*'];

class Walk {
  readonly pointers = new Set<string>();

  constructor(
    private readonly fields: Fields,
    private readonly maskText: (text: string) => string,
    private readonly replacement: (treatment: MaskingMode, text: string) => string,
  ) {}

  maskValue(value: unknown, place: ValuePath, depth = 0): Json {
    if (depth > DEPTH_MAX) throw tooDeep();
    // In a command's set of arguments, the item before a value need not be its option.
    const isListed = value instanceof Premasked && place.fits(COMMAND_ARGUMENT);
    const treatment = isListed ? undefined : this.treatmentOf(place, value);
    if (treatment !== undefined) {
      this.pointers.add(place.pointer());
      return treatment === 'remove' ? REMOVED : this.replacement(treatment, textOf(value));
    }
    if (value instanceof Premasked) {
      if (value.isChanged) this.pointers.add(place.pointer());
      return value.text;
    }
    if (typeof value === 'string') return this.maskString(value, place);
    if (typeof value !== 'object' || value === null) return value as Json;
    if (Array.isArray(value)) {
      return Array.from(value, (item: unknown, index) =>
        this.maskValue(
          item,
          new ValuePath(place, String(index), optionAt(value, index)),
          depth + 1,
        ),
      );
    }
    return this.maskObject(value, place, depth);
  }

  private maskString(text: string, place: ValuePath): string {
    const masked = this.maskText(text);
    if (masked !== text) this.pointers.add(place.pointer());
    return masked;
  }

  /** Copies the object only if something in it is masked. */
  private maskObject(value: object, place: ValuePath, depth: number): JsonObject {
    if (Object.getPrototypeOf(value) !== Object.prototype) checkPlain(value);
    const members = value as JsonObject;
    const names = Object.keys(members);
    if (!names.every((name) => this.maskText(name) === name))
      return this.maskNames(members, place, depth);
    const pairName = nameInPair(members);
    let copy: Record<string, Json> | undefined;
    for (const name of names) {
      const member = members[name];
      const own = new ValuePath(place, name, name === 'value' ? pairName : name);
      const masked = this.maskValue(member, own, depth + 1);
      if (masked === member) continue;
      copy ??= { ...members };
      copy[name] = masked;
    }
    return copy ?? members;
  }

  private maskNames(value: JsonObject, place: ValuePath, depth: number): JsonObject {
    const members = new Map<string, Json>();
    for (const [name, member] of Object.entries(value)) {
      const shown = this.freeName(this.maskText(name), members);
      if (shown !== name) this.pointers.add(new ValuePath(place, shown).pointer());
      const own = new ValuePath(place, shown, name === 'value' ? nameInPair(value) : name);
      members.set(shown, this.maskValue(member, own, depth + 1));
    }
    // Unlike assignment, `fromEntries` keeps `__proto__` as an ordinary member.
    return Object.fromEntries(members);
  }

  /** Two names in one object can mask to the same string, so the second gets a number. */
  private freeName(name: string, taken: ReadonlyMap<string, Json>): string {
    let free = name;
    for (let count = 2; taken.has(free); count += 1) free = `${name} ${count}`;
    return free;
  }

  private treatmentOf(place: ValuePath, value: unknown): MaskingMode | undefined {
    if (place.parent === undefined || value === null) return undefined;
    const { paths } = this.fields;
    const rule = this.ruleOfName(place.matchName) ?? paths.find(([path]) => place.fits(path))?.[1];
    return rule === undefined || isExempt(rule, value) ? undefined : rule.treatment;
  }

  private ruleOfName(given: string): FieldRule | undefined {
    const { names, endings, known } = this.fields;
    if (known.has(given)) return known.get(given);
    const name = unnumbered(given);
    const rule = names.get(name) ?? endings.find(([text]) => name.endsWith(text))?.[1];
    if (given.length > KNOWN_CHARACTERS_MAX) return rule;
    known.set(given, rule);
    return rule;
  }
}

/** The option that precedes this item, as in `['--password', …]`. */
function optionAt(items: readonly unknown[], index: number): string | undefined {
  const before = items[index - 1];
  return typeof before === 'string' && before.startsWith('-') ? before : undefined;
}

/** The name in a name-value pair, such as `{ name: 'Cookie', value: … }`. */
function nameInPair({ name, key }: JsonObject): string | undefined {
  return typeof name === 'string' ? name : typeof key === 'string' ? key : undefined;
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : canonicalJson(value as Json);
}

function checkPlain(value: object): void {
  if (Object.getPrototypeOf(value) === null) return;
  const why = 'it contains a non-plain object';
  throw new CodedError('evidence_invalid', `the event cannot be recorded: ${why}`);
}

function tooDeep(): CodedError {
  const why = `it is nested more than ${DEPTH_MAX} levels deep`;
  return new CodedError('evidence_invalid', `the event cannot be recorded: ${why}`);
}
