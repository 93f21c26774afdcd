/**
 * Conventional baseline for spend limits: Fastify runs one statement on the subject's row for each
 * hold, usage record and check, over a pool of 16 connections. It has no tokens, periods or
 * deduplication.
 *
 *   node fastify-budgets.js --ready-file FILE --database-url-file FILE --subjects N
 */
import { readFileSync } from 'node:fs';
import Fastify, { type FastifyInstance } from 'fastify';
import pg from 'pg';
import { announceReady, baselineOptions } from './baseline-process.js';

/** As many connections as Halos may open by default (`--database-max-conns`). */
const POOL_MAX = 16;
const LIMIT = 999_999_999_999_999;

interface Item {
  readonly budget: string;
  readonly subject: string;
  readonly amount: number;
}

const TABLE = `CREATE TABLE budget_use (
  budget text, subject text, used int8 NOT NULL, PRIMARY KEY (budget, subject))`;
const SUBJECTS = `INSERT INTO budget_use
  SELECT 'load', 's' || n, 0 FROM generate_series(0, $1::int - 1) AS n`;
const HOLD = `UPDATE budget_use SET used = used + $3
  WHERE budget = $1 AND subject = $2 AND used + $3 <= ${LIMIT}`;
const ADD = `INSERT INTO budget_use VALUES ($1, $2, $3)
  ON CONFLICT (budget, subject) DO UPDATE SET used = budget_use.used + excluded.used`;
const USED = 'SELECT used FROM budget_use WHERE budget = $1 AND subject = $2';

function build(pool: pg.Pool): FastifyInstance {
  const app = Fastify({ logger: false });
  const allOf = (sql: string, items: readonly Item[]): Promise<pg.QueryResult[]> =>
    Promise.all(
      items.map(({ budget, subject, amount }) => pool.query(sql, [budget, subject, amount])),
    );
  app.post<{ Body: { items: Item[] } }>('/api/v1/holds', async ({ body }) => {
    const results = await allOf(HOLD, body.items);
    return { allowed: results.every(({ rowCount }) => rowCount === 1) };
  });
  app.post<{ Body: { records: Item[] } }>('/api/v1/usage', async ({ body }) => {
    await allOf(ADD, body.records);
    return { applied: true };
  });
  app.post<{ Params: { name: string }; Body: { subject: string; amount?: number } }>(
    '/api/v1/budgets/:name/check',
    async ({ params, body: { subject, amount = 1 } }) => {
      const { rows } = await pool.query<{ used: string }>(USED, [params.name, subject]);
      const used = Number(rows[0]?.used ?? 0);
      return { allowed: used + amount <= LIMIT, limit: LIMIT, used, remaining: LIMIT - used };
    },
  );
  return app;
}

const options = baselineOptions(['database-url-file', 'subjects']);
const pool = new pg.Pool({
  connectionString: readFileSync(options['database-url-file'], 'utf8').trim(),
  max: POOL_MAX,
});
// Without this listener, losing an idle connection is an uncaught exception.
pool.on('error', () => undefined);
await pool.query(TABLE);
await pool.query(SUBJECTS, [Number(options.subjects)]);
await pool.query('VACUUM ANALYZE budget_use');
const app = build(pool);
process.once('SIGTERM', () => {
  void app
    .close()
    .then(() => pool.end())
    .then(() => process.exit(0));
});
announceReady(options['ready-file'], await app.listen({ host: '127.0.0.1', port: 0 }));
