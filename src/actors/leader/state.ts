/** A lease's term history: a document that only the current term may write. Pure. */

import { fromJson } from '#runtime/json.js';
import type { Fence } from '#runtime/leases/lease.js';
import type { DocumentKey, StoredDocument } from '#storage/store.js';
import type { TermFacts } from './contract.js';

/** The document kind. A document's ID is the lease name. */
export const TERM_KIND = 'term';
/** The most terms in a history: enough to reveal a flapping lease. */
export const TERMS_KEPT = 50;

export function termsKey(lease: string): DocumentKey {
  return { kind: TERM_KIND, id: lease };
}

/** Returns a history's terms, newest first. */
export function termsOf(document: StoredDocument | undefined): readonly TermFacts[] {
  if (document === undefined) return [];
  return (fromJson(document.body) as { readonly terms: readonly TermFacts[] }).terms;
}

/** Prepends a term. Idempotent, because a commit with an unknown outcome is retried. */
export function withTerm(
  terms: readonly TermFacts[],
  { token, holder }: Fence,
  beganAtMs: number,
): readonly TermFacts[] {
  if (terms[0]?.token === token) return terms;
  return [{ token, holder, beganAtMs }, ...terms].slice(0, TERMS_KEPT);
}
