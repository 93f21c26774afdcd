/**
 * Stops budget rows from filling the memory of the file backend, which keeps all rows there. Each
 * reservation (a hold) and each report of usage is a row for days. New ones are rejected before
 * memory runs out, so that kills and revocations keep working.
 */
import { problemError } from '#runtime/problem.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { budgetProblems } from './problems.js';

/**
 * Fill ratio at which each kind of row is rejected. Holds stop first, so that existing ones can
 * still be settled. A tombstone only blocks a delayed hold, so it is needed only while holds could
 * soon be accepted again.
 */
const FILL_MAX = { hold: 0.9, tombstone: 0.91, usage: 1 } as const;

export function hasRoom({ fill }: OpenUnitOfWork, what: keyof typeof FILL_MAX): boolean {
  return fill < FILL_MAX[what];
}

export function requireRoom(unit: OpenUnitOfWork, what: keyof typeof FILL_MAX): void {
  if (!hasRoom(unit, what)) throw problemError(budgetProblems.store_full);
}
