/**
 * The entities declared in `halos.yaml`: validated against the schema and looked up by decisions.
 */
import type { SchemaJson } from '@cedar-policy/cedar-wasm/nodejs';
import { fromJson } from '#runtime/json.js';
import { type Cedar, callCedar } from '../engine/cedar.js';
import { type EntityUid, entityKey } from '../entity-uid.js';
import type { PolicyIssue } from '../validation/issue.js';
import { type DeclaredEntity, HALOS_FILE } from './halos-file.js';

/** The most errors to report, because locating each takes several milliseconds. */
const FAULTS_MAX = 20;

/**
 * Finds types, attributes and parents that the schema lacks, which would fail every decision about
 * the entity. `schema` must come from `withOptionalAttributes`, because callers may supply missing
 * attributes. Throws `CedarCrash`.
 */
export function checkDeclared(
  cedar: Cedar,
  schema: SchemaJson<string>,
  entities: readonly DeclaredEntity[],
): PolicyIssue[] {
  const faults: PolicyIssue[] = [];
  // A failed check gives no location, so the list is halved until the entity at fault is found.
  const bisect = (some: readonly DeclaredEntity[]): void => {
    const [first] = some;
    if (first === undefined || faults.length >= FAULTS_MAX) return;
    const place = { file: HALOS_FILE, ...first.place };
    const result = callCedar(
      () => place,
      () =>
        cedar.checkParseEntities({
          schema,
          entities: some.map(({ uid, attrs, parents }) => ({
            uid: { ...uid },
            attrs: attrs as Record<string, never>,
            parents: parents.map((parent) => ({ ...parent })),
          })),
        }),
    );
    if (result.type === 'success') return;
    const found = faults.length;
    const half = Math.ceil(some.length / 2);
    if (half < some.length) {
      bisect(some.slice(0, half));
      bisect(some.slice(half));
    }
    if (faults.length > found) return;
    const message = result.errors[0]?.message ?? 'does not match the schema';
    faults.push({ severity: 'error', code: 'halos_invalid', ...place, message });
  };
  bisect(entities);
  return faults;
}

export function withOptionalAttributes(schema: SchemaJson<string>): SchemaJson<string> {
  const copy = structuredClone(schema);
  for (const { entityTypes } of Object.values(copy)) {
    for (const type of Object.values(entityTypes)) {
      const shape = 'shape' in type ? (type.shape as Shape | undefined) : undefined;
      for (const attribute of Object.values(shape?.attributes ?? {})) attribute.required = false;
    }
  }
  return copy;
}

interface Shape {
  readonly attributes?: Readonly<Record<string, { required?: boolean }>>;
}

export interface DeclaredFacts extends Pick<DeclaredEntity, 'attrs' | 'owner'> {
  /** Direct and indirect. */
  readonly ancestors: readonly EntityUid[];
}

type DeclaredText = Pick<DeclaredEntity, 'attrs' | 'parents' | 'owner'>;

/** `DeclaredText` as JSON, by `entityKey`. Strings cross threads faster than objects. */
export function declaredTexts(entities: readonly DeclaredEntity[]): Map<string, string> {
  return new Map(
    entities.map(({ uid, attrs, parents, owner }) => [
      entityKey(uid),
      JSON.stringify({ attrs, parents, owner }),
    ]),
  );
}

/** Looks up the declared entities, and parses each on first use. */
export class DeclaredTexts {
  private readonly read = new Map<string, DeclaredFacts>();

  constructor(private readonly texts: ReadonlyMap<string, string>) {}

  /** `key` is an `entityKey`. */
  get(key: string): DeclaredFacts | undefined {
    const known = this.read.get(key);
    if (known !== undefined) return known;
    const text = this.texts.get(key);
    if (text === undefined) return undefined;
    const { parents, ...others } = fromJson(text) as DeclaredText;
    const ancestors = new Map<string, EntityUid>();
    for (const parent of parents) {
      const parentKey = entityKey(parent);
      ancestors.set(parentKey, parent);
      for (const uid of this.get(parentKey)?.ancestors ?? []) ancestors.set(entityKey(uid), uid);
    }
    const facts = { ...others, ancestors: [...ancestors.values()] };
    this.read.set(key, facts);
    return facts;
  }
}
