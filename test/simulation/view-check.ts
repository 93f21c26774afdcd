/**
 * Checks that a replica's device view equals the stored state at the view's own cursor. Runs on
 * every response, because an incorrect view may correct itself a moment later.
 */
import { applyRecord, DEVICES_STREAM, DevicesState } from '#actors/devices/views/state.js';
import type { StoredRecord } from '#storage/store.js';

/** The private fields of a stream actor that this check inspects. */
export interface DevicesView {
  readonly state: DevicesState;
  readonly position:
    | { readonly cursors: Readonly<Record<string, { readonly id: number }>> }
    | undefined;
}

interface Written {
  readonly id: number;
  /** Set for device records. */
  readonly digest: string | undefined;
  readonly unconfirmed: boolean;
}

/** Every record of the devices stream, grouped by key, in order. */
export class DevicesLog {
  private readonly written = new Map<string, Written[]>();

  note(records: readonly StoredRecord[]): void {
    for (const record of records) {
      if (record.stream !== DEVICES_STREAM || record.key === null) continue;
      const alone = new DevicesState();
      applyRecord(alone, record);
      const [device] = [...alone.byId.values()];
      const known = this.written.getOrInsert(record.key, []);
      known.push({
        id: record.id,
        digest: device?.digest,
        unconfirmed: device?.unconfirmed ?? false,
      });
    }
  }

  /** Describes an inconsistency in the view, or returns undefined. */
  faultOf({ state, position }: DevicesView): string | undefined {
    if (position === undefined) return undefined;
    const cursor = position.cursors[DEVICES_STREAM]?.id ?? 0;
    for (const [key, records] of this.written) {
      const known = records.filter((record) => record.id <= cursor);
      // Between two pages of a catch-up read, the newest record may be on a later page.
      const passed = known.length < records.length ? [undefined, ...known] : [known.at(-1)];
      const [kind, id = ''] = key.split('/');
      const fits =
        kind === 'device'
          ? passed.some((record) => fitsDevice(record, state.byId.get(id)))
          : kind !== 'revoked' || state.revocations.has(id) === known.length > 0;
      if (!fits) return `its view of ${key} is not what the store held at ${cursor}`;
    }
    return undefined;
  }
}

function fitsDevice(
  expected: Written | undefined,
  seen: { readonly digest: string; readonly unconfirmed: boolean } | undefined,
): boolean {
  return expected?.digest === seen?.digest && expected?.unconfirmed === seen?.unconfirmed;
}
