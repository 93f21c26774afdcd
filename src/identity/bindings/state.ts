import type { StoredRecord } from '#storage/store.js';
import { type Binding, decodeBinding, type OidcIdentity, oidcKey } from './record.js';

/** A `Map`, or a batch's overlay of one. */
interface Table<Key> {
  get(key: Key): Binding | undefined;
  set(key: Key, binding: Binding): unknown;
  delete(key: Key): unknown;
}

const KEY_KINDS = ['name', 'oidc', 'scimId', 'externalId'] as const;
/** One table for each kind of key, so that the bindings' own strings serve as keys. */
export type ByKey<One> = Readonly<Record<(typeof KEY_KINDS)[number], One>>;

export function tablesOf<One>(create: (kind: keyof ByKey<One>) => One): ByKey<One> {
  return Object.fromEntries(KEY_KINDS.map((kind) => [kind, create(kind)])) as ByKey<One>;
}

function eachKey(binding: Binding, visit: (kind: keyof ByKey<unknown>, key: string) => void): void {
  for (const name of binding.names) visit('name', name);
  if (binding.subject !== '') visit('oidc', oidcKey(binding));
  if (binding.scimId !== '') visit('scimId', binding.scimId);
  if (binding.externalId !== '') visit('externalId', binding.externalId);
}

export class BindingIndex<ByOrdinal extends Table<number>, Keyed extends Table<string>> {
  constructor(
    readonly byOrdinal: ByOrdinal,
    readonly byKey: ByKey<Keyed>,
    public nextOrdinal: number,
  ) {}

  ofName(name: string): Binding | undefined {
    return this.byKey.name.get(name);
  }

  ofOidc(identity: OidcIdentity): Binding | undefined {
    return this.byKey.oidc.get(oidcKey(identity));
  }

  ofScimId(id: string): Binding | undefined {
    return this.byKey.scimId.get(id);
  }

  ofExternalId(externalId: string): Binding | undefined {
    return this.byKey.externalId.get(externalId);
  }

  /** Every name of the same identity, starting with this one. */
  namesOf(name: string): readonly string[] {
    return [...new Set([name, ...(this.ofName(name)?.names ?? [])])];
  }

  protected index(binding: Binding): void {
    const { ordinal } = binding;
    const before = this.byOrdinal.get(ordinal);
    if (before !== undefined) {
      // A key that moved to another binding may have been applied there first.
      eachKey(before, (kind, key) => {
        if (this.byKey[kind].get(key) === before) this.byKey[kind].delete(key);
      });
    }
    this.byOrdinal.set(ordinal, binding);
    eachKey(binding, (kind, key) => this.byKey[kind].set(key, binding));
    this.nextOrdinal = Math.max(this.nextOrdinal, ordinal + 1);
  }
}

export class Bindings extends BindingIndex<Map<number, Binding>, Map<string, Binding>> {
  /** Whether any identity has had several names. */
  hasLinks = false;

  constructor() {
    super(
      new Map(),
      tablesOf(() => new Map()),
      0,
    );
  }

  apply(stored: StoredRecord): void {
    const binding = decodeBinding(stored);
    this.hasLinks ||= binding.names.length > 1;
    this.index(binding);
  }
}

/** Keeps only identities with several names, for actors that need nothing else. */
export class LinkedNames extends BindingIndex<Map<number, Binding>, Map<string, Binding>> {
  constructor() {
    super(
      new Map(),
      tablesOf(() => new Map()),
      0,
    );
  }

  apply(stored: StoredRecord): void {
    const binding = decodeBinding(stored);
    if (binding.names.length > 1 || this.byOrdinal.has(binding.ordinal)) this.index(binding);
  }
}
