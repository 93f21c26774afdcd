/**
 * The outcomes that Halos's own programs write to call records. Each has a class, from which
 * readers derive what they count, list or show. A gateway error that is missing here fails to
 * compile.
 */

/**
 * - `denied`: a rule, a kill, a budget or a setting stopped the call.
 * - `waiting`: Halos stopped the call, but the same call passes after a consent or a pause.
 * - `unauthenticated`: Halos rejected the credential, which the client may be able to renew.
 * - `observed`: the call ran, and enforce mode would have stopped it.
 * - `upstream`: the provider or the MCP server responded with an error or a refusal.
 * - `canceled`: the client left before the end.
 * - `invalid`: the request cannot be served as it was sent.
 * - `failed`: a fault of a program or a connection.
 */
export type OutcomeClass =
  | 'ok'
  | 'denied'
  | 'waiting'
  | 'unauthenticated'
  | 'observed'
  | 'upstream'
  | 'canceled'
  | 'invalid'
  | 'failed';

interface OutcomeTraits {
  readonly class: OutcomeClass;
  /** The outcome is a policy's decision, so its record names the rules. */
  readonly isByRule?: true;
}

/** Lists of outcomes are displayed in this order. */
const OUTCOMES = {
  ok: { class: 'ok' },

  policy_denied: { class: 'denied', isByRule: true },
  killed: { class: 'denied' },
  insufficient_quota: { class: 'denied' },
  prompt_cap_reached: { class: 'denied' },
  budget_subject_missing: { class: 'denied' },
  price_missing: { class: 'denied' },
  model_not_allowed: { class: 'denied' },
  provider_tool_denied: { class: 'denied' },
  stored_id_denied: { class: 'denied' },
  client_version_denied: { class: 'denied' },
  posture_noncompliant: { class: 'denied' },
  posture_unknown: { class: 'denied' },
  agent_required: { class: 'denied' },
  user_required: { class: 'denied' },
  origin_denied: { class: 'denied' },
  address_denied: { class: 'denied' },

  approval_pending: { class: 'waiting', isByRule: true },
  confirmation_required: { class: 'waiting', isByRule: true },
  connection_required: { class: 'waiting' },
  rate_limit_exceeded: { class: 'waiting' },
  too_many_tunnels: { class: 'waiting' },

  credential_missing: { class: 'unauthenticated' },
  credential_invalid: { class: 'unauthenticated' },

  would_deny: { class: 'observed', isByRule: true },
  would_need_approval: { class: 'observed', isByRule: true },
  would_confirm: { class: 'observed', isByRule: true },

  provider_error: { class: 'upstream' },
  provider_refused: { class: 'upstream' },
  safety_stop: { class: 'upstream' },

  client_closed: { class: 'canceled' },

  request_invalid: { class: 'invalid' },
  header_mismatch: { class: 'invalid' },
  route_not_found: { class: 'invalid' },
  session_not_found: { class: 'invalid' },
  model_not_found: { class: 'invalid' },
  thread_not_found: { class: 'invalid' },
  method_not_allowed: { class: 'invalid' },
  body_too_large: { class: 'invalid' },
  websocket_unsupported: { class: 'invalid' },

  gateway_misconfigured: { class: 'failed' },
  gateway_crashed: { class: 'failed' },
  internal_error: { class: 'failed' },
  provider_key_refused: { class: 'failed' },
  provider_unreachable: { class: 'failed' },
  provider_response_invalid: { class: 'failed' },
  provider_disconnected: { class: 'failed' },
  host_unreachable: { class: 'failed' },
  not_ready: { class: 'failed' },
  thread_unavailable: { class: 'failed' },
  overloaded: { class: 'failed' },
  control_plane_unavailable: { class: 'failed' },
  shutting_down: { class: 'failed' },
  call_timeout: { class: 'failed' },
} as const satisfies Record<string, OutcomeTraits>;

export type CallOutcome = keyof typeof OUTCOMES;

export type OutcomeByRule = {
  [Outcome in CallOutcome]: (typeof OUTCOMES)[Outcome] extends { isByRule: true } ? Outcome : never;
}[CallOutcome];

const TRAITS: ReadonlyMap<string, OutcomeTraits> = new Map(Object.entries(OUTCOMES));

export const CALL_OUTCOMES = Object.keys(OUTCOMES) as readonly CallOutcome[];

/** A custom gateway can record outcomes of its own, which count as failures. */
export function classOf(outcome: string): OutcomeClass {
  return TRAITS.get(outcome)?.class ?? 'failed';
}

export function isByRule(outcome: string): outcome is OutcomeByRule {
  return TRAITS.get(outcome)?.isByRule === true;
}
