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
 * What takes the place of a masked value. `remove` leaves nothing of it; `recognise` leaves an HMAC
 * by which the same value can be recognised, since a plain hash of something guessable can be
 * reversed.
 */
export type MaskingMode = 'remove' | 'recognise';

/** A field whose value is masked whole, whatever its type (null stays: nothing was there). */
export interface FieldRule {
  /**
   * A name at any depth (`password`), the end of a name (`*password`), or a path from `data`
   * (`/context/user/email`, a `*` for any one name or index). Of names only letters and digits are
   * compared, without case, and without a number at the end.
   */
  readonly field: string;
  readonly treatment: MaskingMode;
  /** Types of values that say nothing of a secret: they stay, also in lists and objects of them. */
  readonly stays?: ReadonlyArray<'boolean' | 'number'>;
}

/** A pattern whose matches are masked inside every string and every name. */
export interface PatternRule {
  /** What it finds, for people. */
  readonly name: string;
  /** Source of a regular expression, with the flags `gu`. Must be linear: callers choose texts. */
  readonly pattern: string;
  readonly ignoresCase?: boolean;
  /** Source of a quicker one, which finds something in every text in which this one does. */
  readonly sign?: string;
  readonly treatment: MaskingMode;
}

/** A named set of rules. */
export interface MaskingProfile {
  readonly name: string;
  readonly fields: readonly FieldRule[];
  readonly patterns: readonly PatternRule[];
}

/** The key of the HMACs that recognise: derived from the signing key, so each replica has it. */
export interface MaskingKey {
  readonly keyId: string;
  readonly secret: Uint8Array;
}

/** Data without what the profile masks. */
export interface Masked {
  readonly value: Json;
  /** Where it is not as it was given: JSON pointers (RFC 6901), in document order. */
  readonly pointers: readonly string[];
}

/** A profile made ready. */
export interface Masking {
  readonly profile: string;
  /**
   * Masks a value that will stand at `/<name>` of an event. Lone surrogates become U+FFFD: no text
   * that a caller can send makes evidence impossible. Throws `CodedError` `evidence_invalid` for
   * what is not JSON or nests too deep.
   */
  mask(value: unknown, name: string): Masked;
}

/** The label under which a signing key gives the key of the HMACs: `Keyring.derive`. */
export const MASKING_LABEL = 'evidence-masking';
/** Rules that an operator can read through; and each of them is tried on every name or string. */
const FIELDS_MAX = 256;
const PATTERNS_MAX = 64;
const PATTERN_CHARACTERS_MAX = 4096;
/** 128 bits of an HMAC recognise a value and keep a record short. */
const MAC_DIGITS = 32;
/**
 * Names and short texts that are known: events repeat most of theirs. Callers may invent more, so
 * what is known is forgotten when there is too much of it.
 */
const KNOWN_TEXTS_MAX = 1024;
/** A longer one seldom comes again, and would stay in memory. */
const KNOWN_CHARACTERS_MAX = 64;
/** Stands for a value of which nothing is left. */
const REMOVED = '[masked]';

/**
 * Makes a profile ready. Throws `CodedError` `masking_profile_invalid`, which names the rule.
 * `key` is `Keyring.derive(MASKING_LABEL)` or as good.
 */
export function prepareMasking(profile: MaskingProfile, key: MaskingKey): Masking {
  if (profile.fields.length > FIELDS_MAX) throw refused(`more than ${FIELDS_MAX} fields`);
  if (profile.patterns.length > PATTERNS_MAX) throw refused(`more than ${PATTERNS_MAX} patterns`);
  const fields = prepareFields(profile.fields);
  const patterns = profile.patterns.map((rule) => ({
    expression: compile(rule),
    treatment: rule.treatment,
  }));
  const stand = (treatment: MaskingMode, text: string): string =>
    treatment === 'remove' ? REMOVED : `[hmac-sha256:${key.keyId}:${macOf(key.secret, text)}]`;
  const signs = signsOf(profile.patterns);
  const clean = new BoundedCache<string, true>(KNOWN_TEXTS_MAX);
  const maskText = (text: string): string => {
    if (clean.has(text)) return text;
    let masked = text.toWellFormed();
    if (!signs.some((sign) => sign.test(masked))) {
      if (masked.length <= KNOWN_CHARACTERS_MAX) clean.set(masked, true);
      return masked;
    }
    for (const { expression, treatment } of patterns) {
      masked = masked.replace(expression, (match) => stand(treatment, match));
    }
    return masked;
  };
  return {
    profile: profile.name,
    mask: (value, name) => {
      const walk = new Walk(fields, maskText, stand);
      const masked = walk.maskValue(value, new Place(undefined, name));
      return { value: masked, pointers: [...walk.pointers] };
    },
  };
}

function macOf(secret: Uint8Array, text: string): string {
  const mac = createHmac('sha256', secret).update(MASK_PREFIX).update(text).digest('hex');
  return mac.slice(0, MAC_DIGITS);
}

function compile(rule: PatternRule): RegExp {
  if (rule.pattern.length > PATTERN_CHARACTERS_MAX) throw refused(`${rule.name} is too long`);
  let expression: RegExp;
  try {
    expression = new RegExp(rule.pattern, rule.ignoresCase === true ? 'giu' : 'gu');
  } catch (cause) {
    throw refused(`the pattern of ${rule.name} is not a valid regular expression`, cause);
  }
  if (expression.test('')) throw refused(`the pattern of ${rule.name} matches the empty string`);
  return expression;
}

/** What means something else beside other patterns: a reference back, a name of a group. */
const NOT_COMBINABLE = /\\[1-9k]|\(\?<[^=!]/;

/** Whether there is a match is all the same if it takes what must stand before it with it. */
const LOOK_BEHIND = /^\(\?<=/;

/**
 * Expressions of which one finds something in a text where any of the patterns does, so that a text
 * without secrets, as nearly all are, is looked through a few times at most. Signs are by
 * themselves: where all begins with few characters, the engine passes over most of a text.
 */
function signsOf(rules: readonly PatternRule[]): readonly RegExp[] {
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

function refused(why: string, cause?: unknown): CodedError {
  return new CodedError('masking_profile_invalid', `the masking profile cannot be used: ${why}`, {
    cause,
  });
}

/** Field rules by how they are found. */
interface Fields {
  readonly names: ReadonlyMap<string, FieldRule>;
  readonly endings: ReadonlyArray<readonly [ending: string, rule: FieldRule]>;
  readonly paths: ReadonlyArray<readonly [path: readonly string[], rule: FieldRule]>;
  /** What `names` and `endings` say of a name as it is given: the same ones come all the time. */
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
      if (path.some((name) => name === '')) throw refused(`the path ${field} has an empty name`);
      paths.push([path, rule]);
      continue;
    }
    const name = unnumbered(field);
    if (name === '') throw refused('a field has no name');
    if (field.startsWith('*')) endings.push([name, rule]);
    else names.set(name, rule);
  }
  return { names, endings, paths, known: new BoundedCache(KNOWN_TEXTS_MAX) };
}

function readPathName(name: string): string {
  return name === '*' ? name : plainName(name.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** A name as rules compare it: `X-Api-Key`, `api_key` and `apiKey` end alike. */
function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[^\p{L}\p{N}]/gu, '');
}

/** `password2` is a password too. */
function unnumbered(name: string): string {
  return plainName(name).replace(/\d+$/, '');
}

/** As in `tokens: { prompt: 12 }`; another name could be a secret itself. */
const NAME_OF_VALUE = /^[a-z][A-Za-z_]{0,31}$/;

/** Whether the value, or all that it holds, is of types that stay under this rule. */
function doesStay({ stays = [] }: FieldRule, value: unknown): boolean {
  const isOf = (one: unknown): boolean => {
    if (typeof one !== 'object' || one === null) return (stays as string[]).includes(typeof one);
    if (Array.isArray(one)) return one.every(isOf);
    return Object.entries(one).every(([name, each]) => NAME_OF_VALUE.test(name) && isOf(each));
  };
  return stays.length > 0 && isOf(value);
}

/** Where a value stands; its pointer is only made when something there is masked. */
class Place {
  constructor(
    readonly parent: Place | undefined,
    readonly name: string,
    /** What the rules look at: the name as it was given, or what a list says instead of one. */
    readonly called = name,
  ) {}

  pointer(): string {
    const own = `/${this.name.replaceAll('~', '~0').replaceAll('/', '~1')}`;
    return this.parent === undefined ? own : this.parent.pointer() + own;
  }

  /** Whether the names from below `data` down to here are those of the path. */
  fits(path: readonly string[]): boolean {
    let place: Place = this;
    for (let index = path.length - 1; index >= 0; index -= 1) {
      if (place.parent === undefined) return false;
      if (path[index] !== '*' && path[index] !== plainName(place.called)) return false;
      place = place.parent;
    }
    return place.parent === undefined && place.name === 'data';
  }
}

/** One walk over one value. */
class Walk {
  readonly pointers = new Set<string>();

  constructor(
    private readonly fields: Fields,
    private readonly maskText: (text: string) => string,
    private readonly stand: (treatment: MaskingMode, text: string) => string,
  ) {}

  maskValue(value: unknown, place: Place, depth = 0): Json {
    if (depth > DEPTH_MAX) throw tooDeep();
    const treatment = this.treatmentOf(place, value);
    if (treatment !== undefined) {
      this.pointers.add(place.pointer());
      return this.stand(treatment, textOf(value));
    }
    if (typeof value === 'string') return this.maskString(value, place);
    if (typeof value !== 'object' || value === null) return value as Json;
    if (Array.isArray(value)) {
      return Array.from(value, (item: unknown, index) =>
        this.maskValue(item, new Place(place, String(index), optionAt(value, index)), depth + 1),
      );
    }
    return this.maskObject(value, place, depth);
  }

  private maskString(text: string, place: Place): string {
    const masked = this.maskText(text);
    if (masked !== text) this.pointers.add(place.pointer());
    return masked;
  }

  /** What needs no masking, as nearly everything, is not copied. */
  private maskObject(value: object, place: Place, depth: number): JsonObject {
    if (Object.getPrototypeOf(value) !== Object.prototype) checkPlain(value);
    const members = value as JsonObject;
    const names = Object.keys(members);
    if (!names.every((name) => this.maskText(name) === name))
      return this.maskNames(members, place, depth);
    const called = nameInPair(members);
    let copy: Record<string, Json> | undefined;
    for (const name of names) {
      const member = members[name];
      const own = new Place(place, name, name === 'value' ? called : name);
      const masked = this.maskValue(member, own, depth + 1);
      if (masked === member) continue;
      copy ??= { ...members };
      copy[name] = masked;
    }
    return copy ?? members;
  }

  private maskNames(value: JsonObject, place: Place, depth: number): JsonObject {
    const members = new Map<string, Json>();
    for (const [name, member] of Object.entries(value)) {
      const shown = this.freeName(this.maskText(name), members);
      if (shown !== name) this.pointers.add(new Place(place, shown).pointer());
      members.set(shown, this.maskValue(member, new Place(place, shown, name), depth + 1));
    }
    // `fromEntries` makes a member of `__proto__` where an assignment would not.
    return Object.fromEntries(members);
  }

  /** Two masked names of one object can look alike: the second gets a number. */
  private freeName(name: string, taken: ReadonlyMap<string, Json>): string {
    let free = name;
    for (let count = 2; taken.has(free); count += 1) free = `${name} ${count}`;
    return free;
  }

  private treatmentOf(place: Place, value: unknown): MaskingMode | undefined {
    if (place.parent === undefined || value === null) return undefined;
    const { paths } = this.fields;
    const rule = this.ruleOfName(place.called) ?? paths.find(([path]) => place.fits(path))?.[1];
    return rule === undefined || doesStay(rule, value) ? undefined : rule.treatment;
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

/** The option whose value that item is, as in `['--password', …]`. */
function optionAt(items: readonly unknown[], index: number): string | undefined {
  const before = items[index - 1];
  return typeof before === 'string' && before.startsWith('-') ? before : undefined;
}

/** What a pair calls its value, as headers and variables do: `{ name: 'Cookie', value: … }`. */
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
