/**
 * An HTTP thread's mirror of the published kill list and its recent changes, which serves all its
 * WebSocket connections. Pure: it makes no calls, and reports when it needs the full list.
 *
 * Its version never decreases within an epoch: older broadcasts and lists are dropped.
 */
import type {
  KillEntry,
  KillListBroadcast,
  KillListChange,
  KillListInfo,
  KillTarget,
} from '../../kill-list/contract.js';

/**
 * Changes retained for reconnecting clients: more than a gateway misses in an outage of minutes.
 * Beyond that, a snapshot is hardly larger than the delta.
 */
export const CHANGES_KEPT_MAX = 1_024;

export type MirrorOutcome =
  /** The list is at a newer version. */
  | 'changed'
  /** The list is unchanged, and confirmed as of a later time. */
  | 'confirmed'
  /** The input is older than the mirror. */
  | 'old'
  /** Versions are missing, or the mirror is empty. The full list is needed. */
  | 'gap'
  /** The epoch changed. After a broadcast, the mirror is empty and needs the full list. */
  | 'other-epoch';

/** The net change between two versions. */
export interface KillListDelta {
  readonly from: number;
  readonly version: number;
  readonly set: readonly KillEntry[];
  readonly lift: readonly KillTarget[];
}

/** One entry's change between two versions. `deltaFrom` combines the steps into a net change. */
interface Step {
  /** The previous version. Steps derived from a diff of two full lists share it. */
  readonly from: number;
  readonly version: number;
  readonly name: string;
  readonly target: KillTarget;
  readonly before: KillEntry | undefined;
  readonly after: KillEntry | undefined;
}

export class KillListMirror {
  private entries = new Map<string, KillEntry>();
  private steps: Step[] = [];
  private known: { epoch: string; version: number; asOfMs: number } | undefined;

  /** Undefined until the first list, and between an epoch's end and the next one's list. */
  get position(): { readonly epoch: string; readonly version: number } | undefined {
    return this.known;
  }

  /** -1 while there is no list. */
  get version(): number {
    return this.known?.version ?? -1;
  }

  /** The storage time at which the list was last confirmed; 0 while there is no list. */
  get asOfMs(): number {
    return this.known?.asOfMs ?? 0;
  }

  list(): KillEntry[] {
    return [...this.entries.values()];
  }

  /** Applies a broadcast. Broadcasts and responses share a port, so they arrive in order. */
  applyBroadcast(broadcast: KillListBroadcast): MirrorOutcome {
    const { known } = this;
    if (known === undefined) return 'gap';
    if (broadcast.epoch !== known.epoch) {
      this.forget();
      return 'other-epoch';
    }
    if (broadcast.version < known.version) return 'old';
    if (broadcast.version === known.version) {
      this.advance(broadcast.version, broadcast.asOfMs);
      return 'confirmed';
    }
    if (broadcast.type === 'unchanged' || broadcast.from > known.version) return 'gap';
    for (const change of broadcast.changes) {
      if (change.version > this.version) this.apply(change);
    }
    this.advance(broadcast.version, broadcast.asOfMs);
    this.trim();
    return 'changed';
  }

  replace(info: KillListInfo): MirrorOutcome {
    const { known } = this;
    const entries = new Map(info.entries.map((entry) => [targetKey(entry), entry]));
    if (known === undefined || known.epoch !== info.epoch) {
      this.entries = entries;
      this.steps = [];
      this.known = { epoch: info.epoch, version: info.version, asOfMs: info.asOfMs };
      return known === undefined ? 'changed' : 'other-epoch';
    }
    if (info.version < known.version) return 'old';
    const before = known.version;
    this.advance(info.version, info.asOfMs);
    if (info.version === before) return 'confirmed';
    this.applyDiff(before, entries);
    this.trim();
    return 'changed';
  }

  /** The net change after `since`. Undefined if that version is the newest or is not retained. */
  deltaFrom(since: number): KillListDelta | undefined {
    const first = this.steps.findIndex((step) => step.from === since);
    if (first < 0 || since >= this.version) return undefined;
    const net = new Map<string, Step>();
    for (const step of this.steps.slice(first)) {
      const earlier = net.get(step.name);
      net.set(step.name, earlier === undefined ? step : { ...step, before: earlier.before });
    }
    const set: KillEntry[] = [];
    const lift: KillTarget[] = [];
    for (const { target, before, after } of net.values()) {
      if (after === undefined) {
        if (before !== undefined) lift.push(target);
      } else if (before === undefined || !isSame(before, after)) set.push(after);
    }
    return { from: since, version: this.version, set, lift };
  }

  private forget(): void {
    this.known = undefined;
    this.entries = new Map();
    this.steps = [];
  }

  /**
   * Sets the version and its time. Updates are ordered, so an earlier time is a clock correction.
   */
  private advance(version: number, asOfMs: number): void {
    const { known } = this;
    if (known === undefined) return;
    this.known = { epoch: known.epoch, version, asOfMs };
  }

  private apply(change: KillListChange): void {
    const target = change.type === 'kill' ? change.entry : change.target;
    const after = change.type === 'kill' ? change.entry : undefined;
    this.step(this.version, change.version, target, after);
    this.advance(change.version, this.known?.asOfMs ?? 0);
  }

  /** Records the diff between two full lists as a single version jump. */
  private applyDiff(from: number, entries: ReadonlyMap<string, KillEntry>): void {
    for (const before of [...this.entries.values()]) {
      if (!entries.has(targetKey(before))) this.step(from, this.version, before, undefined);
    }
    for (const [name, after] of entries) {
      const before = this.entries.get(name);
      if (before === undefined || !isSame(before, after)) {
        this.step(from, this.version, after, after);
      }
    }
    // Changes that cancel out leave no diff, but clients must still be able to resume.
    if (this.steps.at(-1)?.version !== this.version) {
      this.steps.push({ ...EMPTY_STEP, from, version: this.version });
    }
  }

  private step(
    from: number,
    version: number,
    { kind, id }: KillTarget,
    after: KillEntry | undefined,
  ): void {
    const name = targetKey({ kind, id });
    const before = this.entries.get(name);
    this.steps.push({ from, version, name, target: { kind, id }, before, after });
    if (after === undefined) this.entries.delete(name);
    else this.entries.set(name, after);
  }

  /** Drops the oldest steps, a whole version at a time, because a partial version is unusable. */
  private trim(): void {
    if (this.steps.length <= CHANGES_KEPT_MAX) return;
    const cut = this.steps[this.steps.length - CHANGES_KEPT_MAX - 1];
    this.steps = this.steps
      .slice(-CHANGES_KEPT_MAX)
      .filter(({ version }) => version !== cut?.version);
  }
}

const EMPTY_STEP = {
  name: '',
  target: { kind: '', id: '' },
  before: undefined,
  after: undefined,
} as const;

/** A map key. Unambiguous, because a kind contains no slash. */
function targetKey({ kind, id }: KillTarget): string {
  return `${kind}/${id}`;
}

function isSame(one: KillEntry, other: KillEntry): boolean {
  return (
    one.reason === other.reason &&
    one.by === other.by &&
    one.atMs === other.atMs &&
    one.expiresAtMs === other.expiresAtMs &&
    JSON.stringify(one.causes) === JSON.stringify(other.causes)
  );
}
