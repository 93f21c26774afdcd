/**
 * The part of the decisions actor's contract for mandates. A mandate is an approval given in
 * advance: an approver signs that an agent may take certain actions on certain resources, for a
 * limited time, number of uses and budget.
 */

import type { Party } from '#audit/format/event.js';
import type { KeyPage } from '#http/routes/paging.js';
import type { Info } from '#http/schema/info.js';
import { read, write } from '#runtime/actors/contract.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { mandate, mandateSigner, registeredMandate } from './schemas.js';

export type MandateInfo = Info<typeof mandate>;

/** What a verified signature covers, with canonical names. */
export interface MandateTerms {
  readonly id: string;
  readonly signer: string;
  /** The public key that verified it. */
  readonly key: string;
  readonly agent: Party;
  readonly user?: string;
  readonly actions: readonly string[];
  readonly resources: readonly Party[];
  readonly uses: number;
  readonly budget?: { readonly field: string; readonly limit: number };
  readonly issuedAtMs: number;
  readonly expiresAtMs: number;
  /** SHA-256 of the canonical claims, in hexadecimal. */
  readonly digest: string;
}

export interface MandateCaller extends ByAdmin {
  /** Set for a caller who is not an approver, and may act only on this user's mandates. */
  readonly onlySigner?: string;
}

/** A request to register a mandate. The terms come from `verifyMandate`. */
export interface RegisterMandate extends MandateCaller {
  readonly terms: MandateTerms;
}

/** A request to revoke a mandate permanently. */
export interface RevokeMandate extends MandateCaller {
  readonly id: string;
  readonly reason: string;
}

export interface ListMandates extends KeyPage {
  readonly status?: 'active' | 'inactive' | undefined;
}

/** Mandates in the order of their IDs. A page may be short and still have a next page. */
export interface MandatePage {
  readonly items: readonly MandateInfo[];
  readonly last?: string;
}

export const mandateCalls = {
  mandate: read<string, MandateInfo>(),
  mandates: read<ListMandates, MandatePage>(),
  /** Maps a public key to its user and the audience, which a client needs to sign a mandate. */
  mandateSigner: read<string, Info<typeof mandateSigner>>(),
  /** Verifies a JWS outside of any commit. */
  verifyMandate: read<string, MandateTerms>(),
  /** Registers a verified mandate. Registering the same terms again changes nothing. */
  registerMandate: write<RegisterMandate, Info<typeof registeredMandate>>(),
  /** Revokes a mandate. Revoking it again changes nothing. */
  revokeMandate: write<RevokeMandate, MandateInfo>({ operator: true, usesReserve: true }),
};
