/** Compiles a profile's field rules, which are matched by a value's name or path. */
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { type FieldRule, invalid, KNOWN_TEXTS_MAX } from './profile.js';

export interface Fields {
  readonly names: ReadonlyMap<string, FieldRule>;
  readonly endings: ReadonlyArray<readonly [ending: string, rule: FieldRule]>;
  readonly paths: ReadonlyArray<readonly [path: readonly string[], rule: FieldRule]>;
  /** Caches lookups in `names` and `endings` by the original name. */
  readonly known: Map<string, FieldRule | undefined>;
}

export function prepareFields(rules: readonly FieldRule[]): Fields {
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
export function unnumbered(name: string): string {
  return plainName(name).replace(/\d+$/, '');
}

/**
 * The keys allowed in an exempt object, as in `tokens: { prompt: 12 }`. Any other key could itself
 * be a secret.
 */
const PLAIN_KEY = /^[a-z][A-Za-z_]{0,31}$/;

/** Whether the value, or everything in it, has a type that the rule exempts. */
export function isExempt({ stays = [] }: FieldRule, value: unknown): boolean {
  const hasExemptType = (one: unknown): boolean => {
    if (typeof one !== 'object' || one === null) return (stays as string[]).includes(typeof one);
    if (Array.isArray(one)) return one.every(hasExemptType);
    return Object.entries(one).every(([name, each]) => PLAIN_KEY.test(name) && hasExemptType(each));
  };
  return stays.length > 0 && hasExemptType(value);
}

/** A value's location. The pointer is built only if the value is masked. */
export class ValuePath {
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
