/** Turns a JSON log line into readable text, for a server that runs in a terminal. */
import { fromJson } from '../json.js';

/** Text that is unambiguous without quotes. */
const BARE_VALUE = /^[\w.:/@{}+-]+$/;
/**
 * Characters that could move the cursor, reorder text or forge a line. JSON escapes only some of
 * them.
 */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;
const LEVEL_WIDTH = 'error'.length;

/**
 * Formats a pino line for a terminal, with all its fields: `12:00:00.000Z INFO  Ready. thread=main
 * pid=7`.
 */
export function terminalLine(jsonLine: string): string {
  const { time, level, msg, ...fields } = fromJson(jsonLine) as Record<string, unknown>;
  const text = [
    String(time).replace(/^.*T/, ''),
    String(level).toUpperCase().padEnd(LEVEL_WIDTH),
    msg,
    ...Object.entries(fields).map(([name, value]) => `${name}=${formatValue(value)}`),
  ].join(' ');
  return `${text.replaceAll(UNPRINTABLE, escapeCharacter)}\n`;
}

function formatValue(value: unknown): string {
  return typeof value === 'string' && BARE_VALUE.test(value) ? value : JSON.stringify(value);
}

function escapeCharacter(character: string): string {
  return `\\u{${character.codePointAt(0)?.toString(16)}}`;
}
