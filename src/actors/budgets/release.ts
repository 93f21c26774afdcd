/**
 * Releases a gateway's reservation of budget (a hold) in two calls. The write must name the rows to
 * lock in advance, so the hold's items, which never change, are read first.
 */
import type { Ask } from '#runtime/actors/contract.js';
import { budgets, type HoldKey } from './contract.js';

/** Returns whether anything was released. */
export async function release(ask: Ask, key: HoldKey): Promise<boolean> {
  for (;;) {
    const items = await ask(budgets).heldItems(key);
    const released = await ask(budgets).release({ ...key, items });
    // Null means that the hold was created between the two calls, so read its items again.
    if (released !== null) return released;
  }
}
