/** The `--overlap` option of rotation commands: how long the old secret stays valid. */

import { HOUR_MS } from '#runtime/time/units.js';
import type { GivenOptions, OptionSpec } from './option-table.js';
import { parseDurationMs } from './option-values.js';

/** The API's limit. */
const OVERLAP_BOUNDS = { minMs: 0, maxMs: HOUR_MS };

export const OVERLAP: OptionSpec<string> = {
  name: 'overlap',
  value: 'DURATION',
  help: 'How long the old secret stays valid, 0s to 1h',
};

/** Returns the overlap, or undefined for the server's default. */
export function overlapSeconds(given: GivenOptions<string>): number | undefined {
  const text = given.text('overlap');
  return text === undefined ? undefined : parseDurationMs('--overlap', text, OVERLAP_BOUNDS) / 1000;
}
