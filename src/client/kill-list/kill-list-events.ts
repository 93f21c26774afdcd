import type { KillEntry, KillTarget } from './frames.js';

/** Kill list events, for logging and for reacting to a kill immediately. */
export type KillListEvent =
  | { readonly type: 'connected'; readonly url: string }
  /** The full list, after the first connection or when a delta is not sufficient. */
  | {
      readonly type: 'list';
      readonly epoch: string;
      readonly version: number;
      readonly entries: readonly KillEntry[];
    }
  | {
      readonly type: 'change';
      readonly from: number;
      readonly version: number;
      readonly set: readonly KillEntry[];
      readonly lift: readonly KillTarget[];
    }
  | { readonly type: 'heartbeat'; readonly version: number; readonly asOf: string }
  /** A frame does not continue from the current version. The client reconnects automatically. */
  | { readonly type: 'gap'; readonly held: number; readonly version: number }
  /** The token was rejected. A new token is tried immediately, the same one after the delay. */
  | { readonly type: 'refused'; readonly retryInMs: number }
  | {
      readonly type: 'disconnected';
      /**
       * WebSocket close code; the HTTP status if the upgrade failed; 0 if there was no response.
       */
      readonly code: number;
      readonly reason: string;
      readonly retryInMs: number;
    };
