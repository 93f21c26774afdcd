/**
 * Keeps the output of hooks ASCII on Windows, where PowerShell can convert it to the console's code
 * page.
 */
import type { Console } from '#command-line/program/console.js';

/** Returns a console that writes other characters as `\u` escapes, which suit only JSON output. */
export function withAsciiOutput(console: Console, platform: NodeJS.Platform): Console {
  if (platform !== 'win32') return console;
  const escaped = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return { ...console, out: (json) => console.out(json.replace(/[\u0080-\uffff]/g, escaped)) };
}
