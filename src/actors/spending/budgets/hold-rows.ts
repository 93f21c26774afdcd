/** Stored holds. A batch reads and writes each hold once, regardless of its items. */
import { type DocumentKey, documentName } from '../../../storage/store.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import type { BudgetAmount, BudgetSubject, HoldKey } from './contract.js';
import { FINISHED_ROW_KEPT_MS, type FinishedIds } from './finished-ids.js';
import type { Charged } from './state.js';

const DAY_MS = 86_400_000;
/** Longer than usage may be late, so that whatever settles a hold finds it. */
const KEPT_MS = 8 * DAY_MS;
/** Of one with nothing left to settle: as long as a call may be repeated. */
const SETTLED_KEPT_MS = DAY_MS;

/** What a hold has charged of one budget, and where. */
export interface HeldItem extends BudgetAmount, Charged {
  readonly isSettled?: true;
}

/** Without items: it was over before it was made. */
export interface StoredHold {
  readonly items: readonly HeldItem[];
  readonly expiresAtMs: number;
}

/** Where a hold stands. Ids of gateways have no slash; paths have no white space around an id. */
export function holdKey({ gateway, id }: HoldKey): DocumentKey {
  return { kind: `budget-hold/${gateway}`, id: id.trim() };
}

/** The kind of the documents that name administrators with holds, whom no stream lists. */
export const HOLDERS = 'budget-holder';

/** The caller's entry in `HOLDERS`; none for a gateway. */
export function holderRows(gateway: string): DocumentKey[] {
  return gateway.includes(':') ? [{ kind: HOLDERS, id: gateway }] : [];
}

/** Whose use the hold has charged. */
export function itemsOf(body: string): readonly BudgetSubject[] {
  const { items } = JSON.parse(body) as StoredHold;
  return items.map(({ budget, subject }) => ({ budget, subject }));
}

/** The place of one hold: what is put here is written when the batch is decided. */
export interface HoldRow {
  hold: StoredHold | undefined;
}

interface ReadRow extends HoldRow {
  readonly key: DocumentKey;
  readonly before: StoredHold | undefined;
}

/** The holds of one batch. */
export class HoldRows {
  private readonly rows = new Map<string, ReadRow>();

  constructor(
    private readonly unit: OpenUnitOfWork,
    private readonly finished: FinishedIds,
  ) {}

  /** Makes sure that listings find the caller's holds for as long as they are kept. */
  register(gateway: string): void {
    const { unit } = this;
    for (const key of holderRows(gateway)) {
      const today = String(Math.floor(unit.nowMs / DAY_MS));
      // A partial settlement keeps a hold for another period.
      if (unit.document(key) !== today) unit.putDocument(key, today, unit.nowMs + 3 * KEPT_MS);
    }
  }

  of(named: HoldKey): HoldRow {
    const key = holdKey(named);
    const name = documentName(key);
    let row = this.rows.get(name);
    if (row === undefined) {
      const body = this.unit.document(key);
      const hold = body === undefined ? undefined : (JSON.parse(body) as StoredHold);
      row = { key, before: hold, hold };
      this.rows.set(name, row);
    }
    return row;
  }

  putChanged(): void {
    const { unit } = this;
    for (const { key, before, hold } of this.rows.values()) {
      if (hold === undefined || hold === before) continue;
      let keptMs = KEPT_MS;
      if (hold.items.every((item) => item.isSettled)) {
        keptMs = this.finished.add(key) ? FINISHED_ROW_KEPT_MS : SETTLED_KEPT_MS;
      }
      unit.putDocument(key, JSON.stringify(hold), unit.nowMs + keptMs);
    }
  }
}
