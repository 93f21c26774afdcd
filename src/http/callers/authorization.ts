/** Parses the `Authorization` header, and matches credentials against the configured tokens. */
import { timingSafeEqual } from 'node:crypto';
import type { Role } from '../../credentials/roles.js';
import { digestOf } from '../../credentials/secrets.js';

/** RFC 6750 §2.1; the scheme is case-insensitive (RFC 9110 §11.1). */
const BEARER = /^bearer +(\S+)$/i;
const BEARER_ALONE = /^bearer *$/i;

/**
 * The credential in an `Authorization` header: undefined when there is none, '' when there is one
 * that is not a bearer's.
 */
export function bearerCredential(header: string): string | undefined {
  if (header === '' || BEARER_ALONE.test(header)) return undefined;
  return BEARER.exec(header)?.[1] ?? '';
}

/** A token that admits an administrator; the name is the actor in evidence. */
export interface AdminToken {
  readonly name: string;
  /** All that the token may do. Default: everything. */
  readonly role?: Role;
  /** As `digestOf` makes it: the token itself is kept nowhere. */
  readonly digest: string;
}

/** The administrators of the moment; replaced whole when the token file changes. */
export class AdminTokens {
  private readonly tokens: readonly { token: AdminToken; digest: Buffer }[];

  constructor(tokens: readonly AdminToken[]) {
    this.tokens = tokens.map((token) => ({
      token,
      digest: Buffer.from(token.digest, 'base64url'),
    }));
  }

  /** Whose a token is. Looks at every token, so that time says nothing about them. */
  of(credential: string): AdminToken | undefined {
    const digest = Buffer.from(digestOf(credential), 'base64url');
    let found: AdminToken | undefined;
    for (const one of this.tokens) {
      const same = one.digest.length === digest.length && timingSafeEqual(one.digest, digest);
      if (same && found === undefined) found = one.token;
    }
    return found;
  }
}
