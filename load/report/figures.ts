/** Formats numbers and tables for a terminal. */

/** Stands for a figure that could not be measured. */
export const NOT_MEASURED = '–';

/** With a fixed number of decimals. */
export function fixed(value: number, decimals: number): string {
  return Number.isNaN(value) ? NOT_MEASURED : value.toFixed(decimals);
}

/**
 * No decimals for integers and from 1,000 up, two significant digits below 0.1, and otherwise two
 * decimals.
 */
export function figure(value: number): string {
  if (Number.isNaN(value)) return NOT_MEASURED;
  if (Number.isInteger(value) || Math.abs(value) >= 1000) return value.toFixed(0);
  return Math.abs(value) < 0.1 ? value.toPrecision(2) : value.toFixed(2);
}

export type Column<Row> = readonly [title: string, cell: (row: Row) => string];

/** Returns the table's lines. The first column is left-aligned and the others right-aligned. */
export function table<Row>(rows: readonly Row[], columns: readonly Column<Row>[]): string[] {
  const cells = [
    columns.map(([title]) => title),
    ...rows.map((row) => columns.map(([, of]) => of(row))),
  ];
  const widths = columns.map((_, column) =>
    Math.max(...cells.map((line) => line[column]?.length ?? 0)),
  );
  return cells.map((line) =>
    line
      .map((cell, column) =>
        column === 0 ? cell.padEnd(widths[column] ?? 0) : cell.padStart(widths[column] ?? 0),
      )
      .join('  '),
  );
}
