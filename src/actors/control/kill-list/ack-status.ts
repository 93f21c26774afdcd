/** Acknowledgment status of a kill. A disconnected gateway counts as unconfirmed. */

import type { Api } from '../../../command-line/api.js';
import type { Clock } from '../../../runtime/time/clock.js';

/** Where the kill list is. */
export interface Place {
  readonly epoch: string;
  readonly version: number;
}

/** Who is there, and who of them does not know. */
export interface AckStatus {
  readonly connected: number;
  /** Connected, and has not acknowledged the kill. */
  readonly laggards: ReadonlyArray<{
    readonly gateway: string;
    readonly name: string;
    readonly ackVersion: number;
  }>;
  /** Whoever they let through meanwhile, nobody knows. */
  readonly notConnected: ReadonlyArray<{ readonly gateway: string; readonly name: string }>;
}

/** How long to wait, and for whom. */
export interface WaitFor {
  readonly forMs: number;
  readonly connectedOnly: boolean;
}

/** Asks until all know, or until the time is over. */
export type WaitForGateways = (
  api: Api,
  place: Place,
  wait: WaitFor,
  clock: Clock,
) => Promise<AckStatus>;

/** Whether everybody who was asked knows. That nobody was there to be asked is no yes. */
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
  const heard =
    behind.length > 0
      ? `not by ${behind.join(', ')}`
      : connected === 0
        ? '0 connected'
        : 'by every connected gateway';
  const absent = notConnected.map(({ name }) => name).join(', ');
  return absent === '' ? heard : `${heard}; not connected: ${absent}`;
}
