/** One kill list WebSocket connection: what was sent to its client and what it acknowledged. */
import type { WebSocketConnection } from '#http/front/http-server.js';
import type { Snapshot } from './frames.js';

/**
 * How many frames a client may send initially. Each frame that the server sends adds one, so a
 * client can acknowledge everything but cannot flood the thread.
 */
const FRAMES_AHEAD_MAX = 64;
/** Caps the allowance, but lets a client send a backlog of acknowledgments in one burst. */
const FRAMES_EARNED_MAX = 1_024;

/** Token bucket for pings. Clients ping every few seconds, and each ping costs a write. */
const PINGS_PER_SECOND = 2;
const PINGS_AT_ONCE_MAX = 64;

/** A connection's state. It is created before the upgrade, and has a `socket` while it is open. */
export class PushConnection {
  socket: WebSocketConnection | undefined;
  /** The version sent so far; -1 until the first snapshot is complete. */
  version = -1;
  /** The newest version that the client has acknowledged. */
  acknowledged = 0;
  /** The snapshot being sent, and the index of its next page. */
  snapshot: (Snapshot & { next: number }) | undefined;
  /** Set if the client was already up to date on connecting: it gets an immediate heartbeat. */
  needsHeartbeat = false;
  slot = 0;
  /** Monotonic time at which the client last sent anything, a pong included. */
  lastReceivedAtMs = 0;
  /** Monotonic time at which the client last made progress reading its snapshot. */
  progressAtMs = 0;
  private allowance = FRAMES_AHEAD_MAX;
  private pings = PINGS_AT_ONCE_MAX;
  private pingedAtMs = 0;

  constructor(
    readonly gateway: string,
    /** Digest of the token that opened the connection. */
    readonly credential: string,
    /** The client's version when it connected, if it had one. */
    readonly since: { readonly epoch: string; readonly version: number } | undefined,
    /** The client's `Halo-Process` header, not yet validated. */
    readonly processHeader: string | undefined,
  ) {}

  /** Allows the client one more frame. Call it after sending a frame. */
  earn(): void {
    if (this.allowance < FRAMES_EARNED_MAX) this.allowance += 1;
  }

  /** Call for each received frame. Returns false if the allowance is exceeded. */
  spend(): boolean {
    this.allowance -= 1;
    return this.allowance >= 0;
  }

  /** Call for each received ping. Returns false if the rate limit is exceeded. */
  spendPing(nowMs: number): boolean {
    const earned = ((nowMs - this.pingedAtMs) / 1_000) * PINGS_PER_SECOND;
    this.pings = Math.min(PINGS_AT_ONCE_MAX, this.pings + earned) - 1;
    this.pingedAtMs = nowMs;
    return this.pings >= 0;
  }
}
