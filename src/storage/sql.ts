/** Direct access to PostgreSQL, for a module that has tables of its own. */
import { StoreError } from './store-error.js';

/** The text of each column, as the server sent it. */
export type Row = readonly (string | null)[];

/** A query and its prepared statement name ('' for none). Changed text needs a new name. */
export interface Statement {
  readonly name: string;
  readonly text: string;
}

/** Each statement is a transaction of its own. Both methods reject with a `StoreError`. */
export interface Sql {
  read(statement: Statement, values: readonly unknown[]): Promise<Row[]>;
  /** Rejects with `outcome_unknown` if the response is lost. */
  write(statement: Statement, values: readonly unknown[]): Promise<Row[]>;
}

/** Disables pg's type parsing. */
export const rawText = { getTypeParser: () => (value: string) => value };

/** Throws for an integer beyond 2^53 instead of rounding it. */
export function integer(row: Row, column: number): number {
  const number = Number(text(row, column));
  if (Number.isSafeInteger(number)) return number;
  throw new StoreError('incompatible', 'The database returned an integer beyond 2^53.');
}

export function integerOrNull(row: Row, column: number): number | null {
  return row[column] === null ? null : integer(row, column);
}

/** For a non-null column. NULL means that the schema is incompatible. */
export function text(row: Row, column: number): string {
  const value = row[column];
  if (typeof value === 'string') return value;
  throw new StoreError('incompatible', 'The database returned NULL for a required column.');
}

/** NULL is false. */
export function flag(row: Row, column: number): boolean {
  return row[column] === 't';
}
