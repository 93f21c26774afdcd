/** How a module adds a kind of credential that callers present to gateways. */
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
  /** Rejects with the credential's problem, or with that of a kill. */
  readonly identify: (request: AdmissionRequest, context: RouteContext) => Promise<Identification>;
  /** The actors that `identify` reads. */
  readonly reads: readonly ActorContract[];
  /** The errors of `identify` that no route lists. */
  readonly problems: readonly Problem[];
}
