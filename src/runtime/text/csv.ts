/** Writes CSV that is safe to open in a spreadsheet, whatever text users have put in it. */

/** Spreadsheets run a cell that starts with one of these, also after leading blanks. */
const FORMULA = /^\s*[=+\-@＝＋－＠]|^[\t\r\n]/;

function cell(value: string | number): string {
  if (typeof value === 'number') return String(value);
  return `"${FORMULA.test(value) ? "'" : ''}${value.replaceAll('"', '""')}"`;
}

/**
 * One CSV line (RFC 4180). Text that a spreadsheet would run as a formula gets a leading
 * apostrophe.
 */
export function csvLine(row: readonly (string | number)[]): string {
  return `${row.map(cell).join(',')}\r\n`;
}
