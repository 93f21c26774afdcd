/**
 * The outbox checks that do not need its MAC key: no writer's numbers have a gap, and each
 * row's ref matches its event and is not in the log yet. A row's authenticity is checked when it is
 * appended (`docs/reference/audit-format.md`).
 */

import { fromJson } from '#runtime/json.js';
import { REF_PATTERN } from '../format/format.js';
import { displayValue, type Finding } from './findings.js';

export interface QueuedRow {
  readonly id: number;
  readonly ref: string;
  readonly record: string;
  readonly writer: string;
  /** Each writer numbers its rows from 1. */
  readonly count: number;
  /** The writer's last number that was appended to the log; 0 if none. */
  readonly chainedCount: number;
  /** Whether the log already contains this ref. */
  readonly isChained: boolean;
}

/** Expects the outbox rows sorted by writer and number. */
export class OutboxVerifier {
  pending = 0;
  private fault: Omit<Finding, 'seq'> | undefined;
  private last: QueuedRow | undefined;

  accept(row: QueuedRow): void {
    this.pending += 1;
    const { last } = this;
    const before = last?.writer === row.writer ? last.count : row.chainedCount;
    const hasMatchingRef = refIn(row.record) === row.ref && REF_PATTERN.test(row.ref);
    if (row.count !== before + 1) {
      const place = `number ${before + 1} from writer ${row.writer}`;
      this.recordFault(place, `number ${row.count}, in row ${row.id}`);
    } else if (row.isChained) {
      this.recordFault('a ref that is not in the audit log', `${row.ref}, in row ${row.id}`);
    } else if (!hasMatchingRef) {
      this.recordFault(`an event with the ref ${row.ref}`, `${row.record}, in row ${row.id}`);
    }
    this.last = row;
  }

  /** The first problem, if any. `nextSeq` is the sequence number that the next event would get. */
  finding(nextSeq: number): Finding | undefined {
    return this.fault === undefined ? undefined : { ...this.fault, seq: nextSeq };
  }

  private recordFault(expected: string, found: string): void {
    this.fault ??= {
      status: 'tampered',
      check: 'outbox',
      expected: displayValue(expected),
      found: displayValue(found),
    };
  }
}

function refIn(record: string): unknown {
  try {
    return (fromJson(record) as { ref?: unknown } | null)?.ref;
  } catch {
    return undefined;
  }
}
