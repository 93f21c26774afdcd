/**
 * Derives each gateway's state, for the overview and the search: connected, lagging or
 * disconnected.
 */
import { type GatewayInfo, gateways, type ProcessInfo } from '#actors/gateways/contract.js';
import type { Ask } from '#runtime/actors/contract.js';

/** A gateway lags if it is connected and has not acknowledged the current kill list. */
export interface GatewayState extends GatewayInfo {
  readonly state: 'connected' | 'lagging' | 'disconnected';
  /** Kill list changes that it has not acknowledged. */
  readonly behind: number;
  /** Its processes that have not acknowledged the current kill list. */
  readonly awaited: readonly ProcessInfo[];
}

/** All gateways; their number is bounded when they are created. */
export async function gatewayStates(ask: Ask): Promise<GatewayState[]> {
  const { items, version } = await ask(gateways).list({
    behind: false,
    limit: Number.MAX_SAFE_INTEGER,
  });
  return items.map((gateway) => {
    const behind = Math.max(0, version - (gateway.ackVersion ?? version));
    const state = gateway.connections === 0 ? 'disconnected' : behind > 0 ? 'lagging' : 'connected';
    const awaited = (gateway.processes ?? []).filter(({ ackVersion = 0 }) => ackVersion < version);
    return { ...gateway, state, behind, awaited };
  });
}
