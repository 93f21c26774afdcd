/**
 * The SQL for the hourly counts of calls that each policy rule stopped. `../records/call-tables.ts`
 * runs it, as part of its own statements where it writes.
 */
import { integer, type Row, type Statement, text } from '#storage/sql.js';
import type { RuleCount, RuleOutcome } from './rule-counts.js';

/**
 * Returns SQL that adds to the counts. `source` is a FROM clause whose column `r` holds one count
 * as `json`. Rows are locked in key order, to prevent deadlocks.
 */
export function addRuleCounts(source: string): string {
  return `
    INSERT INTO halo_rule_counts AS s (hour_ms, rule, outcome, calls, last_at_ms, expires_at_ms)
    SELECT c.* FROM ${source}, json_to_record(r) AS c (
      "hourMs" bigint, rule text, outcome text, calls bigint, "lastAtMs" bigint,
      "expiresAtMs" bigint)
    ORDER BY 1, 2, 3
    ON CONFLICT (hour_ms, rule, outcome) DO UPDATE
    SET calls = s.calls + excluded.calls, last_at_ms = greatest(s.last_at_ms, excluded.last_at_ms)`;
}

export function pruneRuleCounts(limit: number): string {
  return `
    DELETE FROM halo_rule_counts WHERE ctid = ANY(ARRAY(
      SELECT ctid FROM halo_rule_counts WHERE expires_at_ms < extract(epoch FROM now()) * 1000
      LIMIT ${limit} FOR UPDATE SKIP LOCKED))`;
}

/** Sums the counts since an hour, by rule and outcome. Index: the primary key. */
export const SUM_RULE_COUNTS: Statement = {
  name: 'halo_rule_counts_sum',
  text: `
    SELECT rule, outcome, min(hour_ms), sum(calls), max(last_at_ms) FROM halo_rule_counts
    WHERE hour_ms >= $1 GROUP BY 1, 2`,
};

export function ruleCountOf(row: Row): RuleCount {
  return {
    rule: text(row, 0),
    outcome: text(row, 1) as RuleOutcome,
    hourMs: integer(row, 2),
    calls: integer(row, 3),
    lastAtMs: integer(row, 4),
  };
}
