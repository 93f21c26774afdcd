/**
 * The `CallStore` for PostgreSQL. `halo_calls` has one row per call: the whole record as JSON text,
 * and a column for each field that queries filter by. `halo_spend` has the daily totals. Two more
 * tables prevent double counting: `halo_call_batches` has a bit for each added batch, and
 * `halo_prompts` has the user prompts that were counted.
 *
 * Column names in queries come from fixed lists, never from user input.
 */

import { fromJson } from '#runtime/json.js';
import { integer, integerOrNull, type Row, type Sql, type Statement, text } from '#storage/sql.js';
import {
  addRuleCounts,
  pruneRuleCounts,
  ruleCountOf,
  SUM_RULE_COUNTS,
} from '../rules/rule-count-table.js';
import { RULE_COUNT_KIND, type RuleCount } from '../rules/rule-counts.js';
import {
  BATCH_KEPT_MS,
  batchBit,
  bitsText,
  CALL_FILTERS,
  type CallFilter,
  type CallQuery,
  type CallStore,
  DIMENSIONS,
  digestOf,
  FAILED,
  MEASURES,
  type Measures,
  type NewCalls,
  PROMPT_KEPT_MS,
  RANKED_CALLS_MAX,
  type Reach,
  type Retention,
  SESSION_CALLS_MAX,
  type SessionRow,
  type SpendQuery,
  type SpendRow,
  type StoredCall,
  totalField,
} from './call-store.js';
import { TableEviction } from './eviction-tables.js';

/** Rows per table in one deletion: tens of milliseconds. */
const PRUNE_MAX = 5_000;

const columnOf = (name: string): string =>
  `"${name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}"`;
const TOTAL_TEXTS = ['day', 'key', ...DIMENSIONS.map(totalField)];
const TOTAL_COLUMNS = [...TOTAL_TEXTS, ...MEASURES].map(columnOf).join(', ');
const TOTAL_FIELDS = [
  ...TOTAL_TEXTS.map((name) => `"${name}" text`),
  ...MEASURES.map((name) => `"${name}" bigint`),
].join(', ');

/**
 * Returns SQL that inserts records. `source` is a FROM clause whose column `r` holds one as `json`.
 */
function insertCalls(source: string): string {
  return `
    INSERT INTO halo_calls (at_ms, ${CALL_FILTERS.map(columnOf).join(', ')}, microusd, record)
    SELECT "atMs", ${CALL_FILTERS.map((name) => `c."${name}"`).join(', ')},
      coalesce(microusd, 0), r::text
    FROM ${source}, json_to_record(r) AS c (
      "atMs" bigint, microusd bigint, ${CALL_FILTERS.map((name) => `"${name}" text`).join(', ')})
    ON CONFLICT DO NOTHING`;
}

/**
 * As `insertCalls`, for totals. They are locked in key order, to prevent deadlocks. A document of
 * an earlier release lacks some fields. `newPrompts` is an expression on the total `t`.
 */
function addTotals(source: string, newPrompts = '0'): string {
  const sums = MEASURES.map(columnOf).map((name) => `${name} = s.${name} + excluded.${name}`);
  const values = [
    ...TOTAL_TEXTS.map((name) => `coalesce(t."${name}", '')`),
    ...MEASURES.map((name) => `coalesce(t."${name}", 0) + ${name === 'prompts' ? newPrompts : 0}`),
  ];
  return `
    INSERT INTO halo_spend AS s (${TOTAL_COLUMNS})
    SELECT ${values.join(', ')} FROM ${source}, json_to_record(r) AS t (${TOTAL_FIELDS})
    ORDER BY t.day, t.key
    ON CONFLICT (day, key) DO UPDATE SET ${sums.join(', ')}`;
}

/**
 * Counts the prompts of a total that were new. It reads all of `prompts`, so they are locked before
 * the first total is.
 */
const NEW_PROMPTS = `(
  SELECT count(*) FROM prompts
  WHERE prompts.key IN (SELECT json_array_elements_text(r->'promptKeys')))`;

/**
 * Adds a batch in one statement. `marked` sets the batch's bit, and `fresh` has a row only if that
 * bit was clear or the batch has no ID. Every other step selects from `fresh`, so a repeated batch
 * adds nothing. A concurrent retry waits for the lock on the series, and then finds its bit set.
 */
const ADD_STEPS = `
    WITH marked AS (
      INSERT INTO halo_call_batches AS b (series, counted, expires_at)
      SELECT $1, ('x' || $2)::bit(1024), now() + interval '${BATCH_KEPT_MS} milliseconds'
      WHERE $1::text <> ''
      ON CONFLICT (series) DO UPDATE
      SET counted = b.counted | excluded.counted, expires_at = excluded.expires_at
      WHERE b.counted & excluded.counted <> excluded.counted
      RETURNING 1
    ), fresh AS (SELECT FROM marked UNION ALL SELECT WHERE $1::text = ''),
    records AS (${insertCalls('fresh, json_array_elements($3::json) AS r')}),
    prompts AS (
      INSERT INTO halo_prompts (key, expires_at)
      SELECT key, now() + interval '${PROMPT_KEPT_MS} milliseconds'
      FROM fresh, unnest($5::text[]) AS key ORDER BY key
      ON CONFLICT DO NOTHING RETURNING key
    ), totals AS (${addTotals('fresh, json_array_elements($4::json) AS r', NEW_PROMPTS)})`;

const ADD: Statement = { name: 'halo_calls_add', text: `${ADD_STEPS} SELECT count(*) FROM fresh` };

/**
 * `ADD` with rule counts. It is separate, so that a batch without any does not pay for the step.
 */
const ADD_WITH_COUNTS: Statement = {
  name: 'halo_calls_add_with_counts',
  text: `${ADD_STEPS},
    counts AS (${addRuleCounts('fresh, json_array_elements($6::json) AS r')})
    SELECT count(*) FROM fresh`,
};

const bodies = (kind: string): string =>
  `(SELECT body::json FROM halo_documents WHERE kind = '${kind}' OFFSET 0)`;

/** After an import, moves what the file backend kept as documents into the tables. */
export const MOVE_CALL_DOCUMENTS = `
  ${insertCalls(`${bodies('call-records')} AS d (list), json_array_elements(list) AS r`)};
  ${insertCalls(`${bodies('call-block')} AS d (list), json_array_elements(list) AS r`)};
  ${addTotals(`${bodies('call-total')} AS d (r)`)};
  ${addRuleCounts(`${bodies(RULE_COUNT_KIND)} AS d (r)`)};
  INSERT INTO halo_call_batches (series, counted, expires_at)
  SELECT id, ('x' || btrim(body, '"'))::bit(1024), expires_at FROM halo_documents
  WHERE kind = 'call-batches';
  DELETE FROM halo_documents
  WHERE kind IN ('call-records', 'call-block', 'call-total', 'call-batches', '${RULE_COUNT_KIND}');
  ANALYZE halo_calls, halo_spend`;

/**
 * Finds the oldest successful and failed calls. Indexes: the primary key, and that of failed calls.
 */
const REACH: Statement = {
  name: 'halo_calls_reach',
  text: `
    SELECT (SELECT min(at_ms) FROM halo_calls WHERE outcome = 'ok'),
      (SELECT min(at_ms) FROM halo_calls WHERE outcome <> 'ok')`,
};

const PRUNE: Statement = {
  name: 'halo_calls_prune_by_age',
  text: `
    WITH records AS (
      DELETE FROM halo_calls WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM halo_calls WHERE at_ms < $1
        ORDER BY at_ms LIMIT ${PRUNE_MAX} FOR UPDATE SKIP LOCKED))
      RETURNING 1
    ), totals AS (
      DELETE FROM halo_spend WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM halo_spend WHERE day < $2
        ORDER BY day LIMIT ${PRUNE_MAX} FOR UPDATE SKIP LOCKED))
      RETURNING 1
    ), batches AS (
      DELETE FROM halo_call_batches WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM halo_call_batches WHERE expires_at < now()
        LIMIT ${PRUNE_MAX} FOR UPDATE SKIP LOCKED))
    ), counts AS (${pruneRuleCounts(PRUNE_MAX)}
    ), prompts AS (
      DELETE FROM halo_prompts WHERE ctid = ANY(ARRAY(
        SELECT ctid FROM halo_prompts WHERE expires_at < now()
        LIMIT ${PRUNE_MAX} FOR UPDATE SKIP LOCKED))
      RETURNING 1
    )
    SELECT greatest(
      (SELECT count(*) FROM records), (SELECT count(*) FROM totals),
      (SELECT count(*) FROM prompts))`,
};

/** Collects the parameters of a dynamically built query, and returns their placeholders. */
class Values {
  readonly all: unknown[] = [];

  of(value: unknown): string {
    return `$${this.all.push(value)}`;
  }
}

export class CallTables implements CallStore {
  private readonly eviction: TableEviction;

  constructor(private readonly sql: Sql) {
    this.eviction = new TableEviction(sql);
  }

  async add({ batchId, records, totals, ruleCounts = [] }: NewCalls): Promise<boolean> {
    const { series = '', bit = 0n } = batchId === undefined ? {} : batchBit(batchId);
    const sent = totals.map((one) => ({ ...one, promptKeys: one.promptKeys?.map(digestOf) }));
    const prompts = sent.flatMap(({ promptKeys = [] }) => promptKeys);
    const values = [series, bitsText(bit), JSON.stringify(records), JSON.stringify(sent), prompts];
    const [row = []] = await (ruleCounts.length === 0
      ? this.sql.write(ADD, values)
      : this.sql.write(ADD_WITH_COUNTS, [...values, JSON.stringify(ruleCounts)]));
    return integer(row, 0) > 0;
  }

  async eraseCommands(filter: CallFilter): Promise<number> {
    const values = new Values();
    // Inside a JSON string the quotes are escaped, so only the field itself matches.
    const conditions = [...conditionsOf(filter, values), `strpos(record, '"command":') > 0`];
    const query = `
      WITH erased AS (
        UPDATE halo_calls SET record = (record::jsonb - 'command')::text WHERE ctid = ANY(ARRAY(
          SELECT ctid FROM halo_calls WHERE ${conditions.join(' AND ')}
          LIMIT ${PRUNE_MAX} FOR UPDATE))
        RETURNING 1
      ) SELECT count(*) FROM erased`;
    const [row = []] = await this.sql.write({ name: '', text: query }, values.all);
    return integer(row, 0);
  }

  async spend({ from, to, by, filter, only, limit }: SpendQuery): Promise<SpendRow[]> {
    const values = new Values();
    const groups = by.map((name) => {
      const column = columnOf(totalField(name));
      if (name !== only?.dimension) return column;
      return `CASE WHEN ${column} = ANY(${values.of(only.values)}::text[]) THEN ${column} END`;
    });
    const conditions = [`day BETWEEN ${values.of(from)} AND ${values.of(to)}`];
    for (const name of DIMENSIONS) {
      if (filter[name] === undefined) continue;
      conditions.push(`${columnOf(totalField(name))} = ${values.of(filter[name])}`);
    }
    if (only?.omitsOthers) {
      const column = columnOf(totalField(only.dimension));
      // Most rows have no API key, and this spares them the search of the list.
      if (!only.values.includes('')) conditions.push(`${column} <> ''`);
      conditions.push(`${column} = ANY(${values.of(only.values)}::text[])`);
    }
    const sums = MEASURES.map((name) => `sum(${columnOf(name)})`);
    const query = `
      SELECT ${[...groups, ...sums].join(', ')} FROM halo_spend WHERE ${conditions.join(' AND ')}
      GROUP BY ${by.map((_, at) => at + 1).join(', ') || '()'} HAVING count(*) > 0
      LIMIT ${limit + 1}`;
    return (await this.read(query, values)).map((row) => {
      const found = MEASURES.map((name, at) => [name, Number(row[by.length + at])]);
      return { ...(Object.fromEntries(found) as Measures), group: row.slice(0, by.length) };
    });
  }

  async calls(query: CallQuery): Promise<StoredCall[]> {
    const values = new Values();
    const rows = await this.read(newest('record', query, values), values);
    return rows.map((row) => fromJson(text(row, 0)) as StoredCall);
  }

  sessions(query: CallQuery): Promise<SessionRow[]> {
    return this.rankedSessions(query, 'max(at_ms)', SESSION_CALLS_MAX);
  }

  costliestSessions(query: CallQuery): Promise<SessionRow[]> {
    return this.rankedSessions(query, 'sum(microusd)', RANKED_CALLS_MAX);
  }

  async ruleCounts(sinceMs: number): Promise<RuleCount[]> {
    return (await this.sql.read(SUM_RULE_COUNTS, [sinceMs])).map(ruleCountOf);
  }

  /**
   * Picks the top sessions by `rank` among the newest `callsMax` matching calls. It then sums all
   * calls of those sessions since `sinceMs`, whether or not they match the filter.
   */
  private async rankedSessions(
    query: CallQuery,
    rank: 'max(at_ms)' | 'sum(microusd)',
    callsMax: number,
  ): Promise<SessionRow[]> {
    const values = new Values();
    const recent = { ...query, limit: callsMax };
    const sessions = `
      SELECT s.session, s."user", s.agent, sums.* FROM (
        SELECT session, "user", agent
        FROM (${newest('session, "user", agent, at_ms, microusd', recent, values)}) AS recent
        WHERE session IS NOT NULL GROUP BY 1, 2, 3 ORDER BY ${rank} DESC LIMIT ${query.limit}
      ) AS s, LATERAL (
        SELECT min(at_ms), max(at_ms), count(*), count(*) FILTER (WHERE outcome <> 'ok'),
          sum(microusd), sum(microusd) FILTER (WHERE strpos(record, '"estimated":true') > 0),
          ${rank} AS rank
        FROM halo_calls AS c WHERE c.session = s.session AND at_ms >= ${values.of(query.sinceMs)}
          AND (c."user", c.agent) IS NOT DISTINCT FROM (s."user", s.agent)
      ) AS sums ORDER BY rank DESC`;
    return (await this.read(sessions, values)).map((row) => ({
      session: text(row, 0),
      user: row[1] ?? undefined,
      agent: row[2] ?? undefined,
      firstAtMs: integer(row, 3),
      lastAtMs: integer(row, 4),
      calls: integer(row, 5),
      failed: integer(row, 6),
      microusd: Number(row[7]),
      ...(row[8] !== null && { estimatedMicrousd: Number(row[8]) }),
    }));
  }

  async reach(): Promise<Reach> {
    const [row = []] = await this.sql.read(REACH, []);
    return {
      okSinceMs: integerOrNull(row, 0) ?? undefined,
      failedSinceMs: integerOrNull(row, 1) ?? undefined,
    };
  }

  async prune({ sinceMs, recordsMax, firstDay }: Retention): Promise<boolean> {
    const [row = []] = await this.sql.write(PRUNE, [sinceMs, firstDay]);
    return integer(row, 0) >= PRUNE_MAX || this.eviction.step(recordsMax);
  }

  /** Runs a query without preparing it, because its text varies. */
  private read(query: string, { all }: Values): Promise<Row[]> {
    return this.sql.read({ name: '', text: query }, all);
  }
}

/** Returns the SQL that selects the newest matching calls before the query’s position. */
function newest(columns: string, query: CallQuery, values: Values): string {
  const { filter, sinceMs, before, limit } = query;
  const conditions = [`at_ms >= ${values.of(sinceMs)}`];
  if (before !== undefined) {
    const atMs = values.of(before.atMs);
    conditions.push(`at_ms <= ${atMs}`);
    conditions.push(`(at_ms < ${atMs} OR request_id < ${values.of(before.requestId)})`);
  }
  conditions.push(...conditionsOf(filter, values));
  return `
    SELECT ${columns} FROM halo_calls WHERE ${conditions.join(' AND ')}
    ORDER BY at_ms DESC, request_id DESC LIMIT ${limit}`;
}

function conditionsOf(filter: CallFilter, values: Values): string[] {
  const conditions: string[] = [];
  for (const name of CALL_FILTERS) {
    const value = filter[name];
    if (value === undefined) continue;
    // The indexes of failed calls are partial, with the condition `outcome <> 'ok'`. A generic plan
    // does not know the parameters, so it uses those indexes only if the SQL spells that out.
    if (name === 'outcome' && value !== 'ok') conditions.push(`outcome <> 'ok'`);
    if (name !== 'outcome' || value !== FAILED)
      conditions.push(`${columnOf(name)} = ${values.of(value)}`);
  }
  if (filter.rule !== undefined) {
    conditions.push(`outcome <> 'ok'`);
    // A rule's ID has no quote or bracket, and inside a JSON string the quotes are escaped.
    const rules = `substring(record FROM '"rules": ?\\[[^]]*')`;
    conditions.push(`strpos(substr(${rules}, 9), ${values.of(`"${filter.rule}"`)}) > 0`);
  }
  return conditions;
}
