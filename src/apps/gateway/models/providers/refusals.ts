/**
 * Recognizes a provider's deliberate refusal of a request. A refusal is not a failure: moving the
 * call would evade a safety system, or a restriction that the company has set itself.
 */
import { SAFETY_STOP } from '#client/calls/call-record.js';
import type { ProviderError } from './provider-errors.js';

export interface Refusal {
  /** The call's outcome. */
  readonly outcome: typeof SAFETY_STOP | 'provider_refused';
  /** The provider's error code, or else its type. Its message could quote the conversation. */
  readonly code: string;
}

/** OpenAI's monitors stop a conversation with these codes. */
const STOP_CODE = /^(?:misalignment_policy_violation|cyber_policy|bio_policy)$/;
/** Other refusal codes. The patterns also match a future code that is named like today's. */
const REFUSAL_CODES = [
  /policy(?:_?violation)?$/i,
  /^organization_\w+_disabled$/,
  /^(?:content_filter|data_residency_mismatch)$/,
  /_version_too_old$|^sandbox_egress_restricted$/,
];
/** Refusals without a code of their own: Anthropic's, OpenAI's, Vertex AI's and OpenRouter's. */
const REFUSAL_MESSAGES = [
  /^Output blocked by content filtering policy/,
  /^Invalid prompt: .{0,100}(?:flagged|safety reasons)/,
  /^Organization Policy constraint /,
  /^\S+ requires moderation on .{1,100} Your input was flagged/,
];

/** Returns the refusal, if the error is one. It ignores the status: a stream's error has none. */
export function refusalOf({ type, code, message }: ProviderError): Refusal | undefined {
  if (STOP_CODE.test(code)) return { outcome: SAFETY_STOP, code };
  const isRefusal =
    REFUSAL_CODES.some((one) => one.test(code)) ||
    REFUSAL_MESSAGES.some((one) => one.test(message));
  return isRefusal ? { outcome: 'provider_refused', code: code || type || 'no code' } : undefined;
}
