/**
 * Reads the bearer token from an `Authorization` header, and looks it up among the admin or SCIM
 * tokens that the operator has configured.
 */
import { timingSafeEqual } from 'node:crypto';
import type { Role } from '#identity/roles.js';
import { digestOf } from '#identity/secrets.js';

/** The syntax of RFC 6750 §2.1. The scheme is case-insensitive (RFC 9110 §11.1). */
const BEARER = /^bearer +(\S+)$/i;
const BEARER_ALONE = /^bearer *$/i;

/**
 * Returns a header's bearer token: undefined if there is none, and '' if the header is malformed.
 */
export function bearerCredential(header: string): string | undefined {
  if (header === '' || BEARER_ALONE.test(header)) return undefined;
  return BEARER.exec(header)?.[1] ?? '';
}

/** One configured token. Its `name` identifies the caller in audit records. */
export interface AdminToken {
  readonly name: string;
  /** The canonical user name that the token is explicitly named after. Absent if it is unnamed. */
  readonly holder?: string;
  /** The token's role. Default: `admin`. */
  readonly role?: Role;
  /** Set for a token that the process issued to itself, and that is in no file. */
  readonly isInternal?: true;
  /** The token's digest, from `digestOf`. The token itself is never stored. */
  readonly digest: string;
}

/** The admin tokens or the SCIM tokens. Replaced as a whole when their file changes. */
export class AdminTokens {
  private readonly tokens: readonly { token: AdminToken; digest: Buffer }[];

  constructor(readonly all: readonly AdminToken[]) {
    this.tokens = all.map((token) => ({
      token,
      digest: Buffer.from(token.digest, 'base64url'),
    }));
  }

  /** Finds a token. It compares with every one in constant time, so that timing reveals nothing. */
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
