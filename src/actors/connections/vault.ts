/**
 * Encrypts what connections store: tokens, open attempts and registered clients. Each value is
 * bound to a purpose, such as one user's grant at one server, and decrypts only for that purpose.
 * The first key encrypts, and every key decrypts.
 */

import { Seal } from '#identity/seal.js';
import type { Random } from '#runtime/random.js';
import type { StoredConnection } from './contract.js';
import type { Grant } from './oauth/types.js';

type Owner = Pick<StoredConnection, 'user' | 'server' | 'url' | 'issuer'>;
export type Sealed = Owner & Pick<StoredConnection, 'sealed'>;

export class Vault {
  private readonly all: Seal | undefined;
  private readonly current: Seal | undefined;

  constructor(keys: readonly Uint8Array[], random: Random) {
    if (keys.length === 0) return;
    this.all = new Seal(keys, random);
    this.current = new Seal(keys.slice(0, 1), random);
  }

  get hasKey(): boolean {
    return this.all !== undefined;
  }

  seal(purpose: readonly string[], value: unknown): string {
    if (this.all === undefined) throw new Error('no connection key is configured');
    return this.all.seal(JSON.stringify(purpose), value);
  }

  /** Decrypts a value. Returns undefined if it has another purpose, or its key is gone. */
  open<Value>(purpose: readonly string[], sealed: string | null): Value | undefined {
    return this.all?.open(JSON.stringify(purpose), sealed ?? '') as Value | undefined;
  }

  sealGrant(owner: Owner, grant: Grant): string {
    return this.seal(purposeOf(owner), grant);
  }

  openGrant(connection: Sealed): Grant | undefined {
    return this.open(purposeOf(connection), connection.sealed);
  }

  hasCurrentKey(connection: Sealed): boolean {
    const purpose = JSON.stringify(purposeOf(connection));
    return this.current?.open(purpose, connection.sealed ?? '') !== undefined;
  }
}

function purposeOf({ user, server, url, issuer }: Owner): string[] {
  return ['grant', user, server, url, issuer];
}
