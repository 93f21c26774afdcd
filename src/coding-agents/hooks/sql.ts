/**
 * Derives the fact `sql`: the kinds of destructive statements in a call. It searches what a
 * database client gets, inline source code, and an MCP tool's arguments. Script files are not read.
 */
import type { JsonObject } from '#audit/format/canonical-json.js';
import { DEPTH_MAX } from '#audit/format/format.js';
import { isRecord } from '#runtime/json.js';
import type { Statement } from './facts.js';

const CLIENTS = new Set([
  ...'psql pgcli mysql mariadb sqlite3 duckdb sqlcmd sqlplus snowsql cqlsh usql'.split(' '),
  ...'mongo mongosh redis-cli valkey-cli clickhouse clickhouse-client cypher-shell'.split(' '),
  'bq query',
  'cockroach sql',
  'turso db shell',
  'wrangler d1 execute',
  'prisma db execute',
  'supabase db query',
  'heroku pg:psql',
  'manage.py dbshell',
  'wp db query',
]);
/**
 * Recognizes each kind of statement. MongoDB's and Redis's commands count as their equivalents in
 * SQL.
 */
const PATTERNS: readonly (readonly [Statement, RegExp])[] = [
  ['drop', /\bdrop\s+(?:table|database|schema|column|keyspace|owned)\b/i],
  ['drop', /\.drop(?:Database)?\(|\bflush(?:all|db)\b/i],
  ['truncate', /\btruncate\s+["`\w]/i],
  ['delete', /\bdelete\s+from\b|\bdetach\s+delete\b|\.(?:deleteMany|remove)\(/i],
];
const UPDATE = /\bupdate\s+\S+\s+set\b/i;

/** Programs that take source code as an argument or on standard input. */
const INTERPRETER =
  /^(?:python[\d.]*|node|bun|deno|tsx|ts-node|ruby|php|rails runner|artisan tinker)$/;
/**
 * Matches a call that runs SQL. Without one, SQL in source code is only text, as in a script that
 * edits a file.
 */
const DATABASE_CALL = /(?:\.|::|->)\$?(?:exec(?:ute)?\w*|query\w*|prepare|statement|raw)\s?[(`]/;
/** The same statements in Prisma, Mongoose, Django, SQLAlchemy, Active Record and Eloquent. */
const LIBRARY_PATTERNS: readonly (readonly [Statement, RegExp])[] = [
  ['drop', /\.(?:drop_all|dropDatabase|drop_database|delete_collection|flush(?:all|db))\(/],
  ['truncate', /(?:::|->)truncate\(/],
  ['delete', /\.(?:deleteMany|delete_many|delete_all|destroy_all)\b|\)(?:\.|->)delete\(\)/],
];

/** A sign of a script that rewrites source code, which can contain any statement as text. */
const WRITES_FILE = /\.write(?:_text)?\(|\bwriteFile/;

export function isInterpreter(subcommands: readonly string[]): boolean {
  return subcommands.some((one) => INTERPRETER.test(one));
}

export function statementsInCode(code: string): Statement[] {
  if (WRITES_FILE.test(code) && code.includes('.replace(')) return [];
  const found = LIBRARY_PATTERNS.flatMap(([kind, pattern]) => (pattern.test(code) ? kind : []));
  return [...new Set([...found, ...(DATABASE_CALL.test(code) ? statementsIn(code) : [])])];
}

export function isDatabaseClient(subcommands: readonly string[]): boolean {
  return subcommands.some((one) => CLIENTS.has(one));
}

export function statementsIn(text: string): Statement[] {
  const found = PATTERNS.flatMap(([kind, pattern]) => (pattern.test(text) ? kind : []));
  const updates = text.split(';').filter((statement) => UPDATE.test(statement));
  if (updates.length > 0) found.push('update');
  if (updates.some((statement) => !/\bwhere\b/i.test(statement))) found.push('update-all');
  return [...new Set(found)];
}

/** Arguments that hold SQL in any tool. */
const SQL_KEY = /sql|^statements?$|^ddl$/i;
/** Arguments that hold SQL in a tool for databases, and can be any text in others. */
const QUERY_KEY = /^(?:query|queries|command|script)(?:_?text|_?string)?$/i;
const DATABASE_TOOL = /sql|migrat|database|postgres|supabase|redis|db(?:\b|_)/i;
/**
 * A tool with such a name can also search logs or run JavaScript, so its text must start like a
 * statement.
 */
const GENERIC_TOOL = /query|exec/i;
const STATEMENT_START =
  /^(?:alter|begin|create|delete|drop|insert|match|select|set|start|truncate|update|use|with)\b/i;
const SEARCH_TOOL = /\/.*(?:search|docs)/i;
/**
 * Matches text that does not run: strings, comments and the bodies of new functions. An unclosed
 * one extends to the end, which keeps the search linear. MySQL runs a comment that starts with `!`.
 */
const INERT = /'[^']*(?:'|$)|--.*|\/\*(?!!)[\s\S]*?(?:\*\/|$)|\bas\s+(\$\w*\$)[\s\S]*?(?:\1|$)/gi;
/** `TRUNCATE` as a privilege, or as the event of a trigger. */
const TRUNCATE_AS_NAME = /\btruncate\s+(?:on|or)\b/gi;
/** Drops a partition, or a column without the optional word `COLUMN`. */
const ALTER_DROP = /\balter\s+table\s+\S+\s+drop\s+(\w*)/gi;
const HOLDS_NO_DATA = /^(?:constraint|check|index|key|primary|foreign)$/i;

/** The statements in the arguments of an MCP tool, whose name has the form `SERVER/TOOL`. */
export function statementsInArguments(tool: string, input: JsonObject): Statement[] {
  const isSearch = SEARCH_TOOL.test(tool);
  const isQuery = (code: string): boolean =>
    DATABASE_TOOL.test(tool) || (GENERIC_TOOL.test(tool) && STATEMENT_START.test(code.trimStart()));
  const textsIn = (key: string, value: unknown, depth: number): string[] => {
    if (typeof value === 'string') {
      const isSql =
        SQL_KEY.test(key) ||
        (!isSearch && QUERY_KEY.test(key) && isQuery(value.replace(INERT, ' ')));
      return isSql ? [value] : [];
    }
    // The server rejects arguments that are nested more deeply.
    if (depth >= DEPTH_MAX) return [];
    if (Array.isArray(value)) return value.flatMap((item) => textsIn(key, item, depth + 1));
    const entries = isRecord(value) ? Object.entries(value) : [];
    return entries.flatMap(([name, inner]) => textsIn(name, inner, depth + 1));
  };
  // Databases differ on whether a backslash escapes a quote, so then all of the text counts.
  const code = textsIn('', input, 0).map((text) =>
    text.includes("\\'") ? text : text.replace(INERT, ' '),
  );
  const text = code.join(';').replace(TRUNCATE_AS_NAME, ' ');
  const drops = [...text.matchAll(ALTER_DROP)].some(([, what = '']) => !HOLDS_NO_DATA.test(what));
  const found = statementsIn(text);
  return drops && !found.includes('drop') ? ['drop', ...found] : found;
}
