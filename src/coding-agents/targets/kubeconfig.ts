/**
 * Reads the current context and its namespace from a kubeconfig file. It recognizes the forms that
 * tools write, because a YAML parser would slow down the start of every hook.
 */
import { parseObject } from '#runtime/json.js';
import { UNKNOWN } from '../hooks/facts.js';

const ENTRY = /^["']?current-context["']? ?:[ \t]+(?:"([^"\\]*)"|'([^']*)'|(\w.*))/m;

/** Returns the current context: empty if the file sets none, and unknown for an unusual form. */
export function currentContextIn(text: string): string {
  if (!text.includes('current-context')) return '';
  const fromJson = parseObject(text.trim())?.['current-context'];
  if (typeof fromJson === 'string') return fromJson;
  const [, double, single, plain] = ENTRY.exec(text) ?? [];
  const name = double ?? single ?? plain?.split(/\s#/, 1)[0]?.trim() ?? UNKNOWN;
  return name === 'null' ? '' : name;
}

/** The default namespace of a context, in the forms that tools write. Empty if it has none. */
export function namespaceIn(text: string, context: string): string {
  const { contexts } = parseObject(text.trim()) ?? {};
  if (Array.isArray(contexts)) {
    return String(contexts.find((one) => one?.name === context)?.context?.namespace ?? '');
  }
  const [, below = ''] = text.split(/^contexts:/m, 2);
  const [list = ''] = below.split(/^\w/m, 1);
  const valuesOf = (entry: string, key: string): string[] =>
    entry.split('\n').flatMap((line) => {
      const field = line.trim();
      return field.startsWith(`${key}: `) ? field.slice(key.length + 2).replace(/["']/g, '') : [];
    });
  // A deeper list holds a context's extensions.
  const indent = /^( {0,8})- /m.exec(list)?.[1] ?? '';
  const own = list.split(`\n${indent}- `).find((one) => valuesOf(one, 'name').includes(context));
  return valuesOf(own ?? '', 'namespace')[0] ?? '';
}
