/** Applies field rules and patterns to each part of a JSON value. */
import { CodedError } from '#runtime/failure.js';
import { canonicalJson, type Json, type JsonObject } from '../format/canonical-json.js';
import { DEPTH_MAX } from '../format/format.js';
import { type Fields, isExempt, unnumbered, ValuePath } from './fields.js';
import { type FieldRule, KNOWN_CHARACTERS_MAX, type MaskingMode, REMOVED } from './profile.js';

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

const COMMAND_ARGUMENT = ['context', 'args', '*'];

export class Walk {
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
