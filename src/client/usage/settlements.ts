/**
 * Finds settlements in usage batches that are still buffered, which the server does not know yet.
 * `BudgetClient` sends those first if a budget denies a hold, and does not reuse a hold that they
 * end. Indexes are built lazily, because few holds need them.
 */

import { fromJson } from '../../runtime/json.js';
import type { BudgetAmount, UsageBatch, UsageRecord } from './usage-batch.js';

type Subject = Pick<BudgetAmount, 'budget' | 'subject'>;

interface Index {
  records: number;
  readonly holds: Set<string>;
  readonly subjects: Set<string>;
}

const indexes = new WeakMap<UsageBatch, Index>();

/** Whether the batch settles or releases an item of that hold. */
export function endsHold(batch: UsageBatch, id: string): boolean {
  return indexOf(batch).holds.has(String(id).trim());
}

/** Whether the batch settles or releases a hold of one of these subjects. */
export function settlesAny(batch: UsageBatch, subjects: readonly Subject[]): boolean {
  const index = indexOf(batch);
  return subjects.some((subject) => index.subjects.has(keyOf(subject)));
}

function indexOf(batch: UsageBatch): Index {
  const index = indexes.get(batch) ?? { records: 0, holds: new Set(), subjects: new Set() };
  indexes.set(batch, index);
  for (; index.records < batch.records.length; index.records += 1) {
    const record = fromJson(batch.records[index.records] ?? '{}') as UsageRecord;
    if (record.hold === undefined) continue;
    index.holds.add(String(record.hold).trim());
    index.subjects.add(keyOf(record));
  }
  return index;
}

/**
 * Returns a subject's key, normalized as a user name might be. A false match only costs a request.
 */
function keyOf({ budget, subject }: Subject): string {
  return `${budget}\n${String(subject).trim().normalize('NFC').toLowerCase().normalize('NFC')}`;
}
