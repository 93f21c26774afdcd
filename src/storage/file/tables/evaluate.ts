/**
 * The storage interface's semantics: how a change affects existing rows. Each function reads a
 * draft, applies the change to it, and returns the operations to log.
 */
import type {
  Changes,
  Count,
  Counted,
  CounterChange,
  DocumentChange,
  KvChange,
} from '../../store.js';
import type { TableOperation } from '../log/line-format.js';
import { Tables } from './tables.js';

/** Returns undefined, leaving the draft unchanged, if an `add` finds a live row. */
export function evaluateChanges(
  draft: Tables,
  changes: Changes,
  nowMs: number,
): readonly TableOperation[] | undefined {
  const own = new Tables(draft);
  const operations: TableOperation[] = [];
  const write = (operation: TableOperation): void => {
    own.apply(operation);
    operations.push(operation);
  };
  for (const change of changes.kv ?? []) {
    const operation = kvOperation(own, change, nowMs);
    if (operation === undefined) return undefined;
    write(operation);
  }
  for (const change of changes.documents ?? []) write(documentOperation(own, change, nowMs));
  for (const change of changes.counters ?? []) write(counterOperation(own, change, nowMs));
  for (const operation of operations) draft.apply(operation);
  return operations;
}

/** A last-seen time never moves backward. */
export function evaluateLastSeen(
  draft: Tables,
  seenAtMs: readonly (readonly [id: string, atMs: number])[],
): readonly TableOperation[] {
  const operations: TableOperation[] = [];
  for (const [id, atMs] of seenAtMs) {
    if (atMs <= (draft.seenAtMs.get(id) ?? -Infinity)) continue;
    const operation: TableOperation = ['s', id, atMs];
    draft.apply(operation);
    operations.push(operation);
  }
  return operations;
}

/** Adds to counters outside a unit of work, and returns their new values. */
export function evaluateCounts(
  draft: Tables,
  counts: readonly Count[],
  nowMs: number,
): { readonly operations: readonly TableOperation[]; readonly counted: Map<string, Counted> } {
  const operations: TableOperation[] = [];
  const counted = new Map<string, Counted>();
  for (const { key, delta, ttlMs } of counts) {
    const expiresAtMs = ttlMs === null ? null : nowMs + ttlMs;
    const operation = counterOperation(draft, { key, delta, expiresAtMs }, nowMs);
    draft.apply(operation);
    operations.push(operation);
    counted.set(key, { value: operation[2], expiresAtMs: operation[3] });
  }
  return { operations, counted };
}

function kvOperation(draft: Tables, change: KvChange, nowMs: number): TableOperation | undefined {
  switch (change.op) {
    case 'add':
      if (draft.value(change.key, nowMs) !== undefined) return undefined;
      return ['k', change.key, change.value, change.expiresAtMs];
    case 'put':
      return ['k', change.key, change.value, change.expiresAtMs];
    case 'delete':
      return ['kd', change.key];
    case 'raise':
      return raiseOperation(draft, change, nowMs);
  }
}

function raiseOperation(
  draft: Tables,
  change: { readonly key: string; readonly to: number; readonly expiresAtMs: number | null },
  nowMs: number,
): readonly ['k', string, string, number | null] {
  const { key, to, expiresAtMs } = change;
  const before = draft.value(key, nowMs);
  if (before === undefined) return ['k', key, String(to), expiresAtMs];
  const latestMs =
    before.expiresAtMs === null || expiresAtMs === null
      ? null
      : Math.max(before.expiresAtMs, expiresAtMs);
  return ['k', key, String(Math.max(Number(before.value), to)), latestMs];
}

function documentOperation(draft: Tables, change: DocumentChange, nowMs: number): TableOperation {
  const { kind, id } = change;
  if (change.op === 'delete') return ['dd', kind, id];
  const version = (draft.document(change, nowMs)?.version ?? 0) + 1;
  return ['d', kind, id, version, change.body, change.expiresAtMs];
}

function counterOperation(
  draft: Tables,
  change: CounterChange,
  nowMs: number,
): readonly ['c', string, number, number | null] {
  const before = draft.counter(change.key, nowMs);
  return before === undefined
    ? ['c', change.key, change.delta, change.expiresAtMs]
    : ['c', change.key, saturated(before.value + change.delta), before.expiresAtMs];
}

/** Counters stop at the largest exact integer, as they do in PostgreSQL. */
function saturated(sum: number): number {
  return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(sum, Number.MAX_SAFE_INTEGER));
}
