/**
 * How holds are stored. A hold is a gateway's reservation of budget for one call. It is one row,
 * which a batch reads and writes once, however many budgets it charges.
 */

import { fromJson } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import { type DocumentKey, documentName } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { BudgetAmount, BudgetSubject, HoldKey } from './contract.js';
import type { Charged } from './count.js';
import { FINISHED_ROW_KEPT_MS, type FinishedIds } from './finished-ids.js';

/**
 * Retention of an unsettled hold. Exceeds the maximum age of reported usage, so that late usage
 * still finds it.
 */
const KEPT_MS = 8 * DAY_MS;
/** Retention of a settled hold whose ID no bitmap records: long enough to recognize retries. */
const SETTLED_KEPT_MS = DAY_MS;

/** The amount that a hold charged to one budget, and the budget's time slot that it counts in. */
export interface HeldItem extends BudgetAmount, Charged {
  readonly isSettled?: true;
}

/** A hold without items is a tombstone: it was released or settled before it was created. */
export interface StoredHold {
  readonly items: readonly HeldItem[];
  readonly expiresAtMs: number;
}

/**
 * Returns the key of a hold’s row. A gateway ID has no slash, so it needs no escaping. The hold ID
 * is trimmed, as it is in URL paths.
 */
export function holdKey({ gateway, id }: HoldKey): DocumentKey {
  return { kind: `budget-hold/${gateway}`, id: id.trim() };
}

/** The document kind that lists administrators with holds. Gateways are listed in their stream. */
export const HOLDERS = 'budget-holder';

/**
 * Returns the caller’s entry in `HOLDERS`. Only an administrator, whose ID has a colon, has one.
 */
export function holderRows(gateway: string): DocumentKey[] {
  return gateway.includes(':') ? [{ kind: HOLDERS, id: gateway }] : [];
}

export function itemsOf(body: string): readonly BudgetSubject[] {
  const { items } = fromJson(body) as StoredHold;
  return items.map(({ budget, subject }) => ({ budget, subject }));
}

/** A mutable cell for one hold. `putChanged` writes it at the end of the batch. */
export interface HoldRow {
  hold: StoredHold | undefined;
}

interface ReadRow extends HoldRow {
  readonly key: DocumentKey;
  readonly before: StoredHold | undefined;
}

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
      // Three retention periods, because a partial settlement extends a hold's retention.
      if (unit.document(key) !== today) unit.putDocument(key, today, unit.nowMs + 3 * KEPT_MS);
    }
  }

  of(named: HoldKey): HoldRow {
    const key = holdKey(named);
    const name = documentName(key);
    let row = this.rows.get(name);
    if (row === undefined) {
      const body = this.unit.document(key);
      const hold = body === undefined ? undefined : (fromJson(body) as StoredHold);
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
