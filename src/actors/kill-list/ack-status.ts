/** Acknowledgment status of a kill. A disconnected gateway counts as unconfirmed. */

import type { Api } from '#cli/api/api.js';
import type { Clock } from '#runtime/time/clock.js';

export interface ListPosition {
  readonly epoch: string;
  readonly version: number;
}

export interface AckStatus {
  readonly connected: number;
  /** Connected gateways that have not acknowledged the kill. */
  readonly laggards: ReadonlyArray<{
    readonly gateway: string;
    readonly name: string;
    readonly ackVersion: number;
  }>;
  /** These may still be allowing the killed target. */
  readonly notConnected: ReadonlyArray<{ readonly gateway: string; readonly name: string }>;
}

export interface WaitFor {
  readonly forMs: number;
  readonly connectedOnly: boolean;
}

/** Polls until all gateways have acknowledged, or until the timeout. */
export type WaitForGateways = (
  api: Api,
  position: ListPosition,
  wait: WaitFor,
  clock: Clock,
) => Promise<AckStatus>;

/** Unless `connectedOnly` is set, having no connected gateway does not count as success. */
export function isFullyAcknowledged(
  { connected, laggards, notConnected }: AckStatus,
  connectedOnly: boolean,
): boolean {
  if (laggards.length > 0) return false;
  return connectedOnly || (connected > 0 && notConnected.length === 0);
}

/** Such as `0 connected; not connected: edge-1`. */
export function ackStatusText({ connected, laggards, notConnected }: AckStatus): string {
  const behind = laggards.map(({ name, gateway, ackVersion }) => {
    return `${name} (${gateway}, at version ${ackVersion})`;
  });
  const summary =
    behind.length > 0
      ? `not by ${behind.join(', ')}`
      : connected === 0
        ? '0 connected'
        : 'by every connected gateway';
  const absent = notConnected.map(({ name }) => name).join(', ');
  return absent === '' ? summary : `${summary}; not connected: ${absent}`;
}
