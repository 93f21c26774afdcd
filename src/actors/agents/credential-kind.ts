/**
 * The interface with which a module adds a kind of credential that callers present to gateways,
 * such as API keys. An admission selects the kind by the credential's prefix.
 */
import type { AdmissionRequest, Identified } from '#client/admissions/admission-types.js';
import type { RouteContext } from '#http/routes/route.js';
import type { ActorContract } from '#runtime/actors/contract.js';
import type { Problem } from '#runtime/problem.js';
import type { AgentCredential } from '../decisions/credential.js';

export interface Identification extends Omit<Identified, 'budgets'> {
  readonly credential: AgentCredential;
  readonly isPostureExempt?: boolean;
  /** Rejects the call, but names its caller, so that the gateway can record it. */
  readonly rejection?: Error;
}

export interface CredentialKind {
  /** The start of every credential of this kind. */
  readonly prefix: string;
  /** Finds the credential's caller. Rejects with the credential's problem, or that of a kill. */
  readonly identify: (request: AdmissionRequest, context: RouteContext) => Promise<Identification>;
  /** The actors that `identify` reads. */
  readonly reads: readonly ActorContract[];
  /** The errors of `identify` that no route lists. */
  readonly problems: readonly Problem[];
}
