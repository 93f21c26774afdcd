import type { Snapshot } from '../posture.js';
import type { PointerStatus } from './contract.js';
import { validPointer } from './record.js';

/**
 * Describes the stored release pointer for the API. Undefined unless the policy requires a release.
 */
export function pointerStatusOf({ state, settings, nowMs }: Snapshot): PointerStatus | undefined {
  const release = settings?.release;
  if (release === undefined) return undefined;
  const { failure } = state.fetchState;
  const known = { channel: release.channel, ...(failure && { error: failure }) };
  const trusted = validPointer(state.pointer, release, Number.NEGATIVE_INFINITY);
  if (trusted === undefined) return { state: 'missing', ...known };
  const { key: _, previous, ...pointer } = trusted;
  return {
    state: nowMs < trusted.expiresAtMs ? 'valid' : 'expired',
    ...known,
    ...pointer,
    previous: previous.filter(({ untilMs }) => nowMs < untilMs),
  };
}
