/**
 * The readers of the Windows shells. In the bundle of `halod`, each module here is loaded by the
 * first call of its function (see `scripts/bundle.mjs`), so import them only through this file.
 */
export { readCmd } from './cmd.js';
export { parsePowerShell } from './powershell/parser.js';
export { readPowerShell } from './powershell/reader.js';
