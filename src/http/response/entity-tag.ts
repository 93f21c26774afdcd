/** Strong entity tags and `If-None-Match` (RFC 9110 §8.8.3 and §13.1.2). */
import { hash } from 'node:crypto';

/** 22 base64url characters hold over 128 bits, which rules out accidental collisions. */
const TAG_LENGTH = 22;

/** Returns a body's tag. Equal bodies have equal tags on every replica. */
export function entityTag(body: string | Buffer): string {
  return `"${hash('sha256', body, 'base64url').slice(0, TAG_LENGTH)}"`;
}

/** A body that never changes. */
export interface FixedBody {
  readonly body: Buffer;
  readonly entityTag: string;
}

/**
 * Returns a function that builds the body once. All responses share its buffer, so that clients
 * that do not read theirs hold no copies.
 */
export function fixedBody(build: () => string | Buffer): () => FixedBody {
  let fixed: FixedBody | undefined;
  return () => {
    if (fixed === undefined) {
      const body = Buffer.from(build());
      fixed = { body, entityTag: entityTag(body) };
    }
    return fixed;
  };
}

/** Whether `If-None-Match` includes the tag, by the weak comparison that it requires. */
export function matchesEntityTag(ifNoneMatch: string, tag: string): boolean {
  if (ifNoneMatch.trim() === '*') return true;
  return ifNoneMatch
    .split(',')
    .map((candidate) => candidate.trim().replace(/^W\//, ''))
    .includes(tag);
}
