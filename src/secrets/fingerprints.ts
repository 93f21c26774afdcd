/**
 * A secret's *fingerprint* is a hash under a key that only servers and gateways have. It identifies
 * the values that were marked as harmless.
 */
import { createHmac, hash } from 'node:crypto';

/** The fingerprints under which one value can be marked as harmless. */
export interface Fingerprints {
  /** For the calls of the value's owner. */
  readonly own: string;
  /** For everyone's calls. */
  readonly shared: string;
}

const FINGERPRINT_LENGTH = 24;

export function digestOf(value: string): string {
  return hash('sha256', value, 'hex');
}

/** `owner` is the result of `ownerOf`, or undefined for the fingerprint that all owners share. */
export function fingerprintOf(key: string, owner: string | undefined, digest: string): string {
  const keyed = createHmac('sha256', key).update(`${owner ?? 'everyone'} ${digest}`);
  return keyed.digest('hex').slice(0, FINGERPRINT_LENGTH);
}

/** Names the owner of a secret: the user, or else the agent that acts for no user. */
export function ownerOf(caller: {
  readonly user?: string | undefined;
  readonly agent?: string | undefined;
}): string {
  return caller.user === undefined ? `agent ${caller.agent}` : `user ${caller.user}`;
}
