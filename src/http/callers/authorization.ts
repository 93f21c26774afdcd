import { timingSafeEqual } from 'node:crypto';
import type { Role } from '#identity/roles.js';
import { digestOf } from '#identity/secrets.js';

/** RFC 6750 §2.1; the scheme is case-insensitive (RFC 9110 §11.1). */
const BEARER = /^bearer +(\S+)$/i;
const BEARER_ALONE = /^bearer *$/i;

/** Returns undefined if there is no credential, and '' if it is not a well-formed bearer token. */
export function bearerCredential(header: string): string | undefined {
  if (header === '' || BEARER_ALONE.test(header)) return undefined;
  return BEARER.exec(header)?.[1] ?? '';
}

/** `name` identifies the caller in audit records. */
export interface AdminToken {
  readonly name: string;
  /** The canonical user name that the token is explicitly named after. Absent if it is unnamed. */
  readonly holder?: string;
  /** Default: `admin`. */
  readonly role?: Role;
  /** The process issued it to itself, and it is in no file. */
  readonly isInternal?: true;
  /** From `digestOf`. The token itself is never stored. */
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

  /** Compares with every token in constant time, so that timing reveals nothing. */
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
