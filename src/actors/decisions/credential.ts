/** Verifies the agent token in a decision request. The actor gets the identity, not the token. */
import type { Caller } from '#client/admissions/admission-types.js';
import type { RouteContext } from '#http/routes/route.js';
import { fieldProblem } from '#http/schema/validation.js';
import type { EntityUid } from '#policy/entity-uid.js';
import { type AgentContext, isAgentType } from '#policy/request/agent-context.js';
import { canonicalHost, isEgress } from '#policy/request/egress.js';

/** The verified identity, or the error code that denies the request. */
export type AgentCredential =
  | { readonly caller: Omit<Caller, 'teams'>; readonly agent?: AgentContext }
  | { readonly rejected: string };

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** Rejects only if the current state cannot be read. */
    verifyAgent(token: string, audience: string): Promise<AgentCredential>;
  }
}

interface SentRequest {
  readonly principal: EntityUid;
  readonly action: string;
  readonly resource: EntityUid;
  readonly credential?: string | undefined;
  readonly audience?: string | undefined;
}

export async function credentialOf(
  { principal, credential, audience }: SentRequest,
  context: RouteContext,
): Promise<AgentCredential> {
  if (credential === undefined) throw fieldProblem('body', '/credential', 'is required');
  if (audience === undefined) throw fieldProblem('body', '/audience', 'is required');
  const found = await context.verifyAgent(credential, audience);
  if ('rejected' in found) return found;
  const isCurrent = isAgentType(principal.type) && principal.id === found.agent?.actor;
  return isCurrent ? found : { rejected: 'principal_mismatch' };
}

/**
 * The resource's ID, normalized for egress. Without a credential, an ID that is not `host:port`
 * stays unchanged, because existing policies may name such hosts.
 */
export function resourceIdOf({
  action,
  resource: { type, id },
  credential,
}: Omit<SentRequest, 'principal'>): string {
  if (!isEgress(action, type)) return id;
  if (credential === undefined) return canonicalHost(id) ?? id;
  const host = canonicalHost(id, 443);
  if (host !== undefined) return host;
  throw fieldProblem('body', '/resource/id', 'must be a host, such as api.example.com:443');
}
