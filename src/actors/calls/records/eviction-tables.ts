/**
 * Enforces the limit on call records in PostgreSQL, by the rules of `eviction.ts`. Each call of
 * `step` does a bounded part of this work:
 *
 * 1. Walk back from the newest record, to see whether there are more than the limit.
 * 2. If so, count each group (the successful calls, and each caller's failed ones), and find the
 *    newest record that it must lose: its cutoff.
 * 3. Delete up to each cutoff, in batches.
 */

import { fromJson } from '#runtime/json.js';
import { integer, type Sql, type Statement, text } from '#storage/sql.js';
import { excessOf } from './eviction.js';

/** Rows in one deletion: tens of milliseconds. */
const DELETED_MAX = 5_000;
/** Rows of one group between two counts, which bounds the search for its cutoff. */
const EXCESS_MAX = 100_000;
/** Index entries in one step of the search for the limit: about a tenth of a second. */
const SKIPPED_MAX = 500_000;

/** The record that is `$3` places before a position. Index: the primary key. */
const SKIP: Statement = {
  name: 'halo_calls_skip',
  text: `
    SELECT at_ms, request_id FROM halo_calls WHERE (at_ms, request_id) < ($1, $2)
    ORDER BY at_ms DESC, request_id DESC OFFSET $3::bigint - 1 LIMIT 1`,
};
const NEWEST = { atMs: Number.MAX_SAFE_INTEGER, requestId: '', skipped: 0 };

/** Counts records in one snapshot. The first row has all, and each other a caller's failures. */
const COUNTS: Statement = {
  name: 'halo_calls_counts',
  text: `
    SELECT count(*), NULL FROM halo_calls
    UNION ALL
    SELECT count(*), json_build_array(coalesce("user", ''), coalesce(agent, ''))::text
    FROM halo_calls WHERE outcome <> 'ok' GROUP BY coalesce("user", ''), coalesce(agent, '')`,
};

interface Group {
  readonly cutoff: Statement;
  readonly remove: Statement;
}

/** Builds the statements for the records that match `which`, whose parameters start at `$3`. */
function groupOf(name: string, which: string): Group {
  return {
    cutoff: {
      name: `halo_calls_cutoff_${name}`,
      text: `
        SELECT at_ms, request_id FROM halo_calls WHERE ${which}
        ORDER BY at_ms, request_id OFFSET $1::bigint - 1 LIMIT $2`,
    },
    remove: {
      name: `halo_calls_evict_${name}`,
      text: `
        WITH removed AS (
          DELETE FROM halo_calls WHERE ctid = ANY(ARRAY(
            SELECT ctid FROM halo_calls WHERE ${which} AND (at_ms, request_id) <= ($1, $2)
            ORDER BY at_ms LIMIT ${DELETED_MAX} FOR UPDATE SKIP LOCKED))
          RETURNING 1
        ) SELECT count(*) FROM removed`,
    },
  };
}

const OK = groupOf('ok', `outcome = 'ok'`);
const FAILED = groupOf(
  'failed',
  `outcome <> 'ok' AND coalesce("user", '') = $3 AND coalesce(agent, '') = $4`,
);

/**
 * The last record that a group loses. Deleting up to a record, rather than a number of them, lets
 * replicas prune concurrently.
 */
interface Cutoff {
  readonly group: Group;
  readonly values: readonly unknown[];
}

export class TableEviction {
  private readonly cutoffs: Cutoff[] = [];
  /** Whether records are over the limit even after these cutoffs. */
  private isPartial = false;
  /** Whether records were last found to be over the limit. */
  private isOver = false;
  private searched = NEWEST;

  constructor(
    private readonly sql: Sql,
    private readonly skippedMax = SKIPPED_MAX,
  ) {}

  /** Deletes a bounded batch. Returns true if more may be left. */
  async step(recordsMax: number): Promise<boolean> {
    if (!this.isOver) return this.searchLimit(recordsMax);
    if (this.cutoffs.length === 0) await this.plan(recordsMax);
    const [cutoff] = this.cutoffs;
    this.isOver = cutoff !== undefined;
    if (cutoff === undefined) return false;
    const [row = []] = await this.sql.write(cutoff.group.remove, cutoff.values);
    if (integer(row, 0) < DELETED_MAX) this.cutoffs.shift();
    return this.cutoffs.length > 0 || this.isPartial;
  }

  /**
   * One step of the search for a record beyond the limit. Returns false if there is none. Counting
   * millions in one statement holds up new records and the console, so only eviction does that.
   */
  private async searchLimit(recordsMax: number): Promise<boolean> {
    const { atMs, requestId, skipped } = this.searched;
    this.searched = NEWEST;
    const count = Math.min(this.skippedMax, recordsMax + 1 - skipped);
    const [row] = await this.sql.read(SKIP, [atMs, requestId, count]);
    if (row === undefined) return false;
    this.isOver = skipped + count > recordsMax;
    if (!this.isOver) {
      this.searched = { atMs: integer(row, 0), requestId: text(row, 1), skipped: skipped + count };
    }
    return true;
  }

  private async plan(recordsMax: number): Promise<void> {
    const rows = await this.sql.read(COUNTS, []);
    const failed = new Map<string, number>();
    let ok = 0;
    for (const row of rows) {
      ok += row[1] === null ? integer(row, 0) : -integer(row, 0);
      if (row[1] !== null) failed.set(text(row, 1), integer(row, 0));
    }
    const excess = excessOf({ ok, failed }, recordsMax);
    this.isPartial = false;
    await this.addCutoff(OK, excess.ok, []);
    for (const [caller, count] of excess.failed) {
      await this.addCutoff(FAILED, count, fromJson(caller));
    }
  }

  private async addCutoff(group: Group, count: number, names: readonly string[]): Promise<void> {
    if (count === 0) return;
    this.isPartial ||= count > EXCESS_MAX;
    const [row] = await this.sql.read(group.cutoff, [Math.min(count, EXCESS_MAX), 1, ...names]);
    if (row !== undefined) {
      this.cutoffs.push({ group, values: [integer(row, 0), text(row, 1), ...names] });
    }
  }
}
