/**
 * Tracks which changes of the directory's `leavers` stream have reached the kill list. Each is
 * applied once, so that a kill stays lifted after an administrator has lifted it.
 */
import { decodeEnvelope, encodeFields } from '#storage/envelope.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import type { KillEntry } from '../contract.js';
import { LEAVERS_STREAM, type Leaver, readLeaver } from './leavers.js';

export const LEAVER_KILLS_STREAM = 'leaver-kills';

export interface LeaverKill {
  readonly address: string;
  /** The leaver's `version` that was applied last. */
  readonly version: number;
  /** The administrator's kill of this name, while the entry shows a deactivation instead. */
  readonly covered: KillEntry | null;
}

export class LeaverKills {
  readonly applied = new Map<string, LeaverKill>();
  /** The changes that have yet to be applied, by address. */
  readonly pending = new Map<string, Leaver>();
  /** The last change of each address, whether it is pending or applied. */
  readonly latest = new Map<string, Leaver>();
  /** The `covered` kills, by name. */
  readonly covered = new Map<string, KillEntry>();
  /** The addresses whose stored causes may lack an applied change; see `../leavers.ts`. */
  readonly unreviewed = new Set<string>();

  apply(stored: StoredRecord): void {
    const { address } = stored.stream === LEAVERS_STREAM ? this.want(stored) : this.settle(stored);
    const wantedVersion = this.pending.get(address)?.version ?? 0;
    if (wantedVersion <= (this.applied.get(address)?.version ?? 0)) this.pending.delete(address);
  }

  private want(stored: StoredRecord): Leaver {
    const leaver = readLeaver(stored);
    this.pending.set(leaver.address, leaver);
    this.latest.set(leaver.address, leaver);
    return leaver;
  }

  private settle({ body }: StoredRecord): LeaverKill {
    const { type, fields } = decodeEnvelope(body);
    if (type !== 'applied') {
      throw new StoreError('incompatible', 'The leaver-kills stream contains an unknown record.');
    }
    const [address, version, covered] = fields as [string, number, KillEntry | null];
    const applied = { address, version, covered };
    this.applied.set(address, applied);
    this.unreviewed.add(address);
    if (covered === null) this.covered.delete(address);
    else this.covered.set(address, covered);
    return applied;
  }
}

export function leaverKillRecord({ address, version, covered }: LeaverKill): Append {
  const body = encodeFields('applied', { address, version, covered });
  return { stream: LEAVER_KILLS_STREAM, key: address, body };
}
