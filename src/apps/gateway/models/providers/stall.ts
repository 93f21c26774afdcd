/**
 * Decides when a provider counts as stalled. Before its response headers, `stallTimeout` decides.
 * After them, a working model can be silent for minutes, and nothing in its stream shows that it is
 * working, so only a client that gives up after a long wait shows a stall. Pure.
 */
import { isQueued, type ModelRequest } from '../request/model-request.js';

/** Reading this much input may take one more `stallTimeout`. */
const INPUT_TOKENS_PER_TIMEOUT = 500_000;
/** Claude Code and Codex give up after five minutes. An earlier disconnect is an interrupt. */
const GAVE_UP_AFTER_MS = 240_000;

/** Whether a call that has no response headers after `elapsedMs` may move to another provider. */
export function areHeadersOverdue(request: ModelRequest, elapsedMs: number): boolean {
  const { stallTimeoutMs } = request.model.provider;
  if (stallTimeoutMs === undefined || !request.isStream || isQueued(request)) return false;
  return elapsedMs >= stallTimeoutMs * (1 + request.likelyInputTokens / INPUT_TOKENS_PER_TIMEOUT);
}

/** Whether a call that is given up after this long without output has stalled. */
export function isStall(request: ModelRequest, withoutOutputMs: number): boolean {
  return withoutOutputMs >= GAVE_UP_AFTER_MS && !isQueued(request);
}
