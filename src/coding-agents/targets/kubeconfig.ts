import { parseObject } from '#runtime/json.js';
import { UNKNOWN } from '../hooks/facts.js';

const ENTRY = /^["']?current-context["']? ?:[ \t]+(?:"([^"\\]*)"|'([^']*)'|(\w.*))/m;

/**
 * Empty if the file sets none. It reads the forms that tools write, because a YAML parser would
 * slow down the start of every hook. Any other form is unknown.
 */
export function currentContextIn(text: string): string {
  if (!text.includes('current-context')) return '';
  const fromJson = parseObject(text.trim())?.['current-context'];
  if (typeof fromJson === 'string') return fromJson;
  const [, double, single, plain] = ENTRY.exec(text) ?? [];
  const name = double ?? single ?? plain?.split(/\s#/, 1)[0]?.trim() ?? UNKNOWN;
  return name === 'null' ? '' : name;
}
