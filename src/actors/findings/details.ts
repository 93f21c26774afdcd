/**
 * Stores where each finding's secret was, and the fingerprints with which it can be marked as
 * harmless. The fingerprints are encrypted, because their key is in storage too.
 */

import { DAY_MS } from '#runtime/time/units.js';
import type { Store } from '#storage/store.js';
import { DocumentKind } from '#storage/writes/document-kind.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { Finding } from './contract.js';
import { ownerIdIn } from './ids.js';

interface Details {
  readonly sealedFingerprints: string;
  readonly place?: string | undefined;
}

export const DETAILS = new DocumentKind<Record<string, Details>>('finding-details', 400 * DAY_MS);

export async function sealedFingerprintsOf(store: Store, id: string): Promise<string | null> {
  const owner = ownerIdIn(id);
  return (await DETAILS.read(store, [owner])).get(owner)?.[id]?.sealedFingerprints ?? null;
}

export async function withPlaces(store: Store, findings: readonly Finding[]): Promise<Finding[]> {
  const byOwner = await DETAILS.read(store, [...new Set(findings.map(({ id }) => ownerIdIn(id)))]);
  return findings.map((finding) => {
    const place = byOwner.get(ownerIdIn(finding.id))?.[finding.id]?.place;
    return place === undefined ? finding : { ...finding, place };
  });
}

export function detailsOf(unit: OpenUnitOfWork, id: string): Details | undefined {
  return DETAILS.get(unit, ownerIdIn(id))?.[id];
}

/** Stores one finding's details, and drops those of findings that are not among `listed`. */
export function putDetails(
  unit: OpenUnitOfWork,
  id: string,
  details: Details,
  listed: readonly Finding[],
): void {
  const owner = ownerIdIn(id);
  const stored = DETAILS.get(unit, owner) ?? {};
  const kept = listed.flatMap((one) => (one.id in stored ? [[one.id, stored[one.id]]] : []));
  DETAILS.put(unit, owner, { ...Object.fromEntries(kept), [id]: details });
}
