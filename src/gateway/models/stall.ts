/** When a provider that has accepted a call counts as stalled. Pure. */
import { isQueued, type ModelRequest } from './model-request.js';
import { MAYBE_STALLED, type ProviderFailure, STALLED } from './provider-errors.js';

/** Reading this much input may take one more `stallTimeout`. */
const INPUT_TOKENS_PER_TIMEOUT = 500_000;
/** An unstreamed response may take one more for this much output: 25 a second by default. */
const OUTPUT_TOKENS_PER_TIMEOUT = 1_500;
/** With the default, this ends an unstreamed attempt within the SDKs' ten minutes. */
const OUTPUT_TIMEOUTS_MAX = 8;
/** The silence of a working model: three minutes by default. Claude Code and Codex allow five. */
const SILENT_TIMEOUTS = 3;

export interface Waiting {
  /** Since the request was sent. */
  readonly elapsedMs: number;
  /** Since the provider last sent anything, even a keep-alive. */
  readonly silentMs: number;
  /** The model has begun to reason, to call a tool or to write. */
  readonly hasBegun: boolean;
  readonly isClientGone: boolean;
}

/** Undefined if the call has no deadlines. */
export function stallTimeoutMs(request: ModelRequest): number | undefined {
  return isQueued(request) ? undefined : request.model.provider.stallTimeoutMs;
}

/** Undefined while the provider is on time. */
export function stallOf(request: ModelRequest, waiting: Waiting): ProviderFailure | undefined {
  const { endpoint, isStream, likelyInputTokens, bounds } = request;
  const timeoutMs = stallTimeoutMs(request);
  if (timeoutMs === undefined) return undefined;
  const elapsed = waiting.elapsedMs / timeoutMs;
  const silent = waiting.silentMs / timeoutMs;
  const reading = 1 + likelyInputTokens / INPUT_TOKENS_PER_TIMEOUT;
  if (waiting.hasBegun) return silent >= SILENT_TIMEOUTS ? MAYBE_STALLED : undefined;
  if (!isStream) {
    const writing = Math.min(bounds.outputTokens / OUTPUT_TOKENS_PER_TIMEOUT, OUTPUT_TIMEOUTS_MAX);
    // A client that has given up after a long wait is about to retry.
    const allowed = waiting.isClientGone ? Math.min(writing, SILENT_TIMEOUTS) : writing;
    return elapsed >= reading + allowed ? MAYBE_STALLED : undefined;
  }
  // Chat completions do not announce reasoning.
  if (endpoint.name !== 'chat') return elapsed >= reading ? STALLED : undefined;
  return elapsed >= reading + SILENT_TIMEOUTS ? MAYBE_STALLED : undefined;
}
