/**
 * A gateway's local copy of the kill list. It outlives connections: the last list stays active
 * during an outage, and its version never decreases within an epoch.
 *
 * The server sends three kinds of frames: a snapshot (the whole list, in pages), a delta and a
 * heartbeat. An epoch names the history that versions belong to, so a new epoch can start at any
 * version. A probe is a ping, or the request that opens the connection.
 */
import { AliasIndex } from '../../policy/names/aliases.js';
import { coveringTargets } from './covering-targets.js';
import type { DeltaFrame, Frame, HeartbeatFrame, KillEntry, SnapshotFrame } from './frames.js';
import { type Moment, msBetween } from './moment.js';

/**
 * The result of applying a frame.
 * - `changed`: the list changed.
 * - `current`: the list matches the server's.
 * - `part`: more snapshot pages follow.
 * - `known`: the frame has nothing new.
 * - `gap`: a frame was missed or the server is behind, so the client must reconnect.
 */
export type Outcome = 'changed' | 'current' | 'part' | 'known' | 'gap';

/** Every `nowMs` parameter is on the monotonic clock. */
export class KillListCopy {
  private kills = new Map<string, KillEntry>();
  /** The kills by their targets' other names. It is built on first use after each change. */
  private aliases: AliasIndex<KillEntry> | undefined;
  private partial:
    | { readonly firstPage: SnapshotFrame; readonly entries: Map<string, KillEntry> }
    | undefined;
  /** When the latest list update or heartbeat arrived, minus its reported age. */
  private updatedAt: Moment | undefined;
  /**
   * When the latest answered probe was sent. Everything the server sent before then has arrived.
   */
  private probeSentAt: Moment | undefined;
  /** The latest `asOf`, and the server clock's offset from the monotonic clock at that time. */
  private asOfMs = 0;
  private serverAheadMs: number | undefined;
  epoch = '';
  /** The list's version; -1 before the first list. */
  version = -1;

  /** `<epoch>.<version>`; undefined while there is no list. */
  get since(): string | undefined {
    return this.version < 0 ? undefined : `${this.epoch}.${this.version}`;
  }

  applyFrame(frame: Frame, now: Moment): Outcome {
    switch (frame.type) {
      case 'snapshot':
        return this.snapshot(frame, now);
      case 'delta':
        return this.delta(frame, now);
      case 'heartbeat':
        return this.heartbeat(frame, now);
    }
  }

  /**
   * Records a probe's round trip, once its response and every earlier frame have been processed.
   */
  answered(probeSentAt: Moment): void {
    this.probeSentAt = probeSentAt;
  }

  /** Discards a partial snapshot, which the next connection cannot continue. */
  disconnected(): void {
    this.partial = undefined;
  }

  /**
   * Returns the active kill of a target, of another name for it, or of its domain or MCP server.
   * Expiry is evaluated locally, so a kill expires without a frame from the server.
   */
  find(kind: string, id: string, nowMs: number, wallMs: number): KillEntry | undefined {
    if (this.kills.size === 0) return undefined;
    const isActive = (one?: KillEntry): boolean => !!one && this.isActive(one, nowMs, wallMs);
    const exact = this.kills.get(targetKey({ kind, id }));
    if (isActive(exact)) return exact;
    this.aliases ??= new AliasIndex(this.kills.values());
    // The server trims killed IDs, so surrounding whitespace must not bypass a kill.
    for (const target of coveringTargets(kind, String(id).trim())) {
      const entry = this.kills.get(targetKey(target));
      const found = isActive(entry)
        ? entry
        : this.aliases.find(target.kind, target.id).find(isActive);
      if (found) return found;
    }
    return undefined;
  }

  entries(nowMs: number, wallMs: number): KillEntry[] {
    return [...this.kills.values()].filter((entry) => this.isActive(entry, nowMs, wallMs));
  }

  /**
   * Time since the list was last confirmed current; undefined without a list. A frame may have been
   * delayed in transit, so its arrival alone proves nothing: the last round trip also counts.
   */
  ageMs(now: Moment): number | undefined {
    const { updatedAt, probeSentAt } = this;
    if (updatedAt === undefined || probeSentAt === undefined) return undefined;
    return Math.max(msBetween(updatedAt, now), msBetween(probeSentAt, now));
  }

  private snapshot(frame: SnapshotFrame, now: Moment): Outcome {
    const first = this.partial?.firstPage ?? frame;
    if (first.epoch !== frame.epoch || first.version !== frame.version) return 'gap';
    const entries = this.partial?.entries ?? new Map<string, KillEntry>();
    for (const entry of frame.entries) entries.set(targetKey(entry), entry);
    if (frame.more) {
      this.partial = { firstPage: first, entries };
      return 'part';
    }
    this.partial = undefined;
    if (frame.epoch === this.epoch && frame.version < this.version) return 'gap';
    const isNew = frame.epoch !== this.epoch || frame.version !== this.version;
    this.kills = entries;
    this.aliases = undefined;
    this.epoch = frame.epoch;
    this.version = frame.version;
    this.updatedAt = now;
    return isNew ? 'changed' : 'current';
  }

  private delta({ from, version, set, lift }: DeltaFrame, now: Moment): Outcome {
    if (this.partial !== undefined || this.version < 0) return 'gap';
    if (version <= this.version) return 'known';
    if (from !== this.version) return 'gap';
    for (const target of lift) this.kills.delete(targetKey(target));
    for (const entry of set) this.kills.set(targetKey(entry), entry);
    this.aliases = undefined;
    this.version = version;
    this.updatedAt = now;
    return 'changed';
  }

  private heartbeat({ version, asOf, ageMs = 0 }: HeartbeatFrame, now: Moment): Outcome {
    if (this.partial !== undefined) return 'part';
    if (version !== this.version) return 'gap';
    const asOfMs = Date.parse(asOf);
    // A repeated `asOf` means that the server has not refreshed its list, so the copy is no
    // fresher.
    if (asOfMs === this.asOfMs) return 'known';
    this.asOfMs = asOfMs;
    this.serverAheadMs = asOfMs + ageMs - now.monotonicMs;
    this.updatedAt = { monotonicMs: now.monotonicMs - ageMs, wallMs: now.wallMs - ageMs };
    return 'current';
  }

  /**
   * Returns whether a kill has not expired, by the server's clock as estimated from heartbeats.
   * Before the first heartbeat, it uses the local wall clock.
   */
  private isActive({ expiresAt }: KillEntry, nowMs: number, wallMs: number): boolean {
    if (expiresAt === undefined) return true;
    const serverMs = this.serverAheadMs === undefined ? wallMs : nowMs + this.serverAheadMs;
    return serverMs < Date.parse(expiresAt);
  }
}

/** Returns a target's map key, which is unambiguous because a kind cannot contain a slash. */
function targetKey({ kind, id }: { readonly kind: string; readonly id: string }): string {
  return `${kind}/${id}`;
}
