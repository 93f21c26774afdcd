/** Builds CSV files, and saves files through the browser. */

import { csvLine } from '#runtime/text/csv.js';

/** Returns an RFC 4180 file, with a byte order mark so that Excel reads it as UTF-8. */
export function csv(rows: readonly (readonly (string | number)[])[]): Blob {
  const lines = rows.map(csvLine);
  return new Blob(['\ufeff', ...lines], { type: 'text/csv' });
}

export function save(name: string, file: Blob): void {
  const href = URL.createObjectURL(file);
  Object.assign(document.createElement('a'), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
