/**
 * Builds the IDs of secret findings: a prefix, a hash of the owner, and a keyed hash of the secret.
 * The owner's part is the key of the documents that store the finding.
 */

import { createHmac, hash } from 'node:crypto';
import { FINDING_PREFIX, type FindingReport } from '#client/secret-findings.js';
import { ownerOf } from '#secrets/fingerprints.js';

const OWNER_LENGTH = 24;
const HASH_LENGTH = 24;
const FINDING_ID = new RegExp(`^${FINDING_PREFIX}[0-9a-f]{${OWNER_LENGTH + HASH_LENGTH}}$`);

export function isFindingId(text: string): boolean {
  return FINDING_ID.test(text);
}

/** Returns the hash of a finding's owner: its user, or else the agent that acts for no user. */
export function ownerIdOf(caller: Pick<FindingReport, 'user' | 'agent'>): string {
  return hash('sha256', ownerOf(caller), 'hex').slice(0, OWNER_LENGTH);
}

export function ownerIdIn(findingId: string): string {
  return findingId.slice(FINDING_PREFIX.length, FINDING_PREFIX.length + OWNER_LENGTH);
}

export function findingIdOf(report: FindingReport, key: Uint8Array): string {
  const owner = ownerIdOf(report);
  const keyed = createHmac('sha256', key).update(`${owner} ${report.digest}`).digest('hex');
  return FINDING_PREFIX + owner + keyed.slice(0, HASH_LENGTH);
}
