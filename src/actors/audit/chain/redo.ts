/**
 * Turns the audit records that a restore lost into the changes to reapply. Pure. For several events
 * on one target, the last one wins.
 */

import { textOf } from '../../../command-line/api.js';
import { isRecord } from '../../../runtime/json.js';
import { type AuditEventTable, SERVER } from '../../../writes/audit-event-kinds.js';
import type { Redo } from '../../../writes/redo.js';
import type { Fields } from './source.js';

/** Undefined for a record that a restore leaves alone. */
export function redoOf(
  { kind, by, data: written }: Fields,
  kinds: AuditEventTable,
  nowMs: number,
): Redo | undefined {
  const restore = kinds[String(kind)]?.restore;
  if (typeof restore !== 'function') return undefined;
  const data = isRecord(written) ? written : {};
  return restore({
    data,
    text: (field) => textOf(data[field]) ?? '',
    isByServer: isRecord(by) && by['type'] === SERVER.type,
    nowMs,
  });
}

/** The changes to reapply, in event order. */
export function latestRedos(redos: readonly Redo[]): readonly Redo[] {
  const last = new Map<string, Redo>();
  for (const redo of redos) {
    last.delete(redo.target);
    if (redo.what !== '') last.set(redo.target, redo);
  }
  return [...last.values()];
}
